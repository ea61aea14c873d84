// Package wire provides the TCP connections of the data path, with or without TLS. A Conn rarely
// updates its deadlines, holds no buffer while idle, detects whether the peer has closed an idle
// connection, and counts all raw bytes. The package is independent of HTTP.
//
// Sending a request to a worker is a single call of WriteRead or WriteReadIdle, in which the goroutine
// blocks once:
//
//	WriteRead   check for FIN, RST or stray data ──► ErrStale, nothing was written
//	            write the request
//	            wait                             ──► os.ErrDeadlineExceeded, continue with Read
//	            read the start of the response
//
// All four steps run inside one read operation of the runtime's poller. The poller is
// edge-triggered, so with two operations the event for a peer that closes between them would be
// lost, and the call would block until its deadline.
//
// In steady state the package does not allocate, apart from what crypto/tls allocates.
package wire

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/oserr"
)

// ErrStale is returned by WriteRead if the peer has closed the connection or sent unexpected data.
// Nothing was written, so even a non-idempotent request can be retried on another connection.
var ErrStale = errors.New("the connection was closed or had unread data before the request was sent")

// maxWriteChunk is the maximum number of bytes written under one deadline.
const maxWriteChunk = 1 << 20

// Socket is the part of a TCP connection that a Conn uses. *net.TCPConn implements it.
type Socket interface {
	net.Conn
	io.ReaderFrom
	syscall.Conn
	CloseWrite() error
	SetLinger(seconds int) error
	SetKeepAlive(on bool) error
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// Conn is a TCP or TLS connection. One goroutine can read while another writes. Interrupt, Gone,
// Close, Reset and the byte counters are safe to call from any goroutine. A read never returns both
// data and an error; the error is returned by the next read.
type Conn struct {
	tcp Socket
	raw syscall.RawConn
	tls *tls.Conn // nil without TLS

	written, bytesRead atomic.Uint64 // bytes on the socket, including TLS overhead
	unsealed           atomic.Int32  // at most the bytes of the current Write that crypto/tls has yet to send
	closing            atomic.Bool   // set by Close and CloseWrite; writes then fail instead of blocking
	gone               atomic.Bool   // whether the latest Gone call found that the peer has closed
	sawEOF             atomic.Bool   // the TCP stream has reached EOF

	interrupted bool // set by Interrupt, which fails reads and writes; guarded by mu
	woken       bool // set by Wake, which fails only reads; guarded by mu
	records     recordTracker
	notify      func()     // see Notify; guarded by mu
	mu          sync.Mutex // guards the deadlines in the runtime's poller
	// readUntil is the read deadline. Only the reading goroutine sets it, while holding mu, so that
	// goroutine can read it without the lock.
	readUntil    time.Time
	writeUntil   time.Time     // write deadline; guarded by mu
	writeTimeout time.Duration // timeout for a write that makes no progress; 0 means no limit
	state        ioState
	liveness     peerLiveness
}

// Buffers lends a buffer to ReadIdle for as long as it needs one. WriteReadIdle also calls Give after
// its write, without a preceding Take.
type Buffers interface {
	Take() []byte // called before each read attempt; must not return an empty buffer
	Give()        // returns the buffer if the read attempt found no data
}

// Over returns a Conn that takes ownership of c.
func Over(c Socket) (*Conn, error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("take over the connection with %s: %w", c.RemoteAddr(), err)
	}
	w := &Conn{tcp: c, raw: raw}
	w.state.bind(w)
	return w, nil
}

// Orphaned reports whether the connection's local address has been removed from this host. Such a
// connection cannot transfer data, but the kernel takes a long time to report an error.
func (c *Conn) Orphaned() bool {
	from := c.tcp.LocalAddr().(*net.TCPAddr)
	try, err := net.ListenUDP("udp", &net.UDPAddr{IP: from.IP, Zone: from.Zone}) // only checks that the address can be bound; nothing is sent
	if err != nil {
		return oserr.Is(err, syscall.EADDRNOTAVAIL)
	}
	try.Close()
	return false
}

// NetConn returns the underlying byte-counting connection, for use with tls.Client and tls.Server.
func (c *Conn) NetConn() net.Conn { return (*rawConn)(c) }

// Finish gives the peer time to read what was written before CloseWrite. It discards incoming data
// until the peer closes, or until the given duration or number of bytes is exceeded.
func (c *Conn) Finish(most time.Duration, bytes int64) {
	if c.SetReadDeadline(time.Now().Add(most)) == nil {
		_, _ = io.CopyN(io.Discard, c.tcp, bytes) // ignore errors, because the connection is about to be closed
	}
}

// Secure routes all reads and writes through t, which must wrap NetConn. Call it before the
// handshake, because the Conn must observe every TLS record. Call ReadIdle, WriteRead and Stale
// only after the handshake.
func (c *Conn) Secure(t *tls.Conn) { c.tls = t }

// TLS returns the TLS connection, or nil if TLS is not used.
func (c *Conn) TLS() *tls.Conn { return c.tls }

// Socket returns the underlying socket.
func (c *Conn) Socket() Socket { return c.tcp }

// Addrs returns the addresses of the socket.
func (c *Conn) Addrs() (local, remote netip.AddrPort) {
	if s, ok := c.tcp.(interface{ addrs() (_, _ netip.AddrPort) }); ok { // saves four allocations
		return s.addrs()
	}
	return c.tcp.LocalAddr().(*net.TCPAddr).AddrPort(), c.tcp.RemoteAddr().(*net.TCPAddr).AddrPort()
}

