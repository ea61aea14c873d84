package proxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// A response that must not have a body gets none, whatever the worker sends, and the connection
// stays usable.
func TestAJPWithoutBody(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
	w := startAJP(t, nil)
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	for _, x := range []struct {
		method string
		say    []string
		status int
		length string
	}{
		{"HEAD", []string{ajptest.Head(200, "Content-Length", "1234"), ajptest.End}, 200, "1234"},
		{"HEAD", []string{ajptest.Head(200), ajptest.Body("not wanted"), ajptest.End}, 200, ""},
		{"GET", []string{ajptest.Head(304, "Content-Length", "7", "X", "y"), ajptest.End}, 304, "7"},
		{"GET", []string{ajptest.Head(204, "Content-Length", "7"), ajptest.Body("not wanted"), ajptest.End}, 204, ""},
		{"GET", []string{ajptest.Head(205), ajptest.Body("not wanted"), ajptest.End}, 205, "0"},
		{"GET", []string{ajptest.Head(200, "Content-Length", "0"), ajptest.Body(""), ajptest.End}, 200, "0"},
		{"GET", []string{ajptest.Head(103, "Link", "</a>"), ajptest.Head(200), ajptest.End}, 200, ""},
		{"OPTIONS", []string{ajptest.Head(200, "Connection", "close, X-Gone", "X-Gone", "1", "Keep-Alive", "timeout=1", "Trailer", "X", "Upgrade", "h2c", "Content-Length", "0"), ajptest.End}, 200, "0"},
	} {
		w.setHandler(ajpRespondWith(x.say...))
		c.send(x.method + " / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		a := c.read(x.method)
		if a.StatusCode == 103 {
			a = c.read(x.method)
		}
		if a.StatusCode != x.status || a.text != "" || a.err != nil || a.Header.Get("Content-Length") != x.length ||
			a.Header.Get("X-Gone")+a.Header.Get("Keep-Alive")+a.Header.Get("Upgrade")+a.Header.Get("Trailer") != "" {
			t.Errorf("%s %q: %s %v %q %v", x.method, x.say, a.Status, a.Header, a.text, a.err)
		}
	}
	if w.connections() != 1 {
		t.Errorf("%d connections", w.connections())
	}
}

// A flush reaches the client before the response ends.
func TestAJPStreams(t *testing.T) {
	r := startProxy(t, nil)
	next := make(chan string)
	w := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		c.writePackets(ajptest.Head(200, "Content-Type", "text/event-stream"), ajptest.Body(""))
		for s := range next {
			c.writePackets(ajptest.Body(s), ajptest.Body(""))
		}
		return c.writePackets(ajptest.End)
	})
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []string{"a", "bc", "def"} {
		next <- s
		b := make([]byte, len(s))
		if _, err := io.ReadFull(resp.Body, b); err != nil || string(b) != s {
			t.Fatalf("%q, %v", b, err)
		}
	}
	close(next)
	if rest, err := io.ReadAll(resp.Body); err != nil || len(rest) > 0 {
		t.Errorf("%q, %v", rest, err)
	}
}

// A request that does not fit a packet is refused before any of it is written, so the worker
// connection stays usable.
func TestAJPLimits(t *testing.T) {
	r := startProxy(t, func(c *Config) {
		c.Limits = Limits{HeaderBytes: 64 << 10, RequestLineBytes: 64 << 10, Headers: 100}
		c.Upstream.AJP.CPingAfterIdle = time.Minute
	})
	w := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("fine"), ajptest.End))
	w.strict = true
	r.register("w1", w.worker, isAJP)
	r.get("/").want(t, 200, "fine")
	// many returns n-1 header lines; the X-Request-Id that quorate adds brings the total to n.
	many := func(n int) string { return strings.Repeat("X: y\r\n", n-2) + "X: y" }
	for _, x := range []struct {
		target, header string
		status         int
	}{
		{"/" + strings.Repeat("p", 9000), "X: y", 414},
		{"/?" + strings.Repeat("q", 9000), "X: y", 414},
		{"/", "X: " + strings.Repeat("y", 9000), 431},
		{"/", "Cookie: " + strings.Repeat("y", 8100), 431},
		{"/", strings.Repeat("n", 256) + ": y", 400},
		{"/", many(100), 431},
		{"/", many(99), 200},
		{"/" + strings.Repeat("p", 3000), "X: " + strings.Repeat("y", 3000), 200},
	} {
		// The client has its response before the connection is back in the pool.
		testenv.Eventually(t, "the worker is idle", func() bool { return r.table.Load().Node("w1").InFlight() == 0 })
		a := r.get(x.target, x.header)
		if a.StatusCode != x.status {
			t.Errorf("%.10s %.20s: %s", x.target, x.header, a.Status)
		}
	}
	if n := w.connections(); n > 2 {
		t.Errorf("%d connections", n)
	}
	if n := len(w.requests()); n != 3 {
		t.Errorf("%d requests", n)
	}
	if !strings.Contains(r.logs.String(), "request too large for ajp") {
		t.Error("the size that is needed is not told")
	}
}

