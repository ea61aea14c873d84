// Package wire is a TCP connection for the data path, plain or with TLS. It sets deadlines rarely, holds no
// buffer while the connection is idle, sees what the peer has done meanwhile, and counts all raw bytes. It
// knows nothing of HTTP.
//
// A request to a worker is one call, in which the goroutine waits once:
//
//	WriteRead   look: FIN, RST, unexpected bytes ──► ErrStale, nothing was written
//	            write the request
//	            wait                             ──► os.ErrDeadlineExceeded, go on with Read
//	            read the first bytes of the answer
//
// All four steps are one read operation of the runtime's poller. With two operations the event of a peer that
// closes in between would be lost, and the call would wait until the deadline.
//
// In steady state nothing here allocates, apart from crypto/tls itself.
package wire

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// ErrStale: the peer has closed the connection, or sent unexpected bytes. Nothing was written, so
// any request may be sent on another connection.
var ErrStale = errors.New("the connection was closed or had unread data before the request was sent")

// progress is how many bytes are written under one deadline, at most.
const progress = 1 << 20

// Socket is what a Conn needs of a TCP connection. A *net.TCPConn has it.
type Socket interface {
	net.Conn
	io.ReaderFrom
	syscall.Conn
	CloseWrite() error
	SetLinger(seconds int) error
	SetKeepAlive(on bool) error
}

// Conn is a connection. One goroutine at a time may read, and one may write. Interrupt, Gone,
// Close, Reset and the counters may be called from any goroutine. A result with bytes (n > 0) has
// no error: an error comes with the next read.
type Conn struct {
	tcp Socket
	raw syscall.RawConn
	tls *tls.Conn // nil: plain

	written, taken atomic.Uint64 // raw bytes
	closing        atomic.Bool   // writes no longer wait
	gone           atomic.Bool   // the result of the last poll
	cut            atomic.Bool   // the raw stream has ended

	interrupted bool // under mu
	woken       bool // under mu: only reads are interrupted
	records     records
	mu          sync.Mutex        // guards the deadlines in the runtime's poller
	readUntil   time.Time         // written under mu by the reading goroutine, which reads it without
	writeUntil  time.Time         // under mu
	patience    time.Duration     // how long a write may make no progress; 0: for ever
	limited     *io.LimitedReader // used by Splice; made once
	engine      engine
	path        path
}

// Buffers gives ReadIdle a buffer when it needs one.
type Buffers interface {
	Take() []byte // called before a read that may find something; never empty
	Give()        // called when there was nothing
}

// New makes a Conn of c. Only the Conn may use c from then on.
func New(c *net.TCPConn) (*Conn, error) { return Over(c) }

// Over is New for any Socket.
func Over(c Socket) (*Conn, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("take over the connection with %s: %w", c.RemoteAddr(), err)
	}
	w := &Conn{tcp: c, raw: raw}
	w.engine.bind(w)
	return w, nil
}

// Orphaned says whether this machine no longer has the address that the connection was made from. Nothing can
// pass any more then, and the kernel does not say so for a long time.
func (c *Conn) Orphaned() bool {
	from := c.tcp.LocalAddr().(*net.TCPAddr)
	try, err := net.ListenUDP("udp", &net.UDPAddr{IP: from.IP, Zone: from.Zone}) // sends nothing
	if err != nil {
		return errors.Is(err, syscall.EADDRNOTAVAIL)
	}
	try.Close()
	return false
}

// NetConn is the connection for tls.Client and tls.Server, which counts raw bytes.
func (c *Conn) NetConn() net.Conn { return (*rawConn)(c) }

// Finish lets the peer read what was written before CloseWrite: it reads and drops what still comes, until the
// peer has closed, has sent bytes, or most has passed.
func (c *Conn) Finish(most time.Duration, bytes int64) {
	if c.SetReadDeadline(time.Now().Add(most)) == nil {
		_, _ = io.CopyN(io.Discard, c.tcp, bytes) // the connection is over either way
	}
}

// Secure makes all reads and writes use t, which was made with NetConn. Call it before the
// handshake, because the Conn must see every TLS record. Call ReadIdle, WriteRead and Stale only
// after the handshake.
func (c *Conn) Secure(t *tls.Conn) { c.tls = t }

// TLS is nil for a plain connection.
func (c *Conn) TLS() *tls.Conn { return c.tls }

// Socket is the connection below.
func (c *Conn) Socket() Socket { return c.tcp }

