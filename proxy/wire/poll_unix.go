//go:build unix

package wire

import "golang.org/x/sys/unix"

// isReadable reports whether a read or an accept would return without blocking.
func isReadable(fd uintptr) bool { return pollNow(fd, unix.POLLIN) }

// pollNow reports whether one of the events is pending on fd.
func pollNow(fd uintptr, events int16) bool {
	for {
		p := [1]unix.PollFd{{Fd: int32(fd), Events: events}}
		n, err := unix.Poll(p[:], 0)
		if err != unix.EINTR {
			return err != nil || n > 0 && p[0].Revents&events != 0
		}
	}
}