// A worker that replies late to CPING is overloaded, not down. New sessions go to another worker,
// its own sessions wait, and it is not marked unreachable.
func TestAJPLatePing(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, nil)
	release := make(chan bool)
	late := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("late"), ajptest.End))
	late.setPingHandler(func(c *ajpConn) bool { <-release; return c.writePackets(ajptest.Pong) })
	quick := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("quick"), ajptest.End))
	short := func(n *fsm.NodeConfig) { n.Type, n.Ping = "ajp", 200 }
	r.register("late", late.worker, short)
	r.register("quick", quick.worker, short)
	for range 4 {
		r.get("/").want(t, 200, "quick")
	}
	c := dial(t, r.addr)
	c.send("POST / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=a.late\r\nContent-Length: 2\r\n\r\nhi")
	time.AfterFunc(600*time.Millisecond, func() { close(release) })
	c.read("POST").want(t, 200, "late")
	if r.table.Load().Node("late").Suspect() {
		t.Error("it is marked")
	}
}

// If a worker closes the connection on CPING or does not speak AJP, a request with any method goes
// to another worker.
func TestAJPPingFails(t *testing.T) {
	for name, ping := range map[string]func(*ajpConn) bool{
		"closes": func(*ajpConn) bool { return false },
		"HTTP":   func(c *ajpConn) bool { c.writePackets("HTTP/1.1 400 \r\n\r\n"); return false },
		"more":   func(c *ajpConn) bool { return c.writePackets(ajptest.Pong + "A") },
	} {
		r := startProxy(t, nil)
		broken := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("broken"), ajptest.End))
		broken.setPingHandler(ping)
		r.register("w1", broken.worker, isAJP)
		r.do("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi").want(t, 503, "")
		whole := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("whole"), ajptest.End))
		r.register("w2", whole.worker, isAJP)
		for range 3 {
			r.do("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi").want(t, 200, "whole")
		}
		if len(broken.requests()) > 0 {
			t.Errorf("%s: it got a request", name)
		}
		if r.table.Load().Node("w1").Suspect() {
			t.Errorf("%s: it is marked", name)
		}
		r.stop()
	}
}

// A GET is retried if its connection closes before a response. A POST whose body was sent is not
// retried, nor is any request whose response has started. A worker can also ask for the body of a
// GET, as Tomcat does if a servlet reads it.
func TestAJPRetries(t *testing.T) {
	for _, x := range []struct {
		name, request string
		say           string
		want          string
	}{
		{"GET", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "", "whole"},
		{"GET, asked for its body", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", ajptest.Ask(10), "whole"},
		{"GET, asked for no byte", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", ajptest.Ask(0), msgInvalidResponse},
		{"GET, asked, then half a head", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", ajptest.Ask(10) + "AB", msgInvalidResponse},
		{"GET, asked, then rubbish", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", ajptest.Ask(10) + "HTTP/1.1", msgInvalidResponse},
		{"POST, asked for its body", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", ajptest.Ask(10), msgInvalidResponse},
		{"GET, half a head", "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", "AB", msgInvalidResponse},
		{"PUT with a body", "PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi", "", msgInvalidResponse},
		{"PUT without", "PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", "", "whole"},
		{"POST", "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi", "", msgInvalidResponse},
	} {
		r := startProxy(t, nil)
		broken := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
			if c.writePackets(x.say); x.say == ajptest.Ask(10) {
				ajptest.ReadBody(c.r)
			}
			return false
		})
		whole := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("whole"), ajptest.End))
		r.register("w1", broken.worker, isAJP)
		r.register("w2", whole.worker, isAJP)
		raw := strings.Replace(x.request, "\r\n\r\n", "\r\nCookie: JSESSIONID=a.w1\r\n\r\n", 1)
		if a := r.do(raw); !strings.Contains(a.text, x.want) {
			t.Errorf("%s: %s %q", x.name, a.Status, a.text)
		}
		r.stop()
	}
}

// An idle connection that the worker has closed or written to is not reused.
func TestAJPStaleConnectionIsNotReused(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
	idle := make(chan func() error, 1)
	w := startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		if q.URI == "/next" { // consume the first body packet, which would be mistaken for the next request
			ajptest.ReadBody(c.r)
		}
		ok := c.writePackets(ajptest.Head(200) + ajptest.Body(q.URI) + ajptest.End)
		switch q.URI {
		case "/closes":
			idle <- c.Close
		case "/talks":
			idle <- func() error { c.writePackets(ajptest.Head(200) + ajptest.Body("stolen") + ajptest.End); return nil }
		}
		return ok
	})
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	for _, path := range []string{"/closes", "/talks"} {
		c.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
		if a := c.read("GET"); a.text != path {
			t.Fatalf("%s: %s %q", path, a.Status, a.text)
		}
		(<-idle)()
		u := r.workers.targetOf("w1").current.Load()
		testenv.Eventually(t, "it idles", func() bool { return u.pool.Stats().Idle == 1 })
		c.send("POST /next HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi")
		if a := c.read("POST"); a.text != "/next" {
			t.Errorf("behind %s: %s %q", path, a.Status, a.text)
		}
	}
}

