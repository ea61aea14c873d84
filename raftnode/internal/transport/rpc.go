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
)

const (
	// A connection without a frame for pingAfter gets a ping, and is closed pingTimeout later if
	// there is no answer: a frozen replica accepts connections but never answers.
	pingAfter   = time.Second
	pingTimeout = 2 * time.Second

	maxAPIBody = 16 << 20 // bytes of one request or answer between replicas
)

type callerKey struct{}

// CallerOf returns the replica that sent the request with this context. TLS has proved its id.
// The rest is what its hello said when the connection began.
func CallerOf(ctx context.Context) Hello {
	h, _ := ctx.Value(callerKey{}).(Hello)
	return h
}

// AnswerError is an answer of another replica with a status other than 2xx.
type AnswerError struct {
	Status int
	Body   []byte // what its handler wrote
}

func (e *AnswerError) Error() string {
	return fmt.Sprintf("returned %d: %s", e.Status, strings.TrimSpace(string(e.Body)))
}

// Call sends one request to the replica id and returns the body of its answer. After an error that is
// ErrUnreachable nothing was sent. An *AnswerError is a refusal by the handler there. After any other
// error the request may have been served.
func (l *Port) Call(ctx context.Context, id, method, path string, body []byte) ([]byte, error) {
	if l.ctx.Err() != nil {
		return nil, &DialError{id, net.ErrClosed}
	}
	// The scheme only selects the transport's dialer. The id takes the place of a host.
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
			id, _, err := net.SplitHostPort(addr) // "<id>:443"
			if err != nil {
				return nil, err
			}
			// It must be the *tls.Conn itself, or the transport does not see which protocol was chosen.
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
		Handler: http.HandlerFunc(l.serve),
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, callerKey{}, conn.(*tls.Conn).NetConn().(*connection).hello)
		},
		// StateNew comes from Serve, which Run waits for, so the count is above zero then.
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

// serve makes Run wait for the handler, which may outlive its connection.
func (l *Port) serve(w http.ResponseWriter, r *http.Request) {
	if !l.peers.ifOpen(func() { l.running.Add(1) }) {
		http.Error(w, "stopping", http.StatusServiceUnavailable)
		return
	}
	defer l.running.Done()
	r.Body = http.MaxBytesReader(w, r.Body, maxAPIBody)
	l.config.Handler.ServeHTTP(w, r)
}

// serverLog logs net/http's lines at DEBUG.
type serverLog struct{ port *Port }

func (s serverLog) Write(line []byte) (int, error) {
	s.port.log.Debug("replica to replica API", "line", strings.TrimSpace(string(line)))
	return len(line), nil
}

// apiListener hands connections to http.Server after the greeting.
type apiListener struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newAPIListener(addr net.Addr) *apiListener {
	return &apiListener{addr: addr, conns: make(chan net.Conn), done: make(chan struct{})}
}

func (a *apiListener) hand(conn *tls.Conn) {
	select {
	case a.conns <- conn:
	case <-a.done:
		conn.NetConn().Close()
	}
}

// Accept implements net.Listener.
func (a *apiListener) Accept() (net.Conn, error) {
	select {
	case conn := <-a.conns:
		return conn, nil
	case <-a.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (a *apiListener) Close() error {
	a.once.Do(func() { close(a.done) })
	return nil
}

// Addr implements net.Listener.
func (a *apiListener) Addr() net.Addr { return a.addr }