// Control calls f with the socket's descriptor, or returns an error if the socket is closed.
func (c *Conn) Control(f func(fd uintptr)) error { return c.raw.Control(f) }

// Written returns the number of raw bytes written to the socket, including TLS overhead.
func (c *Conn) Written() uint64 { return c.written.Load() }

// ReadBytes returns the number of raw bytes read from the socket, including TLS overhead.
func (c *Conn) ReadBytes() uint64 { return c.bytesRead.Load() }

// Read implements io.Reader. It returns io.EOF after a graceful close: a FIN, preceded by
// close_notify if TLS is used. A FIN without close_notify gives io.ErrUnexpectedEOF. Reading can
// continue after os.ErrDeadlineExceeded.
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
		return n, nil // ignore err for now; crypto/tls returns it again on the next read
	case err == io.EOF && c.sawEOF.Load():
		return 0, io.ErrUnexpectedEOF
	}
	return 0, unwrapDeadline(err)
}

// Write writes all of b. It fails if it makes no progress for the duration set by SetWriteTimeout.
func (c *Conn) Write(b []byte) (int, error) {
	if c.tls == nil {
		return c.write(b)
	}
	if err := c.tls.Handshake(); err != nil { // so that none of its records is held back
		return 0, unwrapDeadline(err)
	}
	c.unsealed.Store(int32(min(len(b), math.MaxInt32)))
	n, err := c.tls.Write(b)
	c.unsealed.Store(0)
	return n, unwrapDeadline(err)
}

// CloseWrite shuts down the sending side. It sends close_notify if TLS is used, and then FIN.
func (c *Conn) CloseWrite() error {
	if c.tls != nil {
		c.closing.Store(true)
		_ = c.tls.CloseWrite() // ignore a failed close_notify, and send FIN anyway
	}
	return c.tcp.CloseWrite()
}

// Close closes the connection. With TLS it first sends close_notify, if that is possible without
// blocking.
func (c *Conn) Close() error {
	defer c.notifyClosed()
	c.closing.Store(true)
	if c.tls != nil {
		return c.tls.Close()
	}
	return c.tcp.Close()
}

// Reset closes the connection with RST, so that the peer does not mistake a truncated message for a
// complete one.
func (c *Conn) Reset() error {
	defer c.notifyClosed()
	_ = c.tcp.SetLinger(0) // if this fails, Close also fails and reports the error
	return c.tcp.Close()
}

// Linger performs a lingering close. It shuts down the sending side and discards incoming data
// until the peer closes or is idle for the silence duration, but no longer than the duration named
// most. Closing immediately would reset a peer that is still sending, which could then lose the
// response (RFC 9112, section 9.6).
func (c *Conn) Linger(most, silence time.Duration) {
	if c.CloseWrite() == nil {
		c.discardUntilQuiet(most, silence)
	}
	_ = c.Close() // there is no way to handle an error here
}

func (c *Conn) discardUntilQuiet(most, silence time.Duration) {
	now := time.Now()
	end := now.Add(most)
	for ; now.Before(end); now = time.Now() {
		if err := c.SetReadDeadline(now.Add(min(silence, end.Sub(now)))); err != nil {
			return
		}
		if err := c.discardOnce(); err != nil {
			return
		}
	}
}

// unwrapDeadline removes the wrapping that package net adds to os.ErrDeadlineExceeded, so that
// callers can compare with ==.
func unwrapDeadline(err error) error {
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		return os.ErrDeadlineExceeded
	}
	return err
}

// rawConn is the view of a Conn below the TLS layer.
type rawConn Conn

// Read reads from the socket and counts the bytes. With TLS, its caller is crypto/tls, which can
// resume reading after a temporary error.
func (r *rawConn) Read(b []byte) (int, error) {
	c := (*Conn)(r)
	n, err := c.readRaw(b)
	if n > 0 {
		c.bytesRead.Add(uint64(n))
		if c.tls != nil {
			c.records.observe(b[:n])
		}
		return n, nil
	}
	if err == io.EOF {
		c.sawEOF.Store(true)
	}
	return 0, unwrapDeadline(err)
}

// Write sends one TLS record. All but the last records of a Conn.Write are held back, so that they share TCP
// segments. A record is longer than its content, so the count can only end too early, which delays nothing.
func (r *rawConn) Write(b []byte) (int, error) {
	c := (*Conn)(r)
	if c.unsealed.Load() > 0 && c.unsealed.Add(-int32(len(b))) > 0 {
		return c.writeRawMore(b)
	}
	return c.write(b)
}

func (r *rawConn) Close() error                       { return r.tcp.Close() }
func (r *rawConn) LocalAddr() net.Addr                { return r.tcp.LocalAddr() }
func (r *rawConn) RemoteAddr() net.Addr               { return r.tcp.RemoteAddr() }
func (r *rawConn) SetDeadline(t time.Time) error      { return (*Conn)(r).SetDeadline(t) }
func (r *rawConn) SetReadDeadline(t time.Time) error  { return (*Conn)(r).SetReadDeadline(t) }
func (r *rawConn) SetWriteDeadline(t time.Time) error { return (*Conn)(r).armWrite(t) }
