package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/wire"
)

// A draining listener closes when its accept queue is empty, because the kernel resets the
// connections that are still in the queue. First it waits until nothing has come for queueLook, at
// most queueMost, since new clients may never cease to come. Then the queue gets as short as possible,
// and what the kernel says is in it is accepted. The listener closes as soon as that is nothing, at the
// latest after queueMost once more. A client that has connected and not sent anything yet comes into the
// queue late: while there may be one, accepting goes on for silentMost.
const (
	queueLook  = 2 * time.Millisecond
	silentMost = 1100 * time.Millisecond
	queueMost  = 1200 * time.Millisecond
)

// acceptRest is the pause after an error that will last for a while, such as no free descriptors.
const acceptRest = 20 * time.Millisecond

// maxFailedAccepts is how many consecutive errors are attributed to single connections and retried without a pause.
const maxFailedAccepts = 100

// listener is a traffic address. It counts connections, refuses those over the limit, and gives
// each of the others a goroutine.
type listener struct {
	net.Listener
	p        *Proxy
	label    string
	port     int
	tls      *tls.Config // nil: plain
	clientCA func() *x509.CertPool
	h1, h2c  bool // protocols of plain connections; with TLS the handshake decides
	proxied  bool // a PROXY header comes first
	redirect bool // everything is sent to https
	kept     bool // Listener.Kept
	open     atomic.Int64
	ends     time.Time    // when draining closes it at the latest; only for the accepting goroutine
	silent   time.Time    // until when silent clients may come while draining; only for the accepting goroutine
	files    wire.Files   // only for the accepting goroutine
	refused  atomic.Int64 // when it was last logged that a PROXY header is missing, Unix s
	closed   sync.Once
	done     chan struct{} // closed with the listener

	mu      sync.Mutex
	clients map[*client]struct{}
	over    bool
	queue   *wire.Acceptor // nil before Run
}

// listen makes the listener of one traffic address.
func (p *Proxy) listen(c Listener) {
	l := &listener{
		Listener: c.Listener,
		p:        p,
		label:    c.Listener.Addr().String(),
		proxied:  c.ProxyProtocol,
		redirect: c.RedirectToHTTPS,
		port:     c.RulesPort,
		clientCA: c.ClientCAs,
		kept:     c.Kept,
		done:     make(chan struct{}),
		clients:  map[*client]struct{}{},
	}
	if a, ok := c.Listener.Addr().(*net.TCPAddr); ok && l.port == 0 {
		l.port = a.Port
	}
	names := c.Protocols
	if len(names) == 0 {
		names = []string{"http/1.1"}
		if c.TLS != nil {
			names = []string{"h2", "http/1.1"}
		}
	}
	l.h1 = slices.Contains(names, "http/1.1")
	if c.TLS != nil {
		l.tls = c.TLS.Clone()
		l.tls.NextProtos = names
		if l.h1 { // crypto/tls rejects a client that offers only unlisted protocols
			l.tls.NextProtos = append(slices.Clip(names), "http/1.0")
		}
		if p.httpsPort == "" {
			_, p.httpsPort, _ = net.SplitHostPort(l.label)
		}
	} else {
		l.h2c = slices.Contains(names, "h2")
	}
	p.listeners = append(p.listeners, l)
}

// begin gets ready to accept.
func (l *listener) begin() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.over {
		l.queue, err = wire.NewAcceptor(l.Listener)
	}
	return err
}

// serve accepts until the listener is closed.
func (l *listener) serve() error {
	defer l.Close()
	if l.queue == nil {
		return nil
	}
	for {
		c, err := l.accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		l.take(c)
	}
}

