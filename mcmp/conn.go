package mcmp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/proxy/http1"
)

// conn is one connection from a worker. Only its own goroutine uses its fields, except for
// conn.waiting.
type conn struct {
	net.Conn
	socket   syscall.Conn // below TLS; nil if there is none
	server   *Server
	listener Listener
	r        requestReader
	source   netip.Addr
	waiting  bool // idle between requests; guarded by server.mu
	first    bool // no request has been served yet

	dialog
	versions map[fsm.JVMRoute]versionDialog

	number      uint64    // the order in which the server accepted its connections
	silentSince time.Time // when the connection was accepted or its last reply was sent
}

func newConn(s *Server, l Listener, nc net.Conn) *conn {
	c := &conn{Conn: nc, server: s, listener: l, first: true, number: s.accepted.Add(1), silentSince: time.Now()}
	c.socket, _ = nc.(syscall.Conn)
	if a, err := netip.ParseAddrPort(nc.RemoteAddr().String()); err == nil {
		c.source = a.Addr().Unmap().WithZone("")
	}
	return c
}

// serve handles the connection's requests sequentially.
func (c *conn) serve(ctx context.Context) {
	defer c.server.finishPostponed(ctx, c)
	deny := c.checkSourceAddress()
	if c.listener.TLS != nil {
		t := tls.Server(c.Conn, c.listener.TLS)
		c.Conn = t
		t.SetDeadline(time.Now().Add(readTimeout))
		err := t.Handshake()
		if err == nil {
			err = c.listener.Verified.Add(t.NetConn(), new(t.ConnectionState()))
		}
		if err != nil {
			c.server.logRefusal(ctx, c.source, "", "", "handshake", explainTLS(err))
			return
		}
		defer c.listener.Verified.Remove(t.NetConn())
		t.SetDeadline(time.Time{})
		if deny == "" {
			deny = c.checkClientName(t.ConnectionState().PeerCertificates)
		}
	}
	c.r.from = c.Conn
	for c.serveRequest(ctx, deny) {
	}
}

// explainTLS adds advice to an error that indicates that only one side is using TLS.
func explainTLS(err error) error {
	if h, ok := errors.AsType[*http1.Error](err); ok && h.IsTLS() {
		return fmt.Errorf("%w: set tls in mcmp.listeners, or disable TLS on the worker", err)
	}
	if first := (tls.RecordHeaderError{}); errors.As(err, &first) && http1.ValidMethod(first.RecordHeader[:3]) {
		return errors.New("the worker sent plain HTTP to a TLS port: enable TLS on the worker, or remove tls from mcmp.listeners")
	}
	return err
}

