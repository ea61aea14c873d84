package wire

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
)

// ioState holds the arguments and results of the current read and write. The poller callbacks are
// bound once and communicate through it, to avoid allocating a closure per call.
type ioState struct {
	onRead                func(uintptr) bool
	onIdleCheck, onPoll   func(uintptr)
	onTryRead, onTryWrite func(uintptr) // bound on first use

	// State of the current read.
	in       fixedBuffer // the buffer of Read, WriteRead and TryRead
	idle     Buffers     // supplies the buffer for ReadIdle and WriteReadIdle
	consumer Consumer    // ReadEach's consumer
	wrote    int         // bytes that WriteRead has written
	n        int
	err      error

	left []byte // the part of the current write that has not been sent
	writeState

	fd           int32   // the socket's descriptor; valid only while nonBlocking is set
	nonBlocking  bool    // set during onRead and onIdleCheck, where socket reads must not block
	op           readOp  // what onRead does next
	quiet        bool    // result of onIdleCheck: neither data nor EOF has arrived
	one          [1]byte // buffer for the one-byte read that isQuiet attempts on a TLS connection
	inqRequested bool    // tryReadAll has set TCP_INQ
}

type readOp uint8

const (
	opReadIdle    readOp = iota // used by ReadIdle
	opReadEach                  // used by ReadEach
	opReadRaw                   // used by readRawBlocking
	opPeek                      // used by Wait
	opSendRequest               // used by WriteReadIdle, which continues with opReadIdle
	opDiscard                   // used by Linger
)

func (e *ioState) bind(c *Conn) {
	e.onRead = c.onRead
	e.bindWrite(c)
	e.onIdleCheck, e.onPoll = c.onIdleCheck, c.onPoll
}

// ReadIdle waits for data without holding a buffer. It takes a buffer from b for each read attempt,
// and returns the buffer if the attempt finds nothing. The caller owns the buffer only if n > 0.
func (c *Conn) ReadIdle(b Buffers) (n int, err error) { return c.readIdle(opReadIdle, b) }

func (c *Conn) readIdle(op readOp, b Buffers) (n int, err error) {
	e := &c.state
	e.op, e.idle = op, b
	err = c.runRead()
	n = e.n
	if err == nil {
		err = e.err
	}
	e.idle = nil
	e.n, e.err = 0, nil
	return n, unwrapDeadline(err)
}

// Wait blocks until data or EOF is available, without reading it. It uses so little stack that the
// waiting goroutine's stack does not need to grow.
func (c *Conn) Wait() error {
	c.state.op = opPeek
	return unwrapDeadline(c.runRead())
}

// WriteRead sends a request to a worker: it checks that the connection is not stale, writes out,
// waits, and reads the start of the response into in. It fails before the check if the read
// deadline has passed, so call Arm first. The errors are:
//
//	ErrStale                    FIN, RST or stray data was found; nothing was written
//	other, wrote < len(out)     the write failed
//	os.ErrDeadlineExceeded      with wrote == len(out), continue with Read
//	other                       the first read failed; io.EOF if the peer closed
func (c *Conn) WriteRead(out, in []byte) (wrote, n int, err error) {
	c.state.in = in
	wrote, n, err = c.WriteReadIdle(out, &c.state.in)
	c.state.in = nil
	return wrote, n, err
}

// WriteReadIdle is like WriteRead, but waits like ReadIdle. It calls b.Give as soon as all of out has
// been written, so out can be a buffer from b.
func (c *Conn) WriteReadIdle(out []byte, b Buffers) (wrote, n int, err error) {
	e := &c.state
	e.left, e.wrote = out, 0
	n, err = c.readIdle(opSendRequest, b)
	if e.op == opSendRequest {
		e.left = nil // onRead may not have run, for example because the deadline had already passed
	}
	return e.wrote, n, err
}

// A fixedBuffer implements Buffers with a single buffer.
type fixedBuffer []byte

func (b *fixedBuffer) Take() []byte { return *b }
func (b *fixedBuffer) Give()        {}

// onRead is the callback of the poller's read operation. It returns false to be called again after
// the next event.
func (c *Conn) onRead(fd uintptr) bool {
	e := &c.state
	switch e.op {
	case opReadIdle:
		b := e.idle.Take()
		e.n, e.err = c.tryRead(fd, b)
		if e.n == 0 {
			e.idle.Give()
		}
	case opReadEach:
		return c.onReadEach(fd)
	case opReadRaw:
		e.n, e.err = c.readRawNonBlocking(fd, e.in)
	case opPeek:
		return !hasNothingToRead(fd)
	case opSendRequest:
		out := e.left
		e.left = nil // free the field, because Conn.write uses it for its own state
		if !c.isQuiet(fd) {
			e.err = ErrStale
			return true
		}
		if e.wrote, e.err = c.writeRequest(fd, out); e.err != nil {
			return true
		}
		e.op = opReadIdle
		e.idle.Give()
		return false
	case opDiscard:
		e.n, e.err = discardReceived(fd)
		c.bytesRead.Add(uint64(e.n))
	}
	if e.err == syscall.EAGAIN {
		e.err = nil
		return false
	}
	return true
}

