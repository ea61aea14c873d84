package mcmp

import (
	"bufio"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/http1"
)

// conn is one connection of a worker. Only its own goroutine uses it, except for waiting.
type conn struct {
	net.Conn
	s       *Server
	l       Listener
	r       reader
	source  netip.Addr
	waiting bool // guarded by s.mu: no byte of the next request has come
	first   bool // no request was read yet
}

func newConn(s *Server, l Listener, nc net.Conn) *conn {
	c := &conn{Conn: nc, s: s, l: l, first: true}
	if a, err := netip.ParseAddrPort(nc.RemoteAddr().String()); err == nil {
		c.source = a.Addr().Unmap().WithZone("")
	}
	return c
}

// serve answers the messages of a connection, one after the other.
func (c *conn) serve(ctx context.Context) {
	deny := c.denied()
	if c.l.TLS != nil {
		t := tls.Server(c.Conn, c.l.TLS)
		c.Conn = t
		t.SetDeadline(time.Now().Add(readTimeout))
		if err := t.Handshake(); err != nil {
			c.s.refuse(ctx, c.source, "", "", "handshake", explainTLS(err))
			return
		}
		t.SetDeadline(time.Time{})
		if deny == "" {
			deny = c.stranger(t.ConnectionState().PeerCertificates)
		}
	}
	c.r.from = c.Conn
	for c.exchange(ctx, deny) {
	}
}

// explainTLS says what to do if one side speaks TLS and the other one plain text.
func explainTLS(err error) error {
	if h, ok := errors.AsType[*http1.Error](err); ok && h.IsTLS() {
		return fmt.Errorf("%w: set tls in mcmp.listeners, or disable TLS on the worker", err)
	}
	if first := (tls.RecordHeaderError{}); errors.As(err, &first) && http1.ValidMethod(first.RecordHeader[:3]) {
		return errors.New("the worker sent plain HTTP to a TLS port: enable TLS on the worker, or remove tls from mcmp.listeners")
	}
	return err
}

// denied says why the source may not send messages. "": it may.
func (c *conn) denied() string {
	allowed := c.l.Allowed
	if len(allowed) == 0 {
		local, err := netip.ParseAddrPort(c.LocalAddr().String())
		if err != nil || !local.Addr().Unmap().IsLoopback() || c.source.IsLoopback() {
			return ""
		}
	}
	if slices.ContainsFunc(allowed, func(p netip.Prefix) bool { return p.Contains(c.source) }) {
		return ""
	}
	return c.source.String() + " is not in mcmp.allowed_cidrs"
}

// stranger says that a client's certificate has none of the required names. The TLS configuration
// decides whether there must be a certificate.
func (c *conn) stranger(chain []*x509.Certificate) string {
	if len(c.l.ClientNames) == 0 || len(chain) == 0 {
		return ""
	}
	names := append([]string{chain[0].Subject.CommonName}, chain[0].DNSNames...)
	for _, ip := range chain[0].IPAddresses {
		names = append(names, ip.String())
	}
	if slices.ContainsFunc(names, func(n string) bool {
		return slices.ContainsFunc(c.l.ClientNames, func(want string) bool { return strings.EqualFold(n, want) })
	}) {
		return ""
	}
	return "the client certificate matches none of this listener's client_names (mcmp.listeners)"
}

// exchange reads one request and answers it. It returns whether another may follow.
func (c *conn) exchange(ctx context.Context, deny string) bool {
	if !c.wait(deny) {
		return false
	}
	req, err := c.r.head(c.begun)
	if err != nil {
		return c.reject(ctx, "", err)
	}
	if c.s.c.Cluster != nil && loopdetect.IsOwn(req.check, c.s.c.Cluster()) { // a worker has registered this address
		rep := reply{status: loopdetect.Status, replica: c.s.c.Name, body: []byte(loopdetect.Text("mcmp", c.s.c.Name)), close: true}
		c.send(rep, req.method == "HEAD")
		return false
	}
	if deny == "" && !c.s.admits(req.path) {
		deny = "the path does not start with a token from mcmp.tokens_file"
	}
	if deny != "" {
		return c.reject(ctx, req.method, &http1.Error{Status: http.StatusForbidden, Reason: deny})
	}
	if req.length < 0 || req.length > longMessage {
		c.s.long <- struct{}{}
		defer func() { <-c.s.long }()
	}
	if err := c.r.body(req, c.s.c.MaxMessage); err != nil {
		return c.reject(ctx, req.method, err)
	}
	req.first = c.first
	rep := c.answer(ctx, req)
	// The Java client counts characters where it should count bytes. So after an answer that is not
	// ASCII the connection must end.
	rep.close = rep.close || req.close || ctx.Err() != nil || rep.foreign || !isASCII(rep.body)
	rep.stays = req.keepAlive
	if err := c.send(rep, req.method == "HEAD"); err != nil || rep.close {
		return false
	}
	c.first = false
	return true
}

