package localcluster

import (
	"errors"
	"net"
	"os"
	"strconv"
	"sync/atomic"
)

var nextPort atomic.Int32

// FreePort returns a port on 127.0.0.1 that is free for both TCP and UDP. It prefers the given
// port, if that is nonzero and free. Otherwise it picks a port below the kernel's ephemeral range,
// so that no outgoing connection takes the port while a process restarts.
func FreePort(wanted int) (int, error) {
	if wanted != 0 && isPortFree(wanted) {
		return wanted, nil
	}
	const first, count = 12000, 18000
	for range count {
		port := first + (os.Getpid()*97+int(nextPort.Add(1)))%count
		if isPortFree(port) {
			return port, nil
		}
	}
	return 0, errors.New("no free port on 127.0.0.1")
}

// FreeAddress returns an address on 127.0.0.1 with the port FreePort(wanted).
func FreeAddress(wanted int) (string, error) {
	port, err := FreePort(wanted)
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), err
}

func isPortFree(port int) bool {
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
