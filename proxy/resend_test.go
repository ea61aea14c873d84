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
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/pool"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A closingListener closes its first connections after the TLS handshake, before the proxy can
// write to them. This simulates a worker whose listener closes with connections still queued. The
// worker uses TLS, even for AJP, because only the handshake lets the test control the timing.
type closingListener struct {
	net.Listener // the TCP listener
	conf         *tls.Config

	mu    sync.Mutex
	conns []net.Conn
	ends  int           // how many more connections to close
	held  chan struct{} // if not nil, each connection waits on this channel before it is closed
}

func (l *closingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = append(l.conns, c)
	return tls.Server(c, l.conf), nil
}

// onHandshake runs during each handshake, once the proxy has received all of the worker's handshake
// messages.
func (l *closingListener) onHandshake([]*x509.Certificate) error {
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

func (l *closingListener) remainingCloses() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends
}

func runClosing(t *testing.T, protocol string, ends int, held chan struct{}) (*rig, *worker, *closingListener) {
	t.Helper()
	// Use a CA-signed certificate, because Go calls the CertPool constraint callback (onHandshake)
	// only for issuers.
	issuer := testcert.New("issuer")
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &closingListener{Listener: tcp, conf: &tls.Config{Certificates: []tls.Certificate{issuer.Issue("127.0.0.1").TLS}, SessionTicketsDisabled: true}, ends: ends, held: held}
	roots := x509.NewCertPool()
	roots.AddCertWithConstraint(issuer.TLS.Leaf, l.onHandshake)
	r := startProxy(t, func(c *Config) { c.Upstream.TLS.RootCAs = roots })
	w := &worker{handler: func(c net.Conn, q *receivedRequest) bool { return respondWith(okHead+"ok")(c, q) }}
	if protocol == "ajp" {
		a := &ajpWorker{worker: w, handler: func(c *ajpConn, q *ajptest.Request) bool {
			_, ok := c.readBody(q)
			return ok && c.writePackets(ajptest.Head(200), ajptest.Body("ok"), ajptest.End)
		}}
		w.serving = func(c net.Conn) { a.serve(&ajpConn{Conn: c, r: bufio.NewReader(c)}) }
	}
	w.start(t, l)
	r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = "https" })
	node := r.workers.targetOf("w1")
	u := r.workers.newUpstream(node.node.Record().Config, node, &http1Protocol, "full")
	u.protocol = protocols[protocol]
	u.seen.Store(node.node.Record())
	node.current.Store(u)
	return r, w, l
}

// bodies holds one request for each kind of body: some fit into one write, and others are streamed.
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

// Nothing is sent on a connection that closes immediately, so any request can be resent to the same
// worker.
func TestNewConnectionIsClosed(t *testing.T) {
	eachBody(t, func(t *testing.T, protocol, request string) {
		r, w, _ := runClosing(t, protocol, maxClosedNewConns-1, nil)
		r.do(request).want(t, 200, "ok")
		if n := w.connections(); n != maxClosedNewConns {
			t.Errorf("%d connections, want %d", n, maxClosedNewConns)
		}
	})
}

// The proxy soon gives up on a worker that closes every connection.
func TestAllConnectionsAreClosed(t *testing.T) {
	eachBody(t, func(t *testing.T, protocol, request string) {
		r, w, _ := runClosing(t, protocol, 1000, nil)
		c := dial(t, r.addr)
		go io.WriteString(c.Conn, request) // the response can arrive before the request has been read
		c.read("POST").want(t, 503, msgNoWorker)
		if n := w.connections(); n != maxClosedNewConns {
			t.Errorf("%d connections, want %d", n, maxClosedNewConns)
		}
	})
}

// A worker restarts while dials are still pending for requests that no longer need them. The next
// request finds all those connections closed, and must still succeed.
func TestConnectionsFromBeforeARestart(t *testing.T) {
	const before = 2 * maxClosedNewConns
	eachBody(t, func(t *testing.T, protocol, request string) {
		held := make(chan struct{})
		defer close(held)
		r, w, l := runClosing(t, protocol, before, held)
		sameName := pool.Criteria{ServerName: "localhost"} // use the request's Host as the TLS server name, so that it can use these connections
		pool := r.workers.upstream(r.workers.targetOf("w1")).pool
		over := make(chan struct{})
		var all sync.WaitGroup
		for range before {
			all.Go(func() {
				if c, err := pool.Open(sameName, over, nil); err == nil {
					t.Errorf("got a connection: %v", c)
				}
			})
		}
		testenv.Eventually(t, "all are dialled", func() bool { return l.remainingCloses() == 0 })
		close(over)
		all.Wait()
		answer := make(chan *clientResponse)
		go func() { answer <- r.do(request) }()
		for range before {
			testenv.Eventually(t, "the request waits", func() bool { return pool.Stats().Waiting == 1 })
			dials := pool.Stats().Dials
			held <- struct{}{}
			testenv.Eventually(t, "the dial ends", func() bool { return pool.Stats().Dials < dials || pool.Stats().Waiting == 0 })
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
