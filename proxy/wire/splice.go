package wire

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/oserr"
)

// maxSplices limits the number of concurrent splices. By default, all pipes of a Unix user share 64
// MiB. Beyond that, new pipes shrink to 8 KiB, and splicing is slower than copying.
const maxSplices = 32

// spliceStep is the maximum number of bytes moved under one write deadline. Larger steps are no
// faster, and a slow client must accept a whole step within the write timeout.
const spliceStep = 256 << 10

// splices counts the running splices. It is global because the kernel limits pipe memory per user,
// not per connection.
var splices atomic.Int32

// Splice moves n bytes from c to dst inside the kernel, or everything up to EOF if n is negative. A
// short count without an error means EOF. The other outcomes are:
//
//	ok is false             nothing was moved (TLS, or maxSplices reached); copy instead
//	os.ErrDeadlineExceeded  the read deadline of c passed; call Arm and continue
//	fromDst is true         the write failed or timed out and the pipe's contents are lost;
//	                        close both connections
//
// c must have a read deadline, because the write timeout of dst is measured from it. The caller
// must first write any data that it has already read from c.
func (c *Conn) Splice(dst *Conn, n int64) (moved int64, ok, fromDst bool, err error) {
	if runtime.GOOS != "linux" || c.tls != nil || dst.tls != nil {
		return 0, false, false, nil
	}
	if splices.Add(1) > maxSplices {
		splices.Add(-1)
		return 0, false, false, nil
	}
	defer splices.Add(-1)
	var p *pipe
	worker, ok := c.tcp.(*net.TCPConn)
	if !ok {
		if p = openPipe(); p == nil {
			return 0, false, false, nil
		}
		defer p.close()
	}
	if c.limited == nil {
		c.limited = new(io.LimitedReader)
	}
	c.limited.R = worker
	if _, dialled := dst.tcp.(*net.TCPConn); !dialled {
		c.limited.R = (*spliceSource)(c)
	}
	for err == nil && moved != n {
		step := int64(spliceStep)
		if n > 0 {
			step = min(step, n-moved)
		}
		if dst.writeTimeout > 0 {
			// The splice may wait for data until the read deadline before it starts writing, so
			// start the write timeout at that deadline.
			until := time.Now()
			if c.readUntil.After(until) {
				until = c.readUntil
			}
			_ = dst.armWrite(until.Add(dst.writeTimeout)) // fails only on a closed connection, which the write reports
		}
		var k int64
		if p != nil {
			k, err = p.move(dst, c, step)
		} else {
			c.limited.N = step
			k, err = dst.tcp.ReadFrom(c.limited)
		}
		moved += k
		c.bytesRead.Add(uint64(k))
		dst.written.Add(uint64(k))
		if k < step {
			break
		}
	}
	if err != nil {
		fromDst = isWriteSideError(dst, err)
	}
	if dst.writeTimeout > 0 {
		_ = dst.armWrite(time.Time{}) // fails only if the connection is closed
	}
	return moved, true, fromDst, unwrapDeadline(err)
}

// spliceSource is the reader from which package os splices. Package os calls SyscallConn for every
// splice, and net.TCPConn would allocate a new RawConn each time.
type spliceSource Conn

func (s *spliceSource) Read(b []byte) (int, error)            { return s.tcp.Read(b) }
func (s *spliceSource) SyscallConn() (syscall.RawConn, error) { return s.raw, nil }

// isWriteSideError reports whether a splice error was caused by dst. The error itself does not
// identify the side.
func isWriteSideError(dst *Conn, err error) bool {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		dst.mu.Lock()
		defer dst.mu.Unlock()
		return dst.interrupted || !dst.writeUntil.IsZero() && !time.Now().Before(dst.writeUntil)
	}
	return oserr.Is(err, syscall.EPIPE) || dst.isFullyClosed()
}
