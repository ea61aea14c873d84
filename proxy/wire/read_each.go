package wire

import (
	"os"
	"syscall"
)

// TryRead is like Read, but returns os.ErrDeadlineExceeded instead of waiting for data. It ignores
// the read deadline.
func (c *Conn) TryRead(b []byte) (int, error) {
	e := &c.state
	if e.onTryRead == nil {
		e.onTryRead = func(fd uintptr) { e.n, e.err = c.tryRead(fd, e.in) }
	}
	e.in = b
	err := c.raw.Control(e.onTryRead)
	n := e.n
	if err == nil {
		err = e.err
	}
	e.in = nil
	e.n, e.err = 0, nil
	if err == syscall.EAGAIN {
		return 0, os.ErrDeadlineExceeded
	}
	return n, err
}

// A Consumer processes data inside ReadEach.
type Consumer interface {
	Buffers
	// Consume returns how many bytes of b it has processed. It must not block, because Close waits
	// for it.
	Consume(b []byte) int
}

// ReadEach is like ReadIdle, but offers the data of each read to the consumer, and continues for as
// long as all of it is consumed. The remainder is returned at the start of the buffer. If data never
// pauses, some reads are returned without being offered.
//
// All reads belong to one operation of the runtime's poller, so no event is lost between them. Where
// the kernel reports that a read has emptied the socket, ReadEach can therefore wait for the next
// event without a further read that finds nothing.
func (c *Conn) ReadEach(to Consumer) (n int, err error) {
	c.state.consumer = to
	n, err = c.readIdle(opReadEach, to)
	c.state.consumer = nil
	return n, err
}

// maxReadsWithoutWait limits the reads between two waits in ReadEach. The poller checks for a deadline,
// Interrupt and Close only before an operation and during a wait, and Close blocks until then.
const maxReadsWithoutWait = 64

// onReadEach is the part of onRead for ReadEach.
func (c *Conn) onReadEach(fd uintptr) (done bool) {
	e := &c.state
	for reads := 1; ; reads++ {
		b := e.consumer.Take()
		n, emptied, err := c.tryReadAll(fd, b)
		if e.n = n; n > 0 && reads < maxReadsWithoutWait {
			e.n = copy(b, b[e.consumer.Consume(b[:n]):n])
		}
		if e.n > 0 {
			return true
		}
		e.consumer.Give()
		switch {
		case emptied || err == syscall.EAGAIN:
			return false
		case n == 0:
			e.err = err
			return true
		}
	}
}
