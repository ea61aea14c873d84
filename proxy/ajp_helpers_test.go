package proxy

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// An ajpWorker is a scriptable AJP worker.
type ajpWorker struct {
	*worker
	strict bool // fail the test on a malformed request

	mu      sync.Mutex
	handler func(c *ajpConn, q *ajptest.Request) bool // returns false to close the connection
	ping    func(c *ajpConn) bool                     // handles CPING; if nil, the worker replies with CPONG
	asked   []*ajptest.Request
	pings   int
}

// An ajpConn is a connection to an ajpWorker.
type ajpConn struct {
	net.Conn
	r   *bufio.Reader
	nth int // the number of the current request on this connection, from 1
}

// writePackets writes packets and reports whether it succeeded.
func (c *ajpConn) writePackets(packets ...string) bool {
	for _, p := range packets {
		if _, err := io.WriteString(c, p); err != nil {
			return false
		}
	}
	return true
}

// requestBodyChunk sends GET_BODY_CHUNK and returns the data received. ok is false on an error.
func (c *ajpConn) requestBodyChunk(n int) (data string, ok bool) {
	if !c.writePackets(ajptest.Ask(n)) {
		return "", false
	}
	b, err := ajptest.ReadBody(c.r)
	return string(b), err == nil
}

// readBody reads the request body as Tomcat does for an application that reads to the end.
func (c *ajpConn) readBody(q *ajptest.Request) (all string, ok bool) {
	if n := q.Header("Content-Length"); n != "" && n != "0" {
		b, err := ajptest.ReadBody(c.r)
		if err != nil || len(b) == 0 {
			return "", false
		}
		all = string(b)
	}
	for {
		b, ok := c.requestBodyChunk(8186)
		if !ok || b == "" {
			return all, ok
		}
		all += b
	}
}

func ajpRespondWith(packets ...string) func(*ajpConn, *ajptest.Request) bool {
	return func(c *ajpConn, _ *ajptest.Request) bool { return c.writePackets(packets...) }
}

func startAJP(t testing.TB, answer func(*ajpConn, *ajptest.Request) bool) *ajpWorker {
	t.Helper()
	l := testenv.Listen(t)
	w := &ajpWorker{worker: &worker{}, handler: answer}
	w.serving = func(c net.Conn) { w.serve(&ajpConn{Conn: c, r: bufio.NewReader(c)}) }
	w.start(t, l)
	return w
}

func (w *ajpWorker) serve(c *ajpConn) {
	for {
		q, err := ajptest.ReadRequest(c.r)
		if err == ajptest.ErrPing {
			w.mu.Lock()
			w.pings++
			ping := w.ping
			w.mu.Unlock()
			if (ping != nil && !ping(c)) || (ping == nil && !c.writePackets(ajptest.Pong)) {
				return
			}
			continue
		}
		if err != nil {
			var network *net.OpError
			if w.strict && err != io.EOF && !errors.As(err, &network) {
				w.t.Errorf("the worker got: %v", err)
			}
			return
		}
		c.nth++
		w.mu.Lock()
		w.asked = append(w.asked, q)
		answer := w.handler
		w.mu.Unlock()
		if !answer(c, q) {
			return
		}
	}
}

// setHandler replaces the request handler.
func (w *ajpWorker) setHandler(answer func(*ajpConn, *ajptest.Request) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handler = answer
}

// setPingHandler replaces the CPING handler.
func (w *ajpWorker) setPingHandler(ping func(*ajpConn) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ping = ping
}

// pingCount returns the number of CPINGs received.
func (w *ajpWorker) pingCount() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pings
}

func (w *ajpWorker) requests() []*ajptest.Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]*ajptest.Request(nil), w.asked...)
}

func isAJP(n *fsm.NodeConfig) { n.Type = "ajp" }

func atoi(t testing.TB, s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Errorf("%q is no number", s)
	}
	return n
}
