// Package wiretest injects network faults into connections, for tests.
package wiretest

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// Vanish simulates the failure of c's host by making the kernel drop all packets addressed to c.
func Vanish(t testing.TB, c net.Conn) {
	t.Helper()
	set(t, c, func(fd int) error {
		drop := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &drop})
	})
}

// Return undoes Vanish.
func Return(t testing.TB, c net.Conn) {
	t.Helper()
	set(t, c, func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
}

func set(t testing.TB, c net.Conn, option func(fd int) error) {
	t.Helper()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err == nil {
		if e := raw.Control(func(fd uintptr) { err = option(int(fd)) }); e != nil {
			err = e
		}
	}
	if err != nil {
		t.Errorf("%s: %v", c.LocalAddr(), err)
	}
}