// answer makes the answer to a complete request.
func (c *conn) answer(ctx context.Context, req *request) (rep reply) {
	method := canonical(req.method)
	if method == "" {
		c.s.refuse(ctx, c.source, "", req.method, "405", errors.New("not an MCMP method"))
		return reply{status: http.StatusMethodNotAllowed, body: c.signpost(req.method)}
	}
	if req.path == "*" {
		return reply{status: http.StatusBadRequest}
	}
	defer func() {
		if p := recover(); p != nil {
			c.s.log.ErrorContext(ctx, "message panicked", "source", c.source.String(), "command", method, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			rep = refusalReply(newError(typeGeneral, "Internal error"))
			rep.close = true
		}
	}()
	return c.s.message(context.WithoutCancel(ctx), c.source, method, req)
}

// admits says whether the first segment of the path is a token, if one is required.
func (s *Server) admits(path string) bool {
	tokens := *s.tokens.Load()
	if len(tokens) == 0 {
		return true
	}
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return tokens[sha256.Sum256([]byte(segment))]
}

// wait sets the deadline for the first byte of the next request. False: no further request is read.
func (c *conn) wait(deny string) bool {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	d := c.s.c.IdleTimeout
	switch {
	case c.s.stop && !c.first:
		return len(c.r.buf) > 0 // it was sent before the client could get the answer that says close
	case c.s.stop: // the connection was in the accept queue, so its first message is on the way
		d = time.Second
	case deny != "":
		d = readTimeout
	}
	c.waiting = !c.s.stop
	c.SetReadDeadline(time.Now().Add(d))
	return true
}

// begun sets the deadline for the rest of a request.
func (c *conn) begun() {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.waiting = false
	c.SetReadDeadline(time.Now().Add(readTimeout))
}

// reject ends the connection because of err. If there is a request to answer, it is answered first.
func (c *conn) reject(ctx context.Context, method string, err error) bool {
	var h *http1.Error
	rep := reply{close: true}
	switch {
	case errors.As(err, &h):
		rep.status = h.Status
		rep.body = []byte(h.Reason + "\n")
		c.s.refuse(ctx, c.source, "", method, strconv.Itoa(h.Status), explainTLS(err))
	case errors.Is(err, errTooLong):
		e := mem("The message is longer than mcmp.max_message_bytes (%d)", c.s.c.MaxMessage)
		rep = refusalReply(e)
		rep.close = true
		c.s.refuse(ctx, c.source, "", method, e.Type, e)
	case errors.Is(err, os.ErrDeadlineExceeded):
		rep.status = http.StatusRequestTimeout
		c.s.refuse(ctx, c.source, "", method, "408", err)
	default: // the client has gone, or was idle
		return false
	}
	if c.send(rep, method == "HEAD") == nil {
		c.linger()
	}
	return false
}

// linger lets the answer reach a client that is still sending. If the connection were closed with
// unread bytes, it would be reset (RFC 9112, section 9.6).
func (c *conn) linger() {
	select {
	case c.s.lingering <- struct{}{}:
		defer func() { <-c.s.lingering }()
	default:
		return
	}
	if w, ok := c.Conn.(interface{ CloseWrite() error }); !ok || w.CloseWrite() != nil {
		return
	}
	end := time.Now().Add(5 * time.Second)
	for buf := make([]byte, 4096); ; {
		c.SetReadDeadline(earliest(time.Now().Add(time.Second), end))
		if _, err := c.Read(buf); err != nil {
			return
		}
	}
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// send writes a reply, in one piece unless it is long.
func (c *conn) send(rep reply, headOnly bool) error {
	c.SetWriteDeadline(time.Now().Add(readTimeout))
	if headOnly {
		rep.body, rep.long = nil, nil
	}
	if rep.long == nil {
		_, err := c.Write(append(rep.head(time.Now(), len(rep.body)), rep.body...))
		return err
	}
	w := bufio.NewWriterSize(c, keptBody)
	w.Write(rep.head(time.Now(), rep.length))
	rep.long(w)
	return w.Flush() // or the first error
}

// reply is an answer before it is written.
type reply struct {
	status  int    // 0: 200
	xml     bool   // text/xml
	replica string // the name of this replica, in an answer to a check by another one
	body    []byte // sent as it is
	long    text   // sent in place of the body
	length  int    // of long, in bytes
	foreign bool   // long is not ASCII
	err     *Error // Version, Type, Mess
	stale   bool   // no quorum has confirmed the state: Age is sent
	age     time.Duration
	close   bool
	stays   bool // an HTTP/1.0 client is told that the connection stays open
}

// refusalReply is the answer 500 for an error.
func refusalReply(e *Error) reply {
	return reply{status: http.StatusInternalServerError, err: e, body: []byte(e.Mess + "\n")}
}

// head is all that comes before a body of a length. The Java client needs a blank behind the status code,
// and cannot read 1xx.
func (r reply) head(now time.Time, length int) []byte {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	b := make([]byte, 0, 256+len(r.body))
	b = fmt.Appendf(b, "HTTP/1.1 %d %s\r\nDate: %s\r\n", r.status, http.StatusText(r.status), now.UTC().Format(http.TimeFormat))
	if r.err != nil {
		b = fmt.Appendf(b, "Version: %s\r\nType: %s\r\nMess: %s\r\n", protocol, r.err.Type, r.err.Mess)
	}
	if r.replica != "" {
		b = fmt.Appendf(b, "%s: mcmp %s\r\n", loopdetect.Replica, r.replica)
	}
	if r.status == http.StatusMethodNotAllowed {
		b = append(b, "Allow: "+allow+"\r\n"...)
	}
	if r.stale {
		b = fmt.Appendf(b, "Age: %d\r\n", int64(r.age.Seconds()))
	}
	if r.close {
		b = append(b, "Connection: close\r\n"...)
	} else if r.stays {
		b = append(b, "Connection: keep-alive\r\n"...)
	}
	return fmt.Appendf(b, "Content-Type: %s\r\nContent-Length: %d\r\n\r\n", r.contentType(), length)
}

func (r reply) contentType() string {
	if r.xml {
		return "text/xml"
	}
	return "text/plain"
}
