package localcluster

import (
	"errors"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// Ports are handed out in blocks, below the kernel's ephemeral range, so that no outgoing connection
// takes a port while a process restarts. A process reserves a block by listening on its first port until
// it exits. Other processes then leave the block alone, even while nothing listens on the other ports.
const firstPort, blockSize, blockCount = 12000, 60, 300

var ports struct {
	sync.Mutex
	reserved []net.Listener
	unused   []int
}

// FreePort returns a port on 127.0.0.1 that is free for both TCP and UDP. It prefers the given
// port, if that is nonzero and free.
func FreePort(wanted int) (int, error) {
	if wanted != 0 && isPortFree(wanted) {
		return wanted, nil
	}
	ports.Lock()
	defer ports.Unlock()
	for range blockSize * blockCount {
		if len(ports.unused) == 0 && !addPorts() {
			break
		}
		port := ports.unused[0]
		if ports.unused = ports.unused[1:]; isPortFree(port) {
			return port, nil
		}
	}
	return 0, errors.New("no free port on 127.0.0.1")
}

// addPorts adds the ports of another block to ports.unused. A process that has a third of all blocks
// reuses its oldest.
func addPorts() bool {
	var l net.Listener
	for i := 0; l == nil && i < blockCount && len(ports.reserved) < blockCount/3; i++ {
		l, _ = net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(firstPort+(os.Getpid()*7+i)%blockCount*blockSize))
	}
	if l == nil && len(ports.reserved) == 0 {
		return false
	} else if l == nil {
		l, ports.reserved = ports.reserved[0], ports.reserved[1:]
	}
	ports.reserved = append(ports.reserved, l)
	for i := 1; i < blockSize; i++ {
		ports.unused = append(ports.unused, l.Addr().(*net.TCPAddr).Port+i)
	}
	return true
}

// FreeAddress returns an address on 127.0.0.1 with the port FreePort(wanted).
func FreeAddress(wanted int) (string, error) {
	port, err := FreePort(wanted)
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), err
}

func isPortFree(port int) bool {
	resume := pauseForks()
	defer resume()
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

// pauseForks delays the start of child processes. A child has copies of all sockets until it calls
// exec, so it would keep a port in use after a check has closed it and reported it as free.
func pauseForks() (resume func()) {
	if runtime.GOOS != "linux" {
		return func() {} // package net may take ForkLock too, and taking it twice can deadlock
	}
	// Package os forks once without the lock, to detect support for pidfds. This makes it do so now.
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		self.Release()
	}
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}
