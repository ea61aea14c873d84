package proxy

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// closedPort returns a worker whose address refuses connections.
func closedPort(t testing.TB) *worker {
	// Bind the port without listening, so that no other test can take it.
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(fd)
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return &worker{addr: fmt.Sprintf("127.0.0.1:%d", name.(*syscall.SockaddrInet4).Port)}
}

// respondWithReset closes the connection with RST after the request has been read.
func respondWithReset(c net.Conn, _ *receivedRequest) bool {
	c.(*net.TCPConn).SetLinger(0)
	return false
}

func closeWithoutResponse(net.Conn, *receivedRequest) bool { return false }

// Each case checks whether a request is retried on another worker. The session pins the first
// attempt to w1.
func TestOnlySafeRequestsAreRetried(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\n\r\n"
	as := func(method, framing, body string) string {
		return method + " / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\n" + framing + "\r\n" + body
	}
	for _, c := range []struct {
		name    string
		first   func(net.Conn, *receivedRequest) bool // w1's handler; nil if it refuses connections
		refused bool
		request string
		change  func(*Config)
		config  func(*fsm.NodeConfig)
		status  int
		retried bool
	}{
		{name: "refused, GET", refused: true, request: get, status: 200, retried: true},
		{name: "refused, POST with a body", refused: true, request: as("POST", "Content-Length: 3\r\n", "abc"), status: 200, retried: true},
		{name: "refused, Maxattempts 0", refused: true, request: get, config: func(n *fsm.NodeConfig) { n.MaxAttempts = 0 }, status: 200, retried: true},
		{name: "refused, Force", refused: true, request: get, config: func(n *fsm.NodeConfig) { n.StickyForce = true }, status: 503},
		{name: "EOF, GET", first: closeWithoutResponse, request: get, status: 200, retried: true},
		{name: "EOF, HEAD", first: closeWithoutResponse, request: as("HEAD", "", ""), status: 200, retried: true},
		{name: "EOF, DELETE", first: closeWithoutResponse, request: as("DELETE", "", ""), status: 200, retried: true},
		{name: "RST, GET", first: respondWithReset, request: get, status: 200, retried: true},
		{name: "EOF, GET, Maxattempts 0", first: closeWithoutResponse, request: get, config: func(n *fsm.NodeConfig) { n.MaxAttempts = 0 }, status: 502},
		{name: "EOF, GET, Maxattempts -1", first: closeWithoutResponse, request: get, config: func(n *fsm.NodeConfig) { n.MaxAttempts = -1 }, status: 502},
		{name: "EOF, retry.max 0", first: closeWithoutResponse, request: get, change: func(c *Config) { c.Upstream.Retry.Max = new(int) }, status: 502},
		{name: "EOF, a query", first: closeWithoutResponse, request: strings.Replace(get, " / ", " /?q ", 1), status: 200, retried: true},
		{name: "EOF, a query, not with_query", first: closeWithoutResponse, request: strings.Replace(get, " / ", " /?q ", 1), change: func(c *Config) { c.Upstream.Retry.WithQuery = false }, status: 502},
		{name: "EOF, POST", first: closeWithoutResponse, request: as("POST", "Content-Length: 0\r\n", ""), status: 502},
		{name: "EOF, PUT with a body", first: closeWithoutResponse, request: as("PUT", "Content-Length: 3\r\n", "abc"), status: 502},
		{name: "EOF, PUT in chunks", first: closeWithoutResponse, request: as("PUT", "Transfer-Encoding: chunked\r\n", "3\r\nabc\r\n0\r\n\r\n"), status: 502},
		{name: "EOF, PUT without a body", first: closeWithoutResponse, request: as("PUT", "Content-Length: 0\r\n", ""), status: 200, retried: true},
		{name: "a byte of an answer", first: respondWith("H"), request: get, status: 502},
		{name: "rubbish", first: respondWith("rubbish\r\n\r\n"), request: get, status: 502},
		{name: "5xx", first: respondWith("HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n"), request: get, status: 500},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startProxy(t, c.change)
			var w1 *worker
			if c.refused {
				w1 = closedPort(t)
			} else {
				w1 = startWorker(t, func(conn net.Conn, q *receivedRequest) bool { c.first(conn, q); return false })
			}
			w2 := startWorker(t, respondWithName("w2"))
			var change []func(*fsm.NodeConfig)
			if c.config != nil {
				change = append(change, c.config)
			}
			r.register("w1", w1, change...)
			r.register("w2", w2, change...)
			a := r.do(c.request)
			if a.StatusCode != c.status || (c.retried && !strings.HasPrefix(c.request, "HEAD") && a.text != "w2") {
				t.Errorf("%s %q", a.Status, a.text)
			}
			if got := len(w2.requests()); got != map[bool]int{true: 1}[c.retried] {
				t.Errorf("the other worker got %d requests", got)
			}
			attempts := 1
			if c.retried {
				attempts = 2 // the session's worker gets the request again before another one does
			}
			if !c.refused && len(w1.requests()) != attempts {
				t.Errorf("the first worker got %d requests", len(w1.requests()))
			}
			if strings.Contains(c.name, "POST with a body") && w2.requests()[0].body != "abc" {
				t.Errorf("body %q", w2.requests()[0].body)
			}
			if got := r.table.Load().Node("w1").Suspect(); got != c.refused {
				t.Errorf("w1 suspect: %v", got)
			}
			if r.table.Load().Node("w2").Suspect() {
				t.Error("w2 is suspect")
			}
			for _, n := range r.table.Load().Nodes() {
				testenv.Eventually(t, n.Route+" has nothing in flight", func() bool { return n.InFlight() == 0 })
			}
		})
	}
}

