package localcluster

import (
	"errors"
	"net"
	"os"
	"strconv"
	"sync/atomic"
)

var nextPort atomic.Int32

// FreePort is a port of 127.0.0.1 that nobody uses, for TCP or for UDP: the wanted one, or, if
// that is 0 or taken, another one. The other one is below those that the kernel gives to
// outgoing connections, so that a program finds it free again when it restarts.
func FreePort(wanted int) (int, error) {
	if wanted != 0 && free(wanted) {
		return wanted, nil
	}
	const first, count = 12000, 18000
	for range count {
		port := first + (os.Getpid()*97+int(nextPort.Add(1)))%count
		if free(port) {
			return port, nil
		}
	}
	return 0, errors.New("no free port on 127.0.0.1")
}

// FreeAddress is 127.0.0.1 with FreePort.
func FreeAddress(wanted int) (string, error) {
	port, err := FreePort(wanted)
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), err
}

func free(port int) bool {
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer l.Close()
	u, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	u.Close()
	return true
}
