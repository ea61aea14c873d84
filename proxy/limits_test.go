package proxy

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestRequestLimitsAreEnforced(t *testing.T) {
	head := func(lines int) string {
		var b strings.Builder
		for i := range lines {
			fmt.Fprintf(&b, "X-%d: 1\r\n", i)
		}
		return b.String()
	}
	for _, c := range []struct {
		name    string
		request string
		status  int
		text    string
		closes  bool
		reaches bool
	}{
		{"fits", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", 200, "ok", false, true},
		{"line", "GET /" + strings.Repeat("a", 8<<10) + " HTTP/1.1\r\nHost: localhost\r\n\r\n", 414, "414 Request URI Too Long\n\n", true, false},
		{"header bytes", "GET / HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 33<<10) + "\r\n\r\n", 431, "", true, false},
		{"far more header bytes", "GET / HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 60<<10) + "\r\n\r\n", 431, "", true, false},
		// Host, X-Forwarded-For, -Host, -Proto, -Port, -Server and X-Request-Id also count towards
		// the limit.
		{"headers fit", "GET / HTTP/1.1\r\nHost: localhost\r\n" + head(93) + "\r\n", 200, "ok", false, true},
		{"headers", "GET / HTTP/1.1\r\nHost: localhost\r\n" + head(94) + "\r\n", 431, "The request has too many headers.", true, false},
		{"headers of a POST fit", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n" + head(92) + "\r\n", 200, "ok", false, true},
		{"headers of a POST", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n" + head(93) + "\r\n", 431, "The request has too many headers.", true, false},
		{"headers with trailers", "POST / HTTP/1.1\r\nHost: localhost\r\nTrailer: X\r\nTransfer-Encoding: chunked\r\n" + head(93) + "\r\n0\r\nX: 1\r\n\r\n", 431, "The request has too many headers.", true, false},
		{"body fits", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n0123456789", 200, "ok", false, true},
		{"body", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 11\r\n\r\n01234567890", 413, "413 Request Entity Too Large\n\n", true, false},
		{"body in chunks", "POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nb\r\n01234567890\r\n0\r\n\r\n", 413, "", true, false},
		{"CONNECT", "CONNECT localhost:80 HTTP/1.1\r\nHost: localhost:80\r\n\r\n", 405, "405 Method Not Allowed\n\n", true, false},
		{"TRACE", "TRACE / HTTP/1.1\r\nHost: localhost\r\n\r\n", 405, "", false, false},
		{"MCMP", "CONFIG / HTTP/1.1\r\nHost: localhost\r\n\r\n", 405, "", false, false},
		{"MCMP in small letters", "enable-app /* HTTP/1.1\r\nHost: localhost\r\n\r\n", 405, "", false, false},
		{"OPTIONS *", "OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n", 200, "", false, false},
		{"GET *", "GET * HTTP/1.1\r\nHost: localhost\r\n\r\n", 400, "", true, false},
		{"two slashes", "GET //evil.example/ HTTP/1.1\r\nHost: localhost\r\n\r\n", 200, "ok", false, true},
		{"dots", "GET /a/../b HTTP/1.1\r\nHost: localhost\r\n\r\n", 400, "400 Bad Request\n\nThe request is malformed.\nRequest ", true, false},
		{"Expect", "GET / HTTP/1.1\r\nHost: localhost\r\nExpect: miracles\r\n\r\n", 417, "", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startProxy(t, func(c *Config) {
				c.Limits = Limits{HeaderBytes: 32 << 10, Headers: 100, RequestLineBytes: 8 << 10, BodyBytes: 10}
				c.DisallowedMethods = []string{"TRACE"}
			})
			w := startWorker(t, respondWith(okHead+"ok"))
			r.register("w1", w)
			a := r.do(c.request)
			a.want(t, c.status, c.text)
			if a.Close != c.closes {
				t.Errorf("closes: %v", a.Close)
			}
			list := w.requests()
			if got := len(list) == 1; got != c.reaches {
				t.Errorf("reached the worker: %v", got)
			}
			if len(list) > 0 && strings.Count(list[0].head, "\n") > 100 {
				t.Errorf("the worker got %d lines", strings.Count(list[0].head, "\n"))
			}
			if c.status == 405 && a.Header.Get("Allow") != "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS" {
				t.Errorf("Allow: %q", a.Header.Get("Allow"))
			}
			if r.table.Load().Node("w1").Suspect() {
				t.Error("the worker is suspect")
			}
		})
	}
}

func TestConnectionLimit(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.Connections = 2 })
	w := startWorker(t, respondWith(okHead+"ok"))
	r.register("w1", w)
	get := "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
	first, second := dial(t, r.addr), dial(t, r.addr)
	for _, c := range []*rawClient{first, second} {
		c.send(get)
		c.read("GET").want(t, 200, "ok")
		c.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n") // an idle connection would make room
	}
	testenv.Eventually(t, "both uploads", func() bool { return r.Stats().InFlight == 2 && r.Stats().Requests == 2 && len(r.longestIdle(2)) == 0 })
	over := dial(t, r.addr)
	over.send(get)
	a := over.read("GET")
	a.want(t, 503, "503 Service Unavailable\n\nToo many connections.\n")
	if !a.Close {
		t.Error("the connection stays")
	}
	over.Close()
	first.Close()
	testenv.Eventually(t, "there is room again", func() bool { return r.Stats().ClientConnections < 2 })
	c := dial(t, r.addr)
	c.send(get)
	c.read("GET").want(t, 200, "ok")
}

func TestRequestsPerConnection(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.RequestsPerConnection = 3 })
	w := startWorker(t, respondWith(okHead+"ok"))
	r.register("w1", w)
	c := dial(t, r.addr)
	for i := range 3 {
		a := c.get()
		a.want(t, 200, "ok")
		if a.Close != (i == 2) {
			t.Errorf("request %d closes: %v", i+1, a.Close)
		}
	}
}

func TestClientTimeoutsAreEnforced(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		c.Timeouts = Timeouts{Header: 250 * time.Millisecond, Body: 250 * time.Millisecond, Idle: 250 * time.Millisecond, Write: patience}
	})
	w := startWorker(t, respondWith(okHead+"ok"))
	r.register("w1", w)
	for request, want := range map[string]string{
		"":                        "",
		"\r\n":                    "",
		"GET / HTTP/1.1\r\nHost:": "408 Request Timeout\n\nTimed out waiting for the request headers.\nRequest ",
	} {
		c := dial(t, r.addr)
		c.send(request)
		if b, err := io.ReadAll(c.r); err != nil || !strings.Contains(string(b), want) || (want == "" && len(b) > 0) {
			t.Errorf("%q: %q %v", request, b, err)
		}
	}
	c := dial(t, r.addr)
	c.get().want(t, 200, "ok")
	if b, err := io.ReadAll(c.r); err != nil || len(b) > 0 {
		t.Errorf("idle: %q %v", b, err)
	}
	r.do("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\nab").want(t, 408, "408 Request Timeout\n\nTimed out waiting for the request body.\nRequest ")
	if r.table.Load().Node("w1").Suspect() {
		t.Error("a slow client made the worker suspect")
	}
}

