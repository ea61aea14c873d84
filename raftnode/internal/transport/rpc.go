package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/panics"
)

const (
	// A connection that is idle for pingAfter is pinged, and is closed if there is no response
	// within pingTimeout. This detects a frozen replica, whose kernel still accepts data.
	pingAfter   = time.Second
	pingTimeout = 2 * time.Second

	maxAPIBody = 16 << 20 // maximum size of an RPC request or response in bytes
)

type callerKey struct{}

// CallerOf returns the Hello of the replica that sent the request with context ctx. The peer is
// authenticated by TLS. The fields reflect the time at which the connection was established.
func CallerOf(ctx context.Context) Hello {
	h, _ := ctx.Value(callerKey{}).(Hello)
	return h
}

// An AnswerError is an RPC response with a status other than 2xx.
type AnswerError struct {
	Status int
	Body   []byte // the response body
}

func (e *AnswerError) Error() string {
	return fmt.Sprintf("returned %d: %s", e.Status, strings.TrimSpace(string(e.Body)))
}

// Call sends a request to the replica with the given ID and returns the response body. If the error
// wraps ErrUnreachable, nothing was sent. An *AnswerError means that the peer's handler rejected
// the request. After any other error, the request may have been processed.
func (l *Port) Call(ctx context.Context, id, method, path string, body []byte) ([]byte, error) {
	if l.ctx.Err() != nil {
		return nil, &DialError{id, net.ErrClosed}
	}
	// The scheme only selects the TLS dialer, and the replica ID serves as the host.
	req, err := http.NewRequestWithContext(ctx, method, "https://"+id+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("%s %s of %s: %w", method, path, id, err)
	}
	res, err := l.client.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", path, id, err)
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxAPIBody+1))
	if err == nil && len(answer) > maxAPIBody {
		err = fmt.Errorf("response exceeds %d bytes", maxAPIBody)
	}
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", path, id, err)
	}
	if res.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s of %s: %w", path, id, &AnswerError{res.StatusCode, answer})
	}
	return answer, nil
}

func onlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP2(true)
	return p
}

func (l *Port) newClient() *http.Transport {
	return &http.Transport{
		Protocols: onlyHTTP2(),
		HTTP2: &http.HTTP2Config{
			SendPingTimeout:  pingAfter,
			PingTimeout:      pingTimeout,
			WriteByteTimeout: pingAfter + pingTimeout,
		},
		DisableCompression: true,
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			id, _, err := net.SplitHostPort(addr) // addr has the form "<replica ID>:443"
			if err != nil {
				return nil, err
			}
			// Return the *tls.Conn unwrapped, so that http.Transport sees the negotiated protocol.
			conn, err := l.dialID(ctx, id, protoAPI)
			if err != nil {
				return nil, err
			}
			return conn, nil
		},
	}
}

func (l *Port) newServer() *http.Server {
	return &http.Server{
		Protocols: onlyHTTP2(),
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 1000,
			SendPingTimeout:      pingAfter,
			PingTimeout:          pingTimeout,
			WriteByteTimeout:     pingAfter + pingTimeout,
		},
		Handler: panics.Handler(l.log, panics.Cluster, http.HandlerFunc(l.serveRPC)),
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, callerKey{}, conn.(*tls.Conn).NetConn().(*connection).hello)
		},
		// Calling l.running.Add here cannot race with Wait on a zero counter: StateNew is reported
		// from within Serve, which l.running already counts.
		ConnState: func(_ net.Conn, state http.ConnState) {
			switch state {
			case http.StateNew:
				l.running.Add(1)
			case http.StateClosed:
				l.running.Done()
			}
		},
		ErrorLog: log.New(serverLog{l}, "", 0),
	}
}

// serveRPC calls the handler and makes Run wait for it, because a handler can outlive its
// connection.
func (l *Port) serveRPC(w http.ResponseWriter, r *http.Request) {
	if !l.peers.ifOpen(func() { l.running.Add(1) }) {
		http.Error(w, "stopping", http.StatusServiceUnavailable)
		return
	}
	defer l.running.Done()
	r.Body = http.MaxBytesReader(w, r.Body, maxAPIBody)
	l.cfg.Handler.ServeHTTP(w, r)
}

// serverLog logs net/http's lines at DEBUG.
type serverLog struct{ port *Port }

func (s serverLog) Write(line []byte) (int, error) {
	s.port.log.Debug("replica to replica API", "line", strings.TrimSpace(string(line)))
	return len(line), nil
}

// A connQueue passes connections that have completed the handshake to Raft or http.Server.
type connQueue struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newConnQueue(addr net.Addr) *connQueue {
	return &connQueue{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
}

// deliverConn passes a connection to Accept, or closes it if the queue is closed.
func (q *connQueue) deliverConn(conn *tls.Conn) {
	select {
	case q.conns <- conn:
	case <-q.done:
		conn.NetConn().Close()
	}
}

// Accept implements net.Listener.
func (q *connQueue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *connQueue) Close() error {
	q.once.Do(func() { close(q.done) })
	return nil
}

// Addr implements net.Listener.
func (q *connQueue) Addr() net.Addr { return q.addr }