// take gives a connection its goroutine.
func (l *listener) take(tcp wire.Socket) {
	p := l.p
	open := p.clients.Add(1)
	l.open.Add(1)
	conn, err := wire.Over(tcp)
	if err != nil {
		tcp.Close()
		l.leave(nil)
		return
	}
	t := p.tuning.Load()
	conn.SetWriteTimeout(t.Timeouts.Write)
	c := &client{l: l, conn: conn, t: t, late: p.draining.Load()}
	limit := int64(t.Limits.Connections)
	switch {
	case l.files.Scarce(conn):
		p.stats.acceptFailures.Add(1)
		p.complain(errScarce)
		conn.Close()
		l.leave(nil)
		return
	case limit > 0 && open > limit+limit/10+1:
		p.stats.own(ownLimit)
		conn.Close()
		l.leave(nil)
		return
	case limit > 0 && open > limit:
		p.stats.own(ownLimit)
		c.surplus = true
	}
	if c.late {
		p.late.Add(1)
	}
	l.mu.Lock()
	l.clients[c] = struct{}{}
	l.mu.Unlock()
	p.serving.Add(1)
	p.goroutines.Serve(c)
}

// Run serves a connection from its first byte to its end, or until it has been idle for a while:
// see rest.
func (c *client) Run() {
	defer c.l.p.serving.Done()
	if c.open() {
		c.serve(false)
	} else {
		c.close()
	}
}

// close ends a connection.
func (c *client) close() {
	c.conn.Close()
	c.logins.end()
	c.account(c.l.p.stats.place())
	c.l.leave(c)
}

// leave counts a connection that has ended. c is nil if it never got a goroutine.
func (l *listener) leave(c *client) {
	l.open.Add(-1)
	l.p.clients.Add(-1)
	if c != nil {
		if c.late {
			l.p.late.Add(-1)
		}
		l.mu.Lock()
		delete(l.clients, c)
		l.mu.Unlock()
	}
}

// interrupt ends the connections for which whom returns true.
func (l *listener) interrupt(whom func(*client) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.clients {
		if whom(c) {
			c.conn.Interrupt()
		}
	}
}

// These choose the connections to interrupt. One of HTTP/2 ends by itself after its last answer.
func idleNow(c *client) bool {
	if h := c.h2.Load(); h != nil {
		h.Stop()
	}
	return c.idle.CompareAndSwap(true, false)
}
func idleSinceStop(c *client) bool { return !c.late && idleNow(c) }
func anyClient(c *client) bool     { c.idle.Store(false); return true }

// interrupted undoes interrupt for c. It takes the lock, so it runs after interrupt. What cut has
// closed stays closed.
func (l *listener) interrupted(c *client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.p.isCut() {
		c.conn.Resume()
	}
}

// drain ends accepting as soon as the queue is empty.
func (l *listener) drain() {
	if !l.p.running.Load() || l.queue == nil || l.queue.SetDeadline(time.Now()) != nil {
		l.Close()
	}
}

// accept returns the next connection. While draining it empties the queue, then closes the
// listener. The queue of a socket that is kept belongs to the next process.
func (l *listener) accept() (wire.Socket, error) {
	quiet := false // nothing has come for queueLook
	for failed := 0; ; {
		closing := l.p.closing.Load()
		if closing && (l.kept || !l.goesOn(quiet)) {
			l.Close()
			return nil, net.ErrClosed
		}
		c, err := l.queue.AcceptTCP()
		switch {
		case err == nil:
			return c, nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			quiet = closing
		case !errors.As(err, new(syscall.Errno)) || isOneOf(err, syscall.EBADF, syscall.EINVAL, syscall.ENOTSOCK):
			return nil, err // the listener itself is unusable
		case failed < maxFailedAccepts && !isOneOf(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM):
			failed++ // accept(2) returns the network errors of the new connection, such as EHOSTUNREACH
		default:
			l.p.stats.acceptFailures.Add(1)
			l.p.complain(err)
			if syncutil.Sleep(l.p.life, acceptRest) != nil {
				return nil, net.ErrClosed
			}
		}
	}
}

func isOneOf(err error, list ...syscall.Errno) bool {
	var no syscall.Errno
	return errors.As(err, &no) && slices.Contains(list, no)
}

