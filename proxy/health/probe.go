package health

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/textproto"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/proxy/forwarded"
)

// The AJP13 packets CPING and CPONG.
var (
	cping = []byte{0x12, 0x34, 0x00, 0x01, 0x0a}
	cpong = []byte{0x41, 0x42, 0x00, 0x01, 0x09}
)

// AnswerError reports that a probe got a response, but not that of a healthy worker.
type AnswerError struct {
	problem string
	kind    responseKind
}

type responseKind uint8

const (
	unhealthy     responseKind = iota
	clientError                // 4xx in response to GET or HEAD
	wrongProtocol              // not the protocol that the worker registered
	replica                    // the address belongs to a replica of this cluster
	malformed                  // 400 in response to OPTIONS *: either the worker is alive or the port expects TLS
)

func (e *AnswerError) Error() string { return e.problem }

// isResponseKind reports whether err is an AnswerError of the given kind.
func isResponseKind(err error, kind responseKind) bool {
	var e *AnswerError
	return errors.As(err, &e) && e.kind == kind
}

// IsReplica reports whether a probe reached a replica of this cluster instead of a worker.
func IsReplica(err error) bool { return isResponseKind(err, replica) }

// responseTimeoutError reports that the worker accepted a probe's connection but did not respond in
// time.
type responseTimeoutError struct{ error }

func (e *responseTimeoutError) Unwrap() error { return e.error }

// handshakeError is the result of a probe whose TLS handshake failed.
type handshakeError struct{ error }

func (e *handshakeError) Unwrap() error { return e.error }

// hostRejected reports whether a probe may have failed because of the virtual host that it
// requested.
func hostRejected(err error) bool {
	_, handshake := errors.AsType[*handshakeError](err)
	_, late := errors.AsType[*responseTimeoutError](err)
	return (handshake && !late) || isResponseKind(err, clientError)
}

// endpoint is the destination of a probe.
type endpoint struct {
	scheme, host string
	port         int
	virtualHost  string // the Host header; if empty, the address is used
	verify       string // how the certificate is verified; if empty, as upstream.tls.verify specifies
}

// verification returns endpoint.verify for the checks of the worker as a whole.
func (w *Worker) verification() string {
	if w.checker.Verification == nil || w.node.Record().Config.Type != "https" {
		return ""
	}
	return w.checker.Verification(w.node)
}

func (c *Checker) tlsConfig(to endpoint) *tls.Config {
	if to.verify != "" && c.VerifiedTLS != nil {
		return c.VerifiedTLS(to.host, forwarded.HostOf(to.virtualHost), to.verify)
	}
	if to.virtualHost == "" || c.VirtualHostTLS == nil {
		return c.TLS(to.host)
	}
	return c.VirtualHostTLS(to.host, forwarded.HostOf(to.virtualHost))
}

