// Package ajpserver serves an http.Handler over AJP13, so that a simulated worker can use either
// protocol. It supports what jepsen-lite's clients send: request bodies must have a known length.
package ajpserver

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

const (
	maxChunk       = 8184 // the most body data in a packet of the default size
	queryAttribute = 5    // the code of the request attribute that holds the query string
)

// Server is an AJP13 server. Its methods behave like those of http.Server.
type Server struct {
	handler   http.Handler
	connState func(net.Conn, http.ConnState)
	closed    context.Context // done after Close; the context of every request
	close     context.CancelFunc

	mu       sync.Mutex
	stopping bool
	listener net.Listener
	busy     map[net.Conn]bool // the open connections, and whether each has a request in progress
}

// New returns a Server that reports each new and closed connection to connState.
func New(handler http.Handler, connState func(net.Conn, http.ConnState)) *Server {
	s := &Server{handler: handler, connState: connState, busy: map[net.Conn]bool{}}
	s.closed, s.close = context.WithCancel(context.Background())
	return s
}

// Serve accepts connections until the server is closed or shut down.
func (s *Server) Serve(l net.Listener) error {
	defer l.Close()
	s.mu.Lock()
	s.listener = l
	stopping := s.stopping
	s.mu.Unlock()
	for !stopping {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go s.serveConn(conn)
	}
	return http.ErrServerClosed
}

// Shutdown closes the listener and the idle connections, and waits for the requests in progress.
func (s *Server) Shutdown(ctx context.Context) error {
	for s.closeConns(false) > 0 {
		if err := syncutil.Sleep(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the listener and all connections, and cancels the requests in progress.
func (s *Server) Close() error {
	s.closeConns(true)
	s.close()
	return nil
}

// closeConns closes the listener and the idle connections, or all connections. It returns the
// number of those that it left open.
func (s *Server) closeConns(all bool) (left int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopping = true
	if s.listener != nil {
		s.listener.Close()
	}
	for conn, busy := range s.busy {
		if busy && !all {
			left++
		} else {
			conn.Close()
		}
	}
	return left
}

// setBusy records the state of a connection, and reports whether the server may still use it.
func (s *Server) setBusy(conn net.Conn, busy bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy[conn] = busy
	return !s.stopping
}

func (s *Server) serveConn(conn net.Conn) {
	s.connState(conn, http.StateNew)
	defer func() {
		conn.Close()
		s.mu.Lock()
		delete(s.busy, conn)
		s.mu.Unlock()
		s.connState(conn, http.StateClosed)
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			panic(p)
		}
	}()
	stream := bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriterSize(conn, 2*maxChunk))
	for stream.Flush() == nil && s.setBusy(conn, false) {
		forwarded, err := ajptest.ReadRequest(stream.Reader)
		if errors.Is(err, ajptest.ErrPing) {
			stream.WriteString(ajptest.Pong)
			continue
		}
		if err != nil || !s.setBusy(conn, true) {
			return
		}
		r, err := s.readRequest(forwarded, stream)
		if err != nil {
			return
		}
		w := &response{out: stream.Writer, header: http.Header{}}
		s.handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		stream.WriteString(ajptest.End)
	}
}

// readRequest reads the body of a forwarded request, and returns the equivalent HTTP request.
func (s *Server) readRequest(q *ajptest.Request, stream *bufio.ReadWriter) (*http.Request, error) {
	length, _ := strconv.Atoi(q.Header("Content-Length"))
	var body []byte
	for len(body) < length {
		if body != nil { // the proxy sends the first packet unasked
			stream.WriteString(ajptest.Ask(maxChunk))
			stream.Flush()
		}
		data, err := ajptest.ReadBody(stream.Reader)
		if err != nil {
			return nil, err
		}
		body = append(body, data...)
	}
	r, err := http.NewRequestWithContext(s.closed, q.Method, q.URI, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Host, r.URL.RawQuery = q.Header("Host"), q.Attributes[queryAttribute]
	r.RequestURI = r.URL.RequestURI()
	for _, line := range q.Headers {
		r.Header.Add(line.Name, line.Value)
	}
	return r, nil
}

// response is an http.ResponseWriter that encodes AJP13 packets. Like that of net/http, it buffers
// a short response until the handler returns or flushes.
type response struct {
	out     *bufio.Writer
	header  http.Header
	started bool
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if w.started {
		return
	}
	w.started = true
	var lines []string
	for name, values := range w.header {
		for _, v := range values {
			lines = append(lines, name, v)
		}
	}
	w.out.WriteString(ajptest.Head(status, lines...))
}

func (w *response) Write(b []byte) (n int, err error) {
	w.WriteHeader(http.StatusOK)
	for chunk := range slices.Chunk(b, maxChunk) {
		if _, err := w.out.WriteString(ajptest.Body(string(chunk))); err != nil {
			return n, err
		}
		n += len(chunk)
	}
	return n, nil
}

func (w *response) Flush() {
	w.WriteHeader(http.StatusOK)
	w.out.WriteString(ajptest.Body(""))
	w.out.Flush()
}