// checkSourceAddress returns the reason why the source address is denied, or "" if it is allowed.
func (c *conn) checkSourceAddress() string {
	allowed := c.listener.Allowed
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

// checkClientName returns the reason for denying a client certificate that has none of the required
// names, or "" if it is acceptable. Whether a certificate is required at all is up to the TLS
// configuration.
func (c *conn) checkClientName(chain []*x509.Certificate) string {
	if len(c.listener.ClientNames) == 0 || len(chain) == 0 {
		return ""
	}
	names := append([]string{chain[0].Subject.CommonName}, chain[0].DNSNames...)
	for _, ip := range chain[0].IPAddresses {
		names = append(names, ip.String())
	}
	if slices.ContainsFunc(names, func(n string) bool {
		return slices.ContainsFunc(c.listener.ClientNames, func(want string) bool { return strings.EqualFold(n, want) })
	}) {
		return ""
	}
	return "the client certificate matches none of this listener's client_names (mcmp.listeners)"
}

// serveRequest reads one request and replies to it. It reports whether the connection can be
// reused. A non-empty deny argument is the reason with which to reject the request.
func (c *conn) serveRequest(ctx context.Context, deny string) bool {
	if !c.awaitRequest(deny) {
		return false
	}
	req, err := c.r.readHeader(c.startRequestDeadline)
	if err != nil {
		return c.rejectAndClose(ctx, "", err)
	}
	// A request loops if a worker has been registered with the address of this MCMP listener.
	isLoop := c.server.cfg.Cluster != nil && loopdetect.IsOwn(req.check, c.server.cfg.Cluster())
	if isLoop {
		rep := reply{
			status:  loopdetect.Status,
			replica: c.server.cfg.Name,
			body:    []byte(loopdetect.Text("mcmp", c.server.cfg.Name)),
			close:   true,
		}
		c.writeReply(rep, req.method == "HEAD")
		return false
	}
	granted, hasValidToken := c.server.grantFor(req.path)
	if deny == "" && !hasValidToken {
		deny = "the path does not start with a token from mcmp.tokens_file"
	}
	if deny != "" {
		return c.rejectAndClose(ctx, req.method, &http1.Error{Status: http.StatusForbidden, Reason: deny})
	}
	if req.length < 0 || req.length > longMessage {
		c.server.largeMessages <- struct{}{}
		defer func() { <-c.server.largeMessages }()
	}
	if err := c.r.readBody(req, c.server.cfg.MaxMessage); err != nil {
		return c.rejectAndClose(ctx, req.method, err)
	}
	req.first = c.first
	req.grant = granted
	req.proxy.accepted, _ = netip.ParseAddrPort(c.LocalAddr().String())
	if req.worker {
		req.workerConn = c
	}
	rep := c.buildReply(ctx, req)
	if req.close || ctx.Err() != nil {
		rep.close = true
	}
	// The Java client interprets Content-Length as a number of characters rather than bytes. After
	// a non-ASCII body, close the connection so that it does not wait for more.
	if !rep.close {
		rep.close = rep.nonASCII || !isASCII(rep.body)
	}
	rep.keepAlive = req.keepAlive
	err = c.writeReply(rep, req.method == "HEAD")
	if err != nil || rep.close {
		return false
	}
	c.first = false
	c.silentSince = time.Now()
	return true
}

// buildReply returns the reply to a complete request. It converts a panic to a GENERAL error.
func (c *conn) buildReply(ctx context.Context, req *request) (rep reply) {
	method := canonicalMethod(req.method)
	if method == "" {
		c.server.logRefusal(ctx, c.source, "", req.method, "405", errors.New("not an MCMP method"))
		return reply{status: http.StatusMethodNotAllowed, body: c.managerPageHint(req.method)}
	}
	if req.path == "*" {
		return reply{status: http.StatusBadRequest}
	}
	defer func() {
		if p := recover(); p != nil {
			panics.Report(c.server.log, panics.MCMP, p, "source", c.source.String(), "command", method)
			rep = refusalReply(newError(typeGeneral, "Internal error"))
			rep.close = true
		}
	}()
	return c.server.handleMessage(context.WithoutCancel(ctx), c.source, method, req)
}

// awaitRequest sets the deadline for the first byte of the next request. It returns false if the
// server is shutting down and no further request should be read.
func (c *conn) awaitRequest(deny string) bool {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	d := c.server.cfg.IdleTimeout
	switch {
	case c.server.stop && !c.first:
		return len(c.r.buf) > 0 // serve a request that was pipelined before the client saw Connection: close
	case c.server.stop: // a new connection during shutdown: wait briefly for its first message
		d = time.Second
	case deny != "":
		d = readTimeout
	}
	c.waiting = !c.server.stop
	c.SetReadDeadline(time.Now().Add(d))
	return true
}

// startRequestDeadline marks the connection as active and sets the deadline for the rest of the
// request.
func (c *conn) startRequestDeadline() {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	c.waiting = false
	c.SetReadDeadline(time.Now().Add(readTimeout))
}

// rejectAndClose sends the error response for err, if one applies. It always returns false, so that
// the caller closes the connection.
func (c *conn) rejectAndClose(ctx context.Context, method string, err error) bool {
	var h *http1.Error
	rep := reply{close: true}
	switch {
	case errors.As(err, &h):
		rep.status = h.Status
		rep.body = []byte(h.Reason + "\n")
		c.server.logRefusal(ctx, c.source, "", method, strconv.Itoa(h.Status), explainTLS(err))
	case errors.Is(err, errTooLong):
		e := memError("The message is longer than mcmp.max_message_bytes (%d)", c.server.cfg.MaxMessage)
		rep = refusalReply(e)
		rep.close = true
		c.server.logRefusal(ctx, c.source, "", method, e.Type, e)
	case errors.Is(err, os.ErrDeadlineExceeded):
		rep.status = http.StatusRequestTimeout
		c.server.logRefusal(ctx, c.source, "", method, "408", err)
	default: // the client disconnected or was idle
		return false
	}
	if c.writeReply(rep, method == "HEAD") == nil {
		c.lingerBeforeClose()
	}
	return false
}

// lingerBeforeClose discards input for a while so that the response reaches a client that is still
// sending. Closing with unread data would reset the connection (RFC 9112, section 9.6).
func (c *conn) lingerBeforeClose() {
	select {
	case c.server.lingering <- struct{}{}:
		defer func() { <-c.server.lingering }()
	default:
		return
	}
	if w, ok := c.Conn.(interface{ CloseWrite() error }); !ok || w.CloseWrite() != nil {
		return
	}
	end := time.Now().Add(5 * time.Second)
	for buf := make([]byte, 4096); ; {
		c.SetReadDeadline(time.Now().Add(min(time.Second, time.Until(end))))
		if _, err := c.Read(buf); err != nil {
			return
		}
	}
}

// writeReply sends a reply, in a single write unless its body is streamed.
func (c *conn) writeReply(rep reply, headOnly bool) error {
	c.SetWriteDeadline(time.Now().Add(readTimeout))
	if headOnly {
		rep.body, rep.stream = nil, nil
	}
	if rep.stream == nil {
		_, err := c.Write(append(rep.encodeHeader(time.Now(), len(rep.body)), rep.body...))
		return err
	}
	w := bufio.NewWriterSize(c, maxBufferedBody)
	w.Write(rep.encodeHeader(time.Now(), rep.length))
	rep.stream(w)
	return w.Flush() // bufio.Writer.Flush also reports an error from an earlier write
}

// reply is a response that has not been serialized yet.
type reply struct {
	status    int        // 0 means 200
	xml       bool       // the content type is text/xml
	replica   string     // this replica's name, in the response to a loop detection request
	body      []byte     // the buffered body
	stream    bodyWriter // if set, generates the body, and the body field is unused
	length    int        // size of the streamed body in bytes
	nonASCII  bool       // the streamed body contains non-ASCII bytes
	err       *Error     // sent in the Version, Type and Mess headers
	stale     bool       // no quorum has confirmed the state, so send an Age header
	age       time.Duration
	close     bool
	keepAlive bool // send Connection: keep-alive, for an HTTP/1.0 client
}

// refusalReply returns the 500 response for an MCMP error.
func refusalReply(e *Error) reply {
	return reply{status: http.StatusInternalServerError, err: e, body: []byte(e.Mess + "\n")}
}

// encodeHeader returns the status line and headers for a body of the given length. The Java client
// requires a space after the status code and cannot handle 1xx responses.
func (r reply) encodeHeader(now time.Time, length int) []byte {
	r.status = cmp.Or(r.status, http.StatusOK)
	b := make([]byte, 0, 256+len(r.body))
	b = fmt.Appendf(b, "HTTP/1.1 %d %s\r\nDate: %s\r\n", r.status, http.StatusText(r.status), now.UTC().Format(http.TimeFormat))
	if r.err != nil {
		b = fmt.Appendf(b, "Version: %s\r\nType: %s\r\nMess: %s\r\n", protocolVersion, r.err.Type, r.err.Mess)
	}
	if r.replica != "" {
		b = fmt.Appendf(b, "%s: mcmp %s\r\n", loopdetect.Replica, r.replica)
	}
	if r.status == http.StatusMethodNotAllowed {
		b = append(b, "Allow: "+allowedMethods+"\r\n"...)
	}
	if r.stale {
		b = fmt.Appendf(b, "Age: %d\r\n", int64(r.age.Seconds()))
	}
	if r.close {
		b = append(b, "Connection: close\r\n"...)
	} else if r.keepAlive {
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