// probe performs one health check on a new connection. It sets the accepted flag as soon as the
// connection is established.
func (c *Checker) probe(ctx context.Context, to endpoint, accepted *atomic.Bool) error {
	how := c.settings().Probe
	if how == "none" {
		return nil
	}
	address := Address(to.host, to.port)
	conn, err := dialProbe(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	accepted.Store(true)
	switch {
	case how == "tcp", to.scheme == fsm.TypeTCP:
		return nil
	case to.scheme == "ajp":
		err = probeAJP(conn)
	case to.scheme == "https":
		s := tls.Client(conn, c.tlsConfig(to))
		if err = s.HandshakeContext(ctx); err != nil {
			err = &handshakeError{fmt.Errorf("TLS handshake with %s: %w", address, ExplainTLS(err))}
		} else {
			err = c.probeHTTP(s, how, address, to.virtualHost, c.settings().Headers)
		}
	default:
		err = c.probeHTTP(conn, how, address, to.virtualHost, c.settings().Headers)
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return &responseTimeoutError{err}
	case isWrongProtocol(err):
		for _, secure := range []bool{false, true} {
			if own := c.detectReplica(ctx, address, secure); own != nil {
				return own
			}
		}
	}
	return err
}

// isWrongProtocol reports whether err suggests that the address belongs to another kind of server,
// possibly a replica.
func isWrongProtocol(err error) bool {
	var plain tls.RecordHeaderError
	var stranger *certificateError
	return isResponseKind(err, wrongProtocol) || errors.Is(err, io.EOF) || errors.As(err, &plain) || errors.As(err, &stranger)
}

// detectReplica returns an error if the address belongs to a replica of this cluster.
func (c *Checker) detectReplica(ctx context.Context, address string, secure bool) error {
	if c.Cluster() == "" {
		return nil
	}
	conn, err := dialProbe(ctx, address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	if secure {
		// Skipping certificate verification is safe, because only the loop detection request is
		// sent.
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	if err := c.probeHTTP(conn, "options", address, "", ""); isResponseKind(err, replica) {
		return err
	}
	return nil
}

// dialProbe connects to address. Cancelling ctx aborts the connection's reads and writes.
func dialProbe(ctx context.Context, address string) (net.Conn, error) {
	c, err := dnscache.System.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &probeConn{c, context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })}, nil
}

// probeConn is a connection whose I/O is bound to a context.
type probeConn struct {
	net.Conn
	stop func() bool
}

func (c *probeConn) Close() error {
	c.stop()
	return c.Conn.Close()
}

func probeAJP(c net.Conn) error {
	if _, err := c.Write(cping); err != nil {
		return fmt.Errorf("CPING: %w", err)
	}
	got := make([]byte, len(cpong))
	if _, err := io.ReadFull(c, got); err != nil {
		return fmt.Errorf("CPING: no response: %w", err)
	}
	if string(got) != string(cpong) {
		return &AnswerError{fmt.Sprintf("CPING: received % x, which is not AJP", got), wrongProtocol}
	}
	return nil
}

// probeHTTP sends one request and evaluates the response. For OPTIONS *, any status means that the
// worker is alive, except that 400 is returned as a malformed error for the caller to interpret.
// For GET and HEAD the status must be 2xx or 3xx. A replica of this cluster identifies itself with
// the loop detection response.
func (c *Checker) probeHTTP(conn net.Conn, how, address, virtualHost, headers string) error {
	method, path := "OPTIONS", "*"
	if how == "get" || how == "head" {
		method, path = strings.ToUpper(how), c.settings().Path
		if path == "" || path == "*" {
			path = "/"
		}
	}
	status, err := c.requestStatus(conn, method, path, address, virtualHost, headers, nil)
	if err != nil {
		return err
	}
	if method == "OPTIONS" && status == 400 {
		return &AnswerError{"OPTIONS *: status 400", malformed}
	}
	if method != "OPTIONS" && status >= 400 {
		wrong := &AnswerError{fmt.Sprintf("%s %s: status %d", method, fsm.MaskURLQuery(path), status), unhealthy}
		if status < 500 {
			wrong.kind = clientError
		}
		if virtualHost != "" {
			wrong.problem += " for host " + virtualHost
		}
		return wrong
	}
	return nil
}

// maxHeadBytes is how much of a response a check reads at most.
const maxHeadBytes = 64 << 10

// requestStatus sends one HTTP request and returns the status code of the final response. The
// lines are further request headers. It adds the response's header fields to fields, unless that is
// nil. Otherwise the status line is enough.
func (c *Checker) requestStatus(conn net.Conn, method, path, address, virtualHost, lines string, fields http.Header) (int, error) {
	who := "Connection: close\r\n"
	if name := c.Cluster(); name != "" {
		who = loopdetect.Check + ": " + name + "\r\nConnection: close, " + loopdetect.Check + "\r\n"
	}
	request := method + " " + fsm.MaskURLQuery(path) // for errors, which the view role can read
	_, err := io.WriteString(conn, method+" "+path+" HTTP/1.1\r\nHost: "+cmp.Or(virtualHost, address)+"\r\n"+withUserAgent(lines)+who+"\r\n")
	if err != nil {
		return 0, fmt.Errorf("%s: %w", request, err)
	}
	r := bufio.NewReaderSize(io.LimitReader(conn, maxHeadBytes), 512)
	for {
		raw, err := r.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) && len(raw) == 0 {
			return 0, fmt.Errorf("%s: no response: %w", request, err)
		}
		line, status := string(raw), 0
		if len(line) >= 12 && strings.HasPrefix(line, "HTTP/1.") && line[8] == ' ' {
			status, _ = strconv.Atoi(line[9:12])
		}
		if status < 100 {
			line = fsm.MaskURLQuery(line) // the worker may have echoed the request
			return 0, &AnswerError{fmt.Sprintf("%s: received %.20q, which is not HTTP", request, line), wrongProtocol}
		}
		if status >= 200 && status != loopdetect.Status && fields == nil {
			return status, nil
		}
		headers, err := textproto.NewReader(r).ReadMIMEHeader()
		if port, name, ok := strings.Cut(headers.Get(loopdetect.Replica), " "); ok {
			return 0, &AnswerError{fmt.Sprintf("%s is the %s port of replica %s, not a worker", address, port, name), replica}
		}
		if status >= 200 {
			if fields != nil && err == nil { // a value that is cut short could look like another
				maps.Copy(fields, http.Header(headers))
			}
			return status, nil
		}
	}
}