// tryRead is like Read, but returns EAGAIN instead of blocking.
func (c *Conn) tryRead(fd uintptr, b []byte) (int, error) {
	if c.tls == nil {
		n, err := c.readRawNonBlocking(fd, b)
		if n > 0 {
			c.bytesRead.Add(uint64(n))
		}
		return n, err
	}
	e := &c.state
	e.nonBlocking, e.fd = true, int32(fd)
	n, err := c.Read(b)
	e.nonBlocking = false
	return n, err
}

// isQuiet reports whether neither data nor EOF has arrived. With TLS it must attempt a read rather
// than peek at the socket, because data buffered inside crypto/tls makes the connection stale,
// whereas session tickets do not.
func (c *Conn) isQuiet(fd uintptr) bool {
	if c.tls == nil {
		return hasNothingToRead(fd)
	}
	_, err := c.tryRead(fd, c.state.one[:])
	return err == syscall.EAGAIN && !c.records.inRecord()
}

// readRaw reads from the socket, below the TLS layer.
func (c *Conn) readRaw(b []byte) (int, error) {
	if !c.state.nonBlocking {
		return c.readRawBlocking(b)
	}
	return c.readRawNonBlocking(uintptr(c.state.fd), b)
}

// readRawBlocking avoids package net on Linux, whose reads wake the runtime's monitor thread; see socketIO.
// It returns the same errors.
func (c *Conn) readRawBlocking(b []byte) (int, error) {
	if runtime.GOOS != "linux" {
		return c.tcp.Read(b)
	}
	c.state.in = b
	n, err := c.readIdle(opReadRaw, nil)
	c.state.in = nil
	if errno, ok := errors.Unwrap(err).(syscall.Errno); ok {
		err = &net.OpError{Op: "read", Net: "tcp", Source: c.tcp.LocalAddr(), Addr: c.tcp.RemoteAddr(), Err: os.NewSyscallError("read", errno)}
	}
	return n, err
}

func (c *Conn) readRawNonBlocking(fd uintptr, b []byte) (int, error) {
	n, err := read(fd, b)
	switch {
	case err == syscall.EAGAIN:
		return 0, syscall.EAGAIN
	case err != nil:
		return 0, c.wrapError("read from", err)
	case n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return n, nil
}

// Stale reports whether an idle connection has been closed or has unread data, in the kernel or
// inside crypto/tls. No read may be in progress. It does not block and ignores the deadline.
func (c *Conn) Stale() bool {
	c.state.quiet = false
	err := c.raw.Control(c.state.onIdleCheck)
	return err != nil || !c.state.quiet
}

func (c *Conn) onIdleCheck(fd uintptr) { c.state.quiet = c.isQuiet(fd) }

// Gone reports whether the peer has closed or reset the connection, even if unread data precedes
// the FIN. It does not block, and can be called while another goroutine is reading.
func (c *Conn) Gone() bool {
	return c.raw.Control(c.state.onPoll) != nil || c.gone.Load()
}

func (c *Conn) onPoll(fd uintptr) { c.gone.Store(hungUp(fd)) }

// Broken reports whether the connection has been reset or closed. Unlike Gone, it is false if the
// peer has only sent FIN, and may still be reading.
func (c *Conn) Broken() (broken bool) {
	err := c.raw.Control(func(fd uintptr) { broken = wasReset(fd) })
	return err != nil || broken
}

// Acked returns the number of bytes that the peer's kernel has acknowledged on a dialled
// connection. The value is tcpi_bytes_acked, which counts the SYN as one byte. ok is false if the
// value is unavailable. Call Acked before Close.
func (c *Conn) Acked() (acked uint64, ok bool) {
	err := c.raw.Control(func(fd uintptr) { acked = bytesAcked(fd) })
	return acked, err == nil && acked > 0
}

// discardOnce waits for data and discards it. It returns io.EOF if the peer has closed.
func (c *Conn) discardOnce() error {
	n, err := c.readIdle(opDiscard, nil)
	if err == nil && n == 0 {
		return io.EOF
	}
	return err
}

func (c *Conn) wrapError(what string, err error) error {
	return fmt.Errorf("%s %s: %w", what, c.tcp.RemoteAddr(), err)
}
