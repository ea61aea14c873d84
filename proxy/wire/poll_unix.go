//go:build unix

package wire

import "golang.org/x/sys/unix"

// runRead calls onRead, and again after each event until it returns true or the read deadline passes.
func (c *Conn) runRead() error { return c.raw.Read(c.state.onRead) }

// isReadable reports whether a read or an accept would return without blocking.
func isReadable(fd uintptr) bool { return pollNow(fd, unix.POLLIN) }

// pollNow reports whether one of the events is pending on fd.
func pollNow(fd uintptr, events int16) bool {
	for {
		p := [1]unix.PollFd{{Fd: int32(fd), Events: events}}
		n, err := unix.Poll(p[:], 0)
		if err != unix.EINTR {
			return err != nil || (n > 0 && p[0].Revents&events != 0)
		}
	}
}

// wasReset reports whether the peer has sent RST. A socket then has no peer address. Poll events are
// no substitute, because some systems also report POLLHUP after a FIN.
func wasReset(fd uintptr) bool {
	_, err := unix.Getpeername(int(fd))
	return err != nil
}