// Refused connections do not count as retries, so the one live worker is found however many are
// down.
func TestManyRefused(t *testing.T) {
	r := startProxy(t, nil)
	for i := range 8 {
		r.register(fmt.Sprintf("dead%d", i), closedPort(t))
	}
	w := startWorker(t, respondWithName("alive"))
	r.register("alive", w)
	for range 3 {
		r.get("/", "Cookie: JSESSIONID=x.dead3").want(t, 200, "alive")
	}
	// After the only live worker dies, every attempt fails.
	w.kill()
	r.get("/").want(t, 503, "503 Service Unavailable\n\nNo worker is available to handle this request.\nRequest ")
}

// If every worker is marked suspect, requests are sent to them anyway, and a worker that responds
// is no longer suspect.
func TestAllSuspect(t *testing.T) {
	r := startProxy(t, nil)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.table.Load().SetSuspect(r.table.Load().Node("w1"), true)
	r.get("/").want(t, 200, "w1")
	if ok, err := r.Reachable("w1"); !ok {
		t.Errorf("still suspect: %v", err)
	}
}

// No client notices when a worker dies under a load of idempotent requests.
func TestWorkerDiesUnderLoad(t *testing.T) {
	r := startProxy(t, nil)
	workers := make([]*worker, 3)
	for i := range workers {
		name := fmt.Sprintf("w%d", i+1)
		workers[i] = startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
			time.Sleep(time.Millisecond)
			_, err := io.WriteString(c, okHead+"ok")
			return err == nil
		})
		r.register(name, workers[i])
	}
	const clients, each = 8, 100
	results := make(chan string, clients)
	for range clients {
		go func() {
			c, err := net.Dial("tcp", r.addr)
			if err != nil {
				results <- err.Error()
				return
			}
			defer c.Close()
			c.SetDeadline(time.Now().Add(patience))
			client := &rawClient{c, t, nil}
			results <- client.getRepeatedly(each)
		}()
	}
	testenv.Eventually(t, "traffic", func() bool { return r.Stats().Requests > clients*each/4 })
	workers[0].kill()
	bad := 0
	for range clients {
		if problem := <-results; problem != "" {
			bad++
			t.Error(problem)
		}
	}
	if n := r.table.Load(); n.Node("w2").Suspect() || n.Node("w3").Suspect() {
		t.Error("a healthy worker was marked")
	}
	t.Logf("%d requests, %d failed", clients*each, bad)
}

// A session moves after a lost connection only if its worker does not pass a health check.
func TestLostConnectionKeepsSession(t *testing.T) {
	for name, c := range map[string]struct {
		losses   int64
		dies     bool
		status   int
		body     string
		received int64
	}{
		"one connection is lost":            {1, false, 200, "w1", 2},
		"the request ends every connection": {9, false, 502, "", 2},
		"dead behind a port forwarder":      {9, true, 200, "w2", 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "" })
			var received atomic.Int64
			r.register("w1", startWorker(t, func(conn net.Conn, q *receivedRequest) bool {
				if (q.target() == "/cart" && received.Add(1) <= c.losses) || (c.dies && received.Load() > 1) {
					return false
				}
				return respondWithName("w1")(conn, q)
			}))
			r.register("w2", startWorker(t, respondWithName("w2")))
			if err := r.workers.targetOf("w1").health.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
			r.get("/cart", "Cookie: JSESSIONID=x.w1").want(t, c.status, c.body)
			if n := received.Load(); n != c.received {
				t.Errorf("w1 received the request %d times, want %d", n, c.received)
			}
		})
	}
}

// A port forwarder accepts the connection of the health check, even if the worker's host is lost.
func TestUnansweredCheckDoesNotKeepSession(t *testing.T) {
	for name, probeTimeout := range map[string]time.Duration{
		"the request stops waiting": 5 * workerCheckTimeout,
		"the probe times out first": workerCheckTimeout / 2,
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, func(c *Config) { c.Upstream.Health.Probe = "" })
			var lost atomic.Int64
			r.register("w1", startWorker(t, func(conn net.Conn, q *receivedRequest) bool {
				if q.target() == "/cart" {
					lost.Add(1)
					return false
				}
				if lost.Load() > 0 {
					<-t.Context().Done()
					return false
				}
				return respondWithName("w1")(conn, q)
			}), func(n *fsm.NodeConfig) { n.Ping = probeTimeout.Milliseconds() })
			r.register("w2", startWorker(t, respondWithName("w2")))
			if err := r.workers.targetOf("w1").health.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
			r.get("/cart", "Cookie: JSESSIONID=x.w1").want(t, 200, "w2")
		})
	}
}

// A request that crashes its worker reaches only as many further workers as Maxattempts allows.
func TestFailoverAfterRepeatCountsAsRetry(t *testing.T) {
	r := startProxy(t, nil)
	var received atomic.Int64
	for _, name := range []string{"w1", "w2", "w3"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		r.register(name, startWorkerOn(t, l, func(net.Conn, *receivedRequest) bool {
			received.Add(1)
			l.Close()
			return false
		}))
	}
	r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 502, "")
	if n := received.Load(); n != 2 {
		t.Errorf("the request has crashed %d workers, want 2", n)
	}
}