// TCP is Socket, or nil if package net has not made it.
func (c *Conn) TCP() *net.TCPConn {
	tcp, _ := c.tcp.(*net.TCPConn)
	return tcp
}

// Written returns how many raw bytes the kernel has taken, TLS included.
func (c *Conn) Written() uint64 { return c.written.Load() }

// ReadBytes returns how many raw bytes were read, TLS included.
func (c *Conn) ReadBytes() uint64 { return c.taken.Load() }

// Read waits for bytes. io.EOF is an orderly end: FIN, and with TLS close_notify before it. Without
// close_notify the error is io.ErrUnexpectedEOF. After os.ErrDeadlineExceeded reading may go on.
func (c *Conn) Read(b []byte) (int, error) {
	if c.tls == nil {
		return (*rawConn)(c).Read(b)
	}
	return c.readTLS(b)
}

func (c *Conn) readTLS(b []byte) (int, error) {
	n, err := c.tls.Read(b)
	switch {
	case n > 0:
		return n, nil // crypto/tls returns its error again next time
	case err == io.EOF && c.cut.Load():
		return 0, io.ErrUnexpectedEOF
	}
	return 0, bare(err)
}

// Write writes all of b. It fails when it makes no progress for the time of SetWriteTimeout.
func (c *Conn) Write(b []byte) (int, error) {
	if c.tls == nil {
		return c.write(b)
	}
	n, err := c.tls.Write(b)
	return n, bare(err)
}

// CloseWrite ends the sending side: with close_notify and FIN.
func (c *Conn) CloseWrite() error {
	if c.tls != nil {
		c.closing.Store(true)
		_ = c.tls.CloseWrite() // if this fails, FIN follows all the same
	}
	return c.tcp.CloseWrite()
}

// Close closes the connection. With TLS it sends close_notify first, if the kernel takes that at
// once.
func (c *Conn) Close() error {
	c.closing.Store(true)
	if c.tls != nil {
		return c.tls.Close()
	}
	return c.tcp.Close()
}

// Reset closes the connection with RST. So the peer knows that it did not get everything.
func (c *Conn) Reset() error {
	_ = c.tcp.SetLinger(0) // fails only where Close does
	return c.tcp.Close()
}

// Linger ends the sending side, then reads and drops what still comes. It closes the connection
// when the peer has closed, was silent for silence, or after most. A peer that is still sending
// would otherwise be reset and could lose the answer (RFC 9112, section 9.6).
func (c *Conn) Linger(most, silence time.Duration) {
	if c.CloseWrite() == nil {
		c.drop(most, silence)
	}
	_ = c.Close() // the connection is over either way
}

func (c *Conn) drop(most, silence time.Duration) {
	now := time.Now()
	end := now.Add(most)
	for ; now.Before(end); now = time.Now() {
		if err := c.SetReadDeadline(now.Add(min(silence, end.Sub(now)))); err != nil {
			return
		}
		if err := c.discard(); err != nil {
			return
		}
	}
}

// bare removes what package net wraps around os.ErrDeadlineExceeded.
func bare(err error) error {
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		return os.ErrDeadlineExceeded
	}
	return err
}

// rawConn is the connection below TLS.
type rawConn Conn

// Read is also called by crypto/tls. After a temporary error crypto/tls can go on.
func (r *rawConn) Read(b []byte) (int, error) {
	c := (*Conn)(r)
	n, err := c.receive(b)
	if n > 0 {
		c.taken.Add(uint64(n))
		if c.tls != nil {
			c.records.pass(b[:n])
		}
		return n, nil
	}
	if err == io.EOF {
		c.cut.Store(true)
	}
	return 0, bare(err)
}

func (r *rawConn) Write(b []byte) (int, error)        { return (*Conn)(r).write(b) }
func (r *rawConn) Close() error                       { return r.tcp.Close() }
func (r *rawConn) LocalAddr() net.Addr                { return r.tcp.LocalAddr() }
func (r *rawConn) RemoteAddr() net.Addr               { return r.tcp.RemoteAddr() }
func (r *rawConn) SetDeadline(t time.Time) error      { return (*Conn)(r).SetDeadline(t) }
func (r *rawConn) SetReadDeadline(t time.Time) error  { return (*Conn)(r).SetReadDeadline(t) }
func (r *rawConn) SetWriteDeadline(t time.Time) error { return (*Conn)(r).armWrite(t) }