// A parked connection serves further requests, and closes on the idle timeout or on shutdown.
func TestParkedConnectionIsServed(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const idle = 300 * time.Millisecond
	r := startProxy(t, nil)
	var shortenIdle atomic.Bool // the timeout must not apply before the request has arrived
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if shortenIdle.Swap(false) {
			r.Tune(Tuning{Timeouts: Timeouts{Header: patience, Body: patience, Write: patience, Idle: idle}})
		}
		return respondWithName("w1")(c, q)
	}))
	c := dial(t, r.addr)
	resting := func() bool { return r.parkedJobs() == 1 }
	for range 3 {
		c.get().want(t, 200, "w1")
		testenv.Eventually(t, "the connection is parked", resting)
	}
	shortenIdle.Store(true)
	began := time.Now()
	c.get().want(t, 200, "w1")
	if b, err := io.ReadAll(c.r); err != nil || len(b) > 0 {
		t.Errorf("idle: %q %v", b, err)
	}
	if took := time.Since(began); took < idle-50*time.Millisecond || took >= patience {
		t.Errorf("closed after %s, want %s", took, idle)
	}
	r.Tune(Tuning{Timeouts: Timeouts{Header: patience, Body: patience, Write: patience}})
	c = dial(t, r.addr)
	c.get().want(t, 200, "w1")
	testenv.Eventually(t, "the connection is parked", resting)
	if err := r.Drain(t.Context()); err != nil {
		t.Error(err)
	}
	if b, err := io.ReadAll(c.r); err != nil || len(b) > 0 {
		t.Errorf("drained: %q %v", b, err)
	}
}

