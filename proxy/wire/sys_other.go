//go:build unix && !linux

package wire

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// The system calls in this file never block, because the descriptors are non-blocking.

func read(fd uintptr, b []byte) (int, error) { return socketIO(syscall.Read, fd, b) }

func write(fd uintptr, b []byte) (int, error) { return socketIO(syscall.Write, fd, b) }

// writeMore is the same as write, because only Linux has MSG_MORE.
func writeMore(fd uintptr, b []byte) (int, error) { return write(fd, b) }

func socketIO(call func(int, []byte) (int, error), fd uintptr, b []byte) (int, error) {
	for {
		if n, err := call(int(fd), b); err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}

// hasNothingToRead reports whether neither data nor EOF is pending on fd.
func hasNothingToRead(fd uintptr) bool { return !pollNow(fd, unix.POLLIN|unix.POLLHUP|unix.POLLERR) }

// discardReceived discards some of the received bytes, and returns their number.
func discardReceived(fd uintptr) (int, error) { return read(fd, make([]byte, 32<<10)) }

// hungUp reports whether the peer has sent FIN or RST. It does not detect a FIN that follows unread
// data.
func hungUp(fd uintptr) bool {
	var b [1]byte
	n, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK)
	return (err == nil && n == 0) || pollNow(fd, unix.POLLHUP|unix.POLLERR)
}
