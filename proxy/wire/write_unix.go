//go:build unix

package wire

import (
	"os"
	"syscall"
	"time"
)

// writeState holds the state of the current write.
type writeState struct {
	onWrite  func(uintptr) bool
	writeErr error
	more     bool // set during WriteMore
	armed    bool // the write has set a deadline
	moved    bool // the write has made progress since that deadline was set
}

func (e *writeState) bindWrite(c *Conn) { e.onWrite = c.onWrite }

// writeRequest writes b directly to fd, which nearly always succeeds in one call. It falls back to
// a blocking write for any remainder.
func (c *Conn) writeRequest(fd uintptr, b []byte) (int, error) {
	if c.tls != nil {
		return c.Write(b)
	}
	n, err := write(fd, b)
	if n > 0 {
		c.written.Add(uint64(n))
	}
	if err == nil && n == len(b) {
		return n, nil
	}
	if err != nil && err != syscall.EAGAIN {
		return 0, c.wrapError("write to", err)
	}
	more, err := c.write(b[n:])
	return n + more, err
}

// WriteMore is like Write, for a caller that writes again or closes the connection immediately
// afterwards. On Linux and without TLS, the end of b then shares a TCP segment with what follows.
func (c *Conn) WriteMore(b []byte) (int, error) {
	if c.tls != nil {
		return c.Write(b)
	}
	return c.writeRawMore(b)
}

func (c *Conn) writeRawMore(b []byte) (int, error) {
	c.state.more = true
	n, err := c.write(b)
	c.state.more = false
	return n, err
}

// write writes all of b to the socket, below the TLS layer.
func (c *Conn) write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	e := &c.state
	e.left = b
	err := c.runWrite(e.onWrite)
	n := len(b) - len(e.left)
	e.left = nil
	return n, err
}

// runWrite calls onWrite, and again whenever the socket has become writable, until it returns true or
// the write times out. onWrite must call writeAdvanced after progress, and writeStopped when it writes
// nothing.
func (c *Conn) runWrite(onWrite func(uintptr) bool) error {
	e := &c.state
	err := c.raw.Write(onWrite)
	if err == nil {
		err = e.writeErr
	}
	e.writeErr = nil
	if e.armed {
		e.armed = false
		_ = c.armWrite(time.Time{}) // fails only if the connection is closed
	}
	return unwrapDeadline(err)
}

func (c *Conn) onWrite(fd uintptr) (done bool) {
	e := &c.state
	for len(e.left) > 0 {
		var n int
		var err error
		if chunk := e.left[:min(len(e.left), maxWriteChunk)]; e.more {
			n, err = writeMore(fd, chunk)
		} else {
			n, err = write(fd, chunk)
		}
		if n <= 0 {
			return c.writeStopped(err)
		}
		e.left = e.left[n:]
		c.writeAdvanced(n)
	}
	return true
}

func (c *Conn) writeAdvanced(n int) {
	c.written.Add(uint64(n))
	c.state.moved = true
}

// writeStopped handles a system call that wrote nothing. It returns false if the write should wait for
// the socket.
func (c *Conn) writeStopped(err error) (done bool) {
	e := &c.state
	switch {
	case e.writeErr != nil: // from TryWrite
	case err != syscall.EAGAIN:
		e.writeErr = c.wrapError("write to", err)
	case c.closing.Load():
		e.writeErr = os.ErrDeadlineExceeded
	case c.writeTimeout > 0 && (e.moved || !e.armed):
		e.armed, e.moved = true, false
		_ = c.armWrite(time.Now().Add(c.writeTimeout)) // fails only if the connection is closed
	}
	return e.writeErr != nil
}
