//go:build !linux

package wire

func (c *Conn) tryReadAll(fd uintptr, b []byte) (n int, emptied bool, err error) {
	n, err = c.tryRead(fd, b)
	return n, false, err
}

// TryWrite writes nothing on this platform.
func (c *Conn) TryWrite([]byte) int { return 0 }