// If a worker's pool is full, a request waits and is then refused. The worker is not marked
// unhealthy.
func TestPoolFull(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) {
		c.Upstream.MaxConnections = 1
		c.Upstream.ConnectTimeout = 2 * time.Second // the TCP handshake must succeed on a busy host
	})
	release := make(chan bool)
	arrived := make(chan bool, 1)
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		arrived <- true
		<-release
		return respondWith(okHead+"ok")(c, q)
	})
	r.register("w1", w)
	first := dial(t, r.addr)
	first.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	waitForSignal(t, arrived, "the first request is there")
	r.get("/").want(t, 503, msgNoWorker)
	if n := r.InFlight("w1", "/"); n != 1 {
		t.Errorf("%d in flight", n)
	}
	if list := r.InFlightAll(); len(list) != 1 || list[0] != (InFlight{Route: "w1", Path: "/", Requests: 1}) {
		t.Errorf("in flight: %v", list)
	}
	close(release)
	first.read("GET").want(t, 200, "ok")
	if r.table.Load().Node("w1").Suspect() {
		t.Error("the worker is suspect")
	}
	r.get("/").want(t, 200, "ok")
}

func TestReadyPath(t *testing.T) {
	var reasons atomic.Pointer[[]string]
	reasons.Store(new([]string))
	var polls atomic.Int64
	r := startProxy(t, func(c *Config) {
		c.ReadyPath = "/.ready"
		c.ReadyPolled = func(source netip.Addr) {
			if source.IsLoopback() {
				polls.Add(1)
			}
		}
		c.NotReady = func() []string { return *reasons.Load() }
	})
	r.get("/.ready").want(t, 200, "ready\n")
	r.get("/.ready?x").want(t, 200, "ready\n")
	r.get("/.ready/x").want(t, 404, "404 Not Found\n\nNo application is deployed at this path.\nRequest ")
	reasons.Store(&[]string{"stopping", "cluster not formed"})
	r.get("/.ready").want(t, 503, "not ready: stopping, cluster not formed\n")
	if n := polls.Load(); n != 3 {
		t.Errorf("%d polls from loopback were reported, want 3", n)
	}
}

// A replica that has just started with an empty data directory cannot know that a path has no
// application, so it responds with 503 instead of 404.
func TestIncompleteTableYields503(t *testing.T) {
	var learning atomic.Bool
	r := startProxy(t, func(c *Config) { c.Learning = learning.Load })
	r.get("/none").want(t, 404, msgNoContext)
	learning.Store(true)
	r.get("/none").want(t, 503, msgTableNotLoaded)
}

func TestForgottenApplicationIsNotReplacedByTheRootApplication(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		c.Learning = func() bool { return true }
		c.ForgottenPaths = func() []fsm.Path { return []fsm.Path{"/", "/shop"} }
	})
	r.register("a", startWorker(t, serveVersion("/")))
	for _, path := range []string{"/shop", "/shop/cart", "/shop;jsessionid=1.a"} {
		r.get(path).want(t, 503, msgTableNotLoaded)
	}
	for _, path := range []string{"/", "/shopping", "/blog/shop"} {
		r.get(path).want(t, 200, "script")
	}
}

// A client that stalls in the middle of its body gets a response, and its connection is closed
// whatever the status.
func TestBodyNeverComes(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		c.Timeouts.Body = 100 * time.Millisecond
		c.Limits.BodyBytes = 50_000
	})
	w := startWorker(t, nil)
	w.early = true
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		switch q.target() {
		case "/half":
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
			return false
		case "/early":
			io.WriteString(c, okHead+"ok")
		}
		io.Copy(io.Discard, q.r)
		return false
	}
	r.register("w1", w)
	for _, c := range []struct {
		name, line string
		length     int
		status     int
	}{
		{"too slow", "POST /", 40_000, 408},
		{"too slow to be sent", "POST /early", 40, 408},
		{"early answer", "POST /early", 40_000, 200},
		{"broken answer", "POST /half", 40_000, 200},
		{"method", "CONFIG /", 40_000, 405},
		{"too large", "POST /", 50_001, 413},
		{"malformed", "POST /../x", 40_000, 400},
	} {
		t.Run(c.name, func(t *testing.T) {
			client := dial(t, r.addr)
			client.send(fmt.Sprintf("%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\nab", c.line, c.length))
			a := client.read("POST")
			if a.StatusCode != c.status || !a.Close {
				t.Errorf("%s, closes %v", a.Status, a.Close)
			}
			if b, err := io.ReadAll(client.r); isTimeout(err) || len(b) > 0 {
				t.Errorf("the connection stays: %q %v", b, err)
			}
		})
	}
}