// With a wrong secret, Tomcat replies to CPING but responds to every request with 403 and closes.
// The 403 is relayed, and the worker is flagged.
func TestAJPWrongSecretIsReported(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.AJP = AJP{Secret: "s3cret", CPingAfterIdle: time.Minute} })
	wants := func(secret string) func(*ajpConn, *ajptest.Request) bool {
		return func(c *ajpConn, q *ajptest.Request) bool {
			if q.Attributes[0x0c] != secret {
				c.writePackets(ajptest.Head(403), ajptest.Body("go away"), ajptest.Over)
				return false
			}
			return c.writePackets(ajptest.Head(200), ajptest.End)
		}
	}
	w := startAJP(t, wants("another"))
	r.register("w1", w.worker, isAJP)
	why := func() string {
		_, s := r.Table().Why("w1", r.clock)
		return s
	}
	for i := range 3 {
		if s := why(); s != "accepts new sessions" {
			t.Errorf("after %d: %s", i, s)
		}
		r.get("/").want(t, 403, "go away")
	}
	if err := r.Check(t.Context(), "w1"); err != nil {
		t.Error(err)
	}
	testenv.Eventually(t, "it is shown", func() bool {
		return why() == "the worker responds to every request with 403: check the AJP secret and allowedRequestAttributesPattern"
	})
	w.setHandler(wants("s3cret"))
	r.get("/").want(t, 200, "")
	testenv.Eventually(t, "it is not shown any more", func() bool { return why() == "accepts new sessions" })
}

// Upgrade requests go to the worker's HTTP connector, and all others use AJP. Without such a
// connector, an upgrade is treated as an ordinary request.
func TestAJPUpgrade(t *testing.T) {
	web := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		io.Copy(c, q.r)
		return false
	})
	r := startProxy(t, func(c *Config) {
		c.Upstream.Upgrade = Upgrade{Protocols: []string{"websocket"}, Connectors: map[string]string{"w1": "http://" + web.addr, "w3": "http://" + closedPort(t).addr}}
	})
	w := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("by ajp"), ajptest.End))
	r.register("w1", w.worker, isAJP)
	r.get("/").want(t, 200, "by ajp")
	ask := "GET /ws HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
	c := dial(t, r.addr)
	c.send(ask + "\r\n")
	resp, err := http.ReadResponse(c.r, nil)
	if err != nil || resp.StatusCode != 101 {
		t.Fatal(resp, err)
	}
	c.send("hello")
	b := make([]byte, 5)
	if _, err := io.ReadFull(c.r, b); err != nil || string(b) != "hello" {
		t.Errorf("%q, %v", b, err)
	}
	c.Close()
	if q := web.requests(); len(q) != 1 || q[0].header("X-Forwarded-For") == "" {
		t.Errorf("%+v", q)
	}
	for _, other := range []string{"w2", "w3"} {
		r.register(other, startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.Body("by ajp"), ajptest.End)).worker, isAJP)
	}
	r.do(ask+"Cookie: JSESSIONID=a.w2\r\n\r\n").want(t, 200, "by ajp")
	for _, q := range w.requests() {
		if q.Header("Upgrade") != "" {
			t.Error("Upgrade is sent on")
		}
	}
	// An unreachable upgrade connector does not make the worker unhealthy.
	r.setLoad("w1", -1)
	r.setLoad("w2", -1)
	r.do(ask+"Cookie: JSESSIONID=a.w3\r\n\r\n").want(t, 503, "")
	if r.table.Load().Node("w3").Suspect() {
		t.Error("the node is marked")
	}
	_, err = New(Config{Upstream: Upstream{Upgrade: Upgrade{Connectors: map[string]string{"w1": "ws://x:1"}}}})
	if err == nil {
		t.Error("a connector that is none is taken")
	}
}