// errScarce: the last free descriptors are not for clients.
var errScarce = fmt.Errorf("%w: the remaining file descriptors are reserved for internal use", syscall.EMFILE)

// complain logs that no connection can be accepted, once a minute.
func (p *Proxy) complain(err error) {
	if onceAMinute(&p.complained) {
		p.log.Error("cannot accept connections", "error", err)
	}
}

// onceAMinute says whether to log something that may happen all the time. last is when it was logged.
func onceAMinute(last *atomic.Int64) bool {
	now, then := time.Now().Unix(), last.Load()
	return now-then >= 60 && last.CompareAndSwap(then, now)
}

// goesOn sets the time of the next Accept while draining. False: accepting is over.
func (l *listener) goesOn(quiet bool) bool {
	now := time.Now()
	if l.ends.IsZero() {
		l.ends = now.Add(queueMost)
		if l.queue.Hurry() {
			l.silent = now.Add(silentMost)
		}
	}
	if quiet && now.After(l.silent) || now.After(l.ends) {
		l.queue.Shorten()
		if !l.queue.Queued() || now.After(l.ends.Add(queueMost)) {
			return false
		}
	}
	return l.queue.SetDeadline(now.Add(queueLook)) == nil
}

func (l *listener) Close() error {
	l.mu.Lock()
	l.over = true
	all := net.Listener(l.queue)
	if l.queue == nil {
		all = l.Listener
	}
	l.mu.Unlock()
	err := all.Close()
	l.closed.Do(func() { close(l.done) })
	return err
}

// lingerFor lets the client read its answer before the connection is closed. If the client may
// still be sending, what it sends is read and dropped for a while. Otherwise the connection would
// be reset, and the answer lost (RFC 9112, section 9.6).
func (l *listener) lingerFor(c *wire.Conn, linger bool) {
	if linger {
		l.p.whileFewLinger(func() { c.Linger(l.p.linger, min(l.p.linger, lingerSilence)) })
	}
}

// whileFewLinger calls wait for a connection that is over, unless too many others wait, too.
func (p *Proxy) whileFewLinger(wait func()) {
	if p.isCut() {
		return
	}
	limit := int64(p.tuning.Load().Limits.Connections)
	if now := p.lingering.Add(1); limit == 0 || now <= max(limit/10, 16) {
		wait()
	}
	p.lingering.Add(-1)
}

const (
	// linger is how long the rest of what a client sends is read and dropped before its connection
	// closes. lingerSilence is how long nothing may come.
	linger        = 5 * time.Second
	lingerSilence = time.Second
)

// handshake does the TLS handshake. rest is what was read behind a PROXY header.
func (c *client) handshake(rest []byte, deadline time.Time) bool {
	l := c.l
	t := tls.Server(c.conn.NetConnBehind(rest), l.tls)
	c.conn.Secure(t) // before the handshake, which has TLS records, too
	c.conn.SetDeadline(deadline)
	if err := t.Handshake(); err != nil {
		l.p.log.Debug("TLS handshake failed", "listener", l.label, "client", c.peer.Address, "error", err)
		if first := (tls.RecordHeaderError{}); errors.As(err, &first) && http1.ValidMethod(first.RecordHeader[:3]) {
			c.conn.Secure(nil) // it speaks plain HTTP, and so does the answer
			c.conn.Write([]byte("HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n" +
				answer.Text(400, "This port requires HTTPS. The URL must start with https://", "")))
			l.lingerFor(c.conn, true)
		}
		return false
	}
	c.conn.SetDeadline(time.Time{})
	state := t.ConnectionState()
	if l.clientCA != nil {
		c.peer.Invalid = forwarded.VerifyClient(&state, l.clientCA())
	}
	c.peer.TLS = forwarded.DescribeTLS(&state)
	if state.NegotiatedProtocol == "h2" { // only if the listener offers it
		return c.beginH2(nil)
	}
	return l.h1
}
