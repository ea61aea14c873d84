package health

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/forwarded"
)

// The packets CPING and CPONG of AJP13.
var (
	cping = []byte{0x12, 0x34, 0x00, 0x01, 0x0a}
	cpong = []byte{0x41, 0x42, 0x00, 0x01, 0x09}
)

// AnswerError is the result of a probe that was answered, but not as a healthy worker does.
type AnswerError struct {
	problem string
	kind    answerKind
}

type answerKind uint8

const (
	unhealthy   answerKind = iota
	clientError            // 4xx to GET or HEAD
	foreign                // another protocol than the worker has registered
	replica                // the address is that of a replica of this cluster
	malformed              // 400 to OPTIONS *: the worker is alive, or the port speaks HTTPS
)

func (e *AnswerError) Error() string { return e.problem }

// isAnswer says whether an error is an AnswerError of a kind.
func isAnswer(err error, kind answerKind) bool {
	var e *AnswerError
	return errors.As(err, &e) && e.kind == kind
}

// IsReplica says whether a probe has found a replica of this cluster in the place of a worker.
func IsReplica(err error) bool { return isAnswer(err, replica) }

// lateError is the result of a probe of a worker that has accepted the connection, and did not answer
// in time.
type lateError struct{ error }

func (e *lateError) Unwrap() error { return e.error }

// handshakeError is the result of a probe whose TLS handshake failed.
type handshakeError struct{ error }

func (e *handshakeError) Unwrap() error { return e.error }

// hostRejected reports whether a probe can have failed because of the host that it asked for.
func hostRejected(err error) bool {
	_, handshake := errors.AsType[*handshakeError](err)
	_, late := errors.AsType[*lateError](err)
	return handshake && !late || isAnswer(err, clientError)
}

// endpoint is the destination of a probe.
type endpoint struct {
	scheme, host string
	port         int
	virtualHost  string // the Host header; "": the address
}

func (c *Checker) tlsConfig(to endpoint) *tls.Config {
	if to.virtualHost == "" || c.VirtualHostTLS == nil {
		return c.TLS(to.host)
	}
	return c.VirtualHostTLS(to.host, forwarded.HostOf(to.virtualHost))
}

// probe checks once whether a worker answers, on a connection of its own. It sets accepted as soon as
// there is one.
func (c *Checker) probe(ctx context.Context, to endpoint, accepted *atomic.Bool) error {
	how := c.Probe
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
	case how == "tcp":
		return nil
	case to.scheme == "ajp":
		err = probeAJP(conn)
	case to.scheme == "https":
		s := tls.Client(conn, c.tlsConfig(to))
		if err = s.HandshakeContext(ctx); err != nil {
			err = &handshakeError{fmt.Errorf("TLS handshake with %s: %w", address, ExplainTLS(err))}
		} else {
			err = c.probeHTTP(s, how, address, to.virtualHost)
		}
	default:
		err = c.probeHTTP(conn, how, address, to.virtualHost)
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		return &lateError{err}
	case isForeign(err):
		for _, secure := range []bool{false, true} {
			if own := c.askReplica(ctx, address, secure); own != nil {
				return own
			}
		}
	}
	return err
}

// isForeign says whether a probe has met something that is no such worker. That may be a replica.
func isForeign(err error) bool {
	var plain tls.RecordHeaderError
	var stranger *certificateError
	return isAnswer(err, foreign) || errors.Is(err, io.EOF) || errors.As(err, &plain) || errors.As(err, &stranger)
}

// askReplica returns an error if the address is that of a replica of this cluster.
func (c *Checker) askReplica(ctx context.Context, address string, secure bool) error {
	if c.Cluster() == "" {
		return nil
	}
	conn, err := dialProbe(ctx, address)
	if err != nil {
		return nil
	}
	defer conn.Close()
	if secure {
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) // it learns nothing but the question
	}
	if err := c.probeHTTP(conn, "options", address, ""); isAnswer(err, replica) {
		return err
	}
	return nil
}

// dialProbe connects to an address. The end of ctx ends all reads and writes.
func dialProbe(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: -1} // it ends before that would matter
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &probeConn{c, context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })}, nil
}

// probeConn is a connection that ends with a context.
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
		return &AnswerError{fmt.Sprintf("CPING: received % x, which is not AJP", got), foreign}
	}
	return nil
}

// probeHTTP sends one request. After OPTIONS * any status line means that the worker is alive. After
// GET and HEAD it must be 2xx or 3xx. The caller decides about malformed. A replica of this cluster says
// that it is no worker.
func (c *Checker) probeHTTP(conn net.Conn, how, address, virtualHost string) error {
	method, path := "OPTIONS", "*"
	if how == "get" || how == "head" {
		method, path = strings.ToUpper(how), c.Path
		if path == "" || path == "*" {
			path = "/"
		}
	}
	who := "Connection: close\r\n"
	if name := c.Cluster(); name != "" {
		who = loopdetect.Check + ": " + name + "\r\nConnection: close, " + loopdetect.Check + "\r\n"
	}
	_, err := io.WriteString(conn, method+" "+path+" HTTP/1.1\r\nHost: "+cmp.Or(virtualHost, address)+"\r\nUser-Agent: quorate\r\n"+who+"\r\n")
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, path, err)
	}
	r := bufio.NewReaderSize(io.LimitReader(conn, 4096), 512)
	line, err := r.ReadSlice('\n')
	if err != nil && !errors.Is(err, bufio.ErrBufferFull) && len(line) == 0 {
		return fmt.Errorf("%s %s: no response: %w", method, path, err)
	}
	status := string(line)
	if len(status) < 12 || !strings.HasPrefix(status, "HTTP/1.") || status[8] != ' ' {
		return &AnswerError{fmt.Sprintf("%s %s: received %.20q, which is not HTTP", method, path, status), foreign}
	}
	if status[9:12] == strconv.Itoa(loopdetect.Status) {
		head, _ := textproto.NewReader(r).ReadMIMEHeader()
		if port, name, ok := strings.Cut(head.Get(loopdetect.Replica), " "); ok {
			return &AnswerError{fmt.Sprintf("%s is the %s port of replica %s, not a worker", address, port, name), replica}
		}
	}
	if method == "OPTIONS" && status[9:12] == "400" {
		return &AnswerError{"OPTIONS *: status 400", malformed}
	}
	if method != "OPTIONS" && status[9] != '2' && status[9] != '3' {
		wrong := &AnswerError{fmt.Sprintf("%s %s: status %s", method, path, status[9:12]), unhealthy}
		if status[9] == '4' {
			wrong.kind = clientError
		}
		if virtualHost != "" {
			wrong.problem += " for host " + virtualHost
		}
		return wrong
	}
	return nil
}