// The worker receives the client's TLS details, or what a trusted proxy reports.
func TestAJPForwardsClientDetails(t *testing.T) {
	r, addr, _ := runTLS(t, nil)
	w := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
	w.strict = true
	r.register("w1", w.worker, isAJP)
	c, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	conn := &rawClient{Conn: c, t: t}
	conn.send("QUERY /?q HTTP/1.0\r\nHost: shop.example.com:8443\r\nConnection: close\r\n\r\n")
	io.ReadAll(c)
	q := w.requests()[0]
	s := c.ConnectionState()
	hasKeySize := q.KeySize == 128 || q.KeySize == 256
	if q.Method != "QUERY" || q.Protocol != "HTTP/1.0" || !q.TLS || q.ServerName != "shop.example.com" || q.Attributes[8] != tls.CipherSuiteName(s.CipherSuite) ||
		!hasKeySize || q.Attribute("AJP_SSL_PROTOCOL") != "TLSv1.3" || q.Attributes[5] != "q" ||
		q.Attribute("AJP_REMOTE_PORT") != fmt.Sprint(c.LocalAddr().(*net.TCPAddr).Port) || q.ServerPort != c.RemoteAddr().(*net.TCPAddr).Port {
		t.Errorf("%+v", q)
	}

	plain := startProxy(t, func(c *Config) { c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} })
	plain.register("w1", w.worker, isAJP)
	plain.get("/", "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: https").want(t, 200, "")
	q = w.requests()[1]
	if q.RemoteAddr != "192.0.2.7" || !q.TLS || q.Attribute("AJP_REMOTE_PORT") != "" || q.Header("X-Forwarded-For") != "192.0.2.7" || q.Attributes[8] != "" {
		t.Errorf("%+v", q)
	}

	// The TLS session between a front-end proxy and this replica is not the client's.
	front, addr, _ := runTLS(t, func(c *Config) {
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		c.Upstream.PreserveHost = false // AJP workers get the client's Host regardless of this setting
	})
	front.register("w1", w.worker, isAJP)
	over, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer over.Close()
	conn = &rawClient{Conn: over, t: t}
	conn.send("GET / HTTP/1.1\r\nHost: shop.example.com\r\nX-Forwarded-For: 192.0.2.7\r\nX-Forwarded-Proto: http\r\nConnection: close\r\n\r\n")
	io.ReadAll(over)
	q = w.requests()[2]
	if q.RemoteAddr != "192.0.2.7" || q.TLS || q.Attributes[8] != "" || q.Attribute("AJP_SSL_PROTOCOL") != "" || q.Header("Host") != "shop.example.com" {
		t.Errorf("%+v", q)
	}
}

// Every kind of health check uses CPING for an AJP worker.
func TestAJPProbe(t *testing.T) {
	r := startProxy(t, func(c *Config) { c.Upstream.Health = Health{Interval: time.Hour} })
	w := startAJP(t, ajpRespondWith(ajptest.Head(200), ajptest.End))
	r.register("w1", w.worker, isAJP)
	host, port, _ := net.SplitHostPort(w.addr)
	if err := errors.Join(r.Check(t.Context(), "w1"), r.CheckAddress(t.Context(), "ajp", host, atoi(t, port))); err != nil {
		t.Error(err)
	}
	w.setPingHandler(func(c *ajpConn) bool { return false })
	if r.Check(t.Context(), "w1") == nil || !r.table.Load().Node("w1").Suspect() {
		t.Error("it does not answer, and is not suspect")
	}
	w.setPingHandler(nil)
	r.get("/").want(t, 200, "") // a suspect worker is used if it is the only one; responding makes it healthy
	if r.table.Load().Node("w1").Suspect() {
		t.Error("it has answered")
	}
}

func TestAJPConnectionIsNotReusedAfterBadRequest(t *testing.T) {
	r := startProxy(t, nil)
	w := startAJP(t, ajpRespondWith(ajptest.Head(400), ajptest.End))
	r.register("w1", w.worker, isAJP)
	c := dial(t, r.addr)
	for range 2 {
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		c.read("GET").want(t, 400, "")
	}
	if n := w.connections(); n != 2 {
		t.Errorf("%d connections, want 2", n)
	}
}
