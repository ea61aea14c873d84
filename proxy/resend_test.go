package proxy

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testcert"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/pool"
)

// closing is a worker whose first connections end as soon as they are made: TCP is
// connected and TLS agreed on, but its side is closed before the proxy can write. Plain
// connections meet the same when the worker's listener closes, at a moment that a test
// cannot choose: so this worker speaks TLS, AJP too.
type closing struct {
	net.Listener // of TCP
	conf         *tls.Config

	mu    sync.Mutex
	conns []net.Conn
	ends  int           // how many more end
	held  chan struct{} // if not nil, each of these waits here before it ends
}

func (l *closing) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, c)
	return tls.Server(c, l.conf), nil
}

// shake is called within each handshake, when all that the worker says in it is here.
func (l *closing) shake([]*x509.Certificate) error {
	l.mu.Lock()
	if l.ends == 0 {
		l.mu.Unlock()
		return nil
	}
	l.ends--
	held := l.held
	l.mu.Unlock()
	if held != nil {
		<-held
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.Close()
	}
	return nil
}

func (l *closing) left() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends
}

func runClosing(t *testing.T, protocol string, ends int, held chan struct{}) (*rig, *worker, *closing) {
	t.Helper()
	issuer := testcert.New("issuer") // a constraint is asked of issuers only
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &closing{Listener: tcp, conf: &tls.Config{Certificates: []tls.Certificate{issuer.Issue("127.0.0.1").TLS}, SessionTicketsDisabled: true}, ends: ends, held: held}
	roots := x509.NewCertPool()
	roots.AddCertWithConstraint(issuer.TLS.Leaf, l.shake)
	r := run(t, func(c *Config) { c.Upstream.TLS.RootCAs = roots })
	w := &worker{answer: func(c net.Conn, q *received) bool { return say(okHead+"ok")(c, q) }}
	if protocol == "ajp" {
		a := &ajpWorker{worker: w, answer: func(c *ajpConn, q *ajptest.Request) bool {
			_, ok := c.body(q)
			return ok && c.say(ajptest.Head(200), ajptest.Body("ok"), ajptest.End)
		}}
		w.serving = func(c net.Conn) { a.serve(&ajpConn{Conn: c, r: bufio.NewReader(c)}) }
	}
	w.start(t, l)
	r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = "https" })
	node := r.targetOf("w1")
	u := r.newUpstream(node.node.Record().Config, node)
	u.ajp = protocol == "ajp"
	u.seen.Store(node.node.Record())
	node.current.Store(u)
	return r, w, l
}

// bodies are requests that are sent whole at once, and such that are not.
var bodies = map[string]string{
	"no body":    "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
	"short body": "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nabc",
	"long body":  "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000\r\n\r\n" + strings.Repeat("x", 100_000),
	"chunks":     "POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n186a0\r\n" + strings.Repeat("x", 100_000) + "\r\n0\r\n\r\n",
}

func eachBody(t *testing.T, f func(t *testing.T, protocol, request string)) {
	for _, protocol := range []string{"https", "ajp"} {
		for name, request := range bodies {
			t.Run(protocol+", "+name, func(t *testing.T) { f(t, protocol, request) })
		}
	}
}

// Nothing was sent on a connection that was closed at once, so any request goes by another
// one, though there is no other worker.
func TestNewConnectionIsClosed(t *testing.T) {
	eachBody(t, func(t *testing.T, protocol, request string) {
		r, w, _ := runClosing(t, protocol, maxClosedNewConns-1, nil)
		r.do(request).want(t, 200, "ok")
		if n := w.connections(); n != maxClosedNewConns {
			t.Errorf("%d connections, want %d", n, maxClosedNewConns)
		}
	})
}

// A worker that closes every connection is given up soon.
func TestAllConnectionsAreClosed(t *testing.T) {
	eachBody(t, func(t *testing.T, protocol, request string) {
		r, w, _ := runClosing(t, protocol, 1000, nil)
		c := dial(t, r.addr)
		go io.WriteString(c.Conn, request) // the answer may come before all is read
		c.read("POST").want(t, 503, msgNoWorker)
		if n := w.connections(); n != maxClosedNewConns {
			t.Errorf("%d connections, want %d", n, maxClosedNewConns)
		}
	})
}

// A worker was restarted while connections to it were being made for requests that have
// got their answer another way. The next request finds all of them closed.
func TestConnectionsFromBeforeARestart(t *testing.T) {
	const before = 2 * maxClosedNewConns
	eachBody(t, func(t *testing.T, protocol, request string) {
		held := make(chan struct{})
		defer close(held)
		r, w, l := runClosing(t, protocol, before, held)
		sameName := pool.Criteria{ServerName: "localhost"} // as in the request
		pool := r.upstream(r.targetOf("w1")).pool
		over := make(chan struct{})
		var all sync.WaitGroup
		for range before {
			all.Go(func() {
				if c, err := pool.OpenMatching(sameName, over, nil); err == nil {
					t.Errorf("got a connection: %v", c)
				}
			})
		}
		eventually(t, "all are dialled", func() bool { return l.left() == 0 })
		close(over)
		all.Wait()
		answer := make(chan *reply)
		go func() { answer <- r.do(request) }()
		for range before {
			eventually(t, "the request waits", func() bool { return pool.Stats().Waiting == 1 })
			dials := pool.Stats().Dials
			held <- struct{}{}
			eventually(t, "the dial ends", func() bool { return pool.Stats().Dials < dials || pool.Stats().Waiting == 0 })
		}
		select {
		case a := <-answer:
			a.want(t, 200, "ok")
		case <-time.After(patience):
			t.Fatal("no answer")
		}
		if n := w.connections(); n != before+1 {
			t.Errorf("%d connections, want %d", n, before+1)
		}
	})
}