// An unread body is never parsed as a request. If all of it has arrived, the connection stays open.
func TestUnreadBodyIsDiscarded(t *testing.T) {
	const next = "GET /.ready HTTP/1.1\r\nHost: localhost\r\n\r\n"
	r := startProxy(t, func(c *Config) { c.ReadyPath = "/.ready" })
	for _, c := range []struct {
		name, framing, body string
		stays               bool
		status              int
	}{
		{"length", "Content-Length: 5\r\n", "hello", true, 404},
		{"chunks", "Transfer-Encoding: chunked\r\n", "5\r\nhello\r\n0\r\n\r\n", true, 404},
		{"long", "Content-Length: 70000\r\n", strings.Repeat("x", 70000), false, 404},
		{"no chunk", "Transfer-Encoding: chunked\r\n", "x\r\n\r\n", false, 400},
		{"not asked for", "Content-Length: 5\r\nExpect: 100-continue\r\n", "", false, 404},
	} {
		t.Run(c.name, func(t *testing.T) {
			client := dial(t, r.addr)
			client.send("POST /nowhere HTTP/1.1\r\nHost: localhost\r\n" + c.framing + "\r\n" + c.body + next)
			a := client.read("POST")
			a.want(t, c.status, "")
			if a.Close == c.stays {
				t.Fatalf("closes: %v", a.Close)
			}
			if c.stays {
				client.read("GET").want(t, 200, "ready\n")
				return
			}
			if b, err := io.ReadAll(client.r); isTimeout(err) || len(b) > 0 {
				t.Errorf("%q %v", b, err)
			}
		})
	}
}

// A limit of 0 means unlimited, and does not lower any other limit.
func TestNoLimits(t *testing.T) {
	long := strings.Repeat("x", 2<<20)
	request := func(line, header string) string {
		return "GET /" + line + " HTTP/1.1\r\nHost: localhost\r\nX: " + header + "\r\n\r\n"
	}
	for _, c := range []struct {
		name    string
		limits  Limits
		request string
	}{
		{"line and header", Limits{}, request(long, long)},
		{"line", Limits{HeaderBytes: 1000}, request(long, "")},
		{"header", Limits{RequestLineBytes: 1000}, request("", long)},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) { conf.Limits = c.limits })
			r.register("w1", startWorker(t, respondWith(okHead+"ok")))
			r.do(c.request).want(t, 200, "ok")
		})
	}
}

// If a worker fails or stalls during a spliced upload, bytes are lost in the pipe. The start of the
// next request is then unknown, so the client connection must close.
func TestBodyLostInPipe(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, how := range []string{"resets", "stalls"} {
		t.Run(how, func(t *testing.T) {
			r := startProxy(t, nil)
			release := make(chan struct{})
			w := startWorker(t, nil)
			w.early = true
			w.handler = func(c net.Conn, q *receivedRequest) bool {
				if strings.HasPrefix(q.target(), "/next") {
					respondWith(okHead+"ok")(c, q)
					return true
				}
				c.(*net.TCPConn).SetReadBuffer(2304)
				<-release
				c.(*net.TCPConn).SetLinger(0)
				return false
			}
			r.register("w1", w, func(c *fsm.NodeConfig) { c.Timeout = 500 })
			// The body is slightly larger than the socket buffers and the splice pipe can hold
			// together.
			const most = 8 << 20
			client := dial(t, r.addr)
			client.send(fmt.Sprintf("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", most))
			sent := 0
			piece := make([]byte, 64<<10)
			for sent+2*len(piece) < most {
				client.SetWriteDeadline(time.Now().Add(200 * time.Millisecond))
				n, err := client.Write(piece)
				sent += n
				if err != nil {
					break
				}
			}
			if how == "resets" {
				close(release)
			} else {
				defer close(release)
			}
			client.SetDeadline(time.Now().Add(patience))
			if a := client.read("POST"); a.StatusCode < 500 || !a.Close {
				t.Errorf("%s, closes %v", a.Status, a.Close)
			}
		})
	}
}

// A refused request returns its connection to the pool. The race detector reports any later use of it.
func TestRefusedRequestLeavesItsConnectionToOthers(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Limits.Headers = 20 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	tooMany := strings.Repeat("X: a\r\n", 16) + "X: a" // only with the headers that the proxy adds
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for range 50 {
				r.get("/").want(t, 200, "w1")
				r.get("/", tooMany).want(t, 431, "")
			}
		})
	}
	clients.Wait()
}
