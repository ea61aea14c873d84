package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
	"golang.org/x/net/http2"
)

// runH2 starts a Proxy whose listener also accepts HTTP/2 with prior knowledge.
func runH2(t testing.TB, change func(*Config)) *rig {
	return startProxy(t, func(c *Config) {
		c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
		c.MaxStreams = 20
		if change != nil {
			change(c)
		}
	})
}

// The server advertises bounded flow-control windows for each stream and for the connection.
func TestHTTP2Settings(t *testing.T) {
	r := runH2(t, nil)
	p := dialH2(t, r.addr, nil)
	p.Wait("settings", func() bool { return p.SettingsAcks == 1 && len(p.Settings) > 0 && p.ConnWindowIncrease > 0 })
	for id, want := range map[http2.SettingID]uint32{
		http2.SettingInitialWindowSize:    64 << 10,
		http2.SettingMaxConcurrentStreams: 20,
		http2.SettingMaxFrameSize:         16 << 10,
	} {
		if !slices.Contains(p.Settings, http2.Setting{ID: id, Val: want}) {
			t.Errorf("no %v of %d in %v", id, want, p.Settings)
		}
	}
	if got := p.ConnWindowIncrease + 65535; got != 1<<20 {
		t.Errorf("the connection has room for %d", got)
	}
	for _, s := range p.Settings {
		if s.ID == http2.SettingEnableConnectProtocol && s.Val != 0 {
			t.Error("WebSockets are offered, and no protocol is let through")
		}
	}
}

// A body of unknown length is forwarded in chunks, followed by its trailers.
func TestHTTP2Bodies(t *testing.T) {
	r := runH2(t, nil)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	long := strings.Repeat("0123456789abcdef", 1000)
	for i, c := range []struct {
		name     string
		fields   []string
		pieces   int
		trailers []string
		length   string // the Content-Length that the worker must receive
		trailer  string
	}{
		{name: "no length", pieces: 12},
		{name: "length", fields: []string{"content-length: 192000"}, pieces: 12, length: "192000"},
		{name: "short", fields: []string{"content-length: 16000"}, pieces: 1, length: "16000"},
		{name: "length 0", fields: []string{"content-length: 0"}, length: "0"},
		{name: "trailers", fields: []string{"trailer: x-sum"}, pieces: 2, trailers: []string{"x-sum: 7"}, trailer: "X-Sum: 7\n"},
		{name: "trailers and length", fields: []string{"trailer: x-sum", "content-length: 16000"}, pieces: 1, trailers: []string{"x-sum: 7"}, trailer: "X-Sum: 7\n"},
		{name: "trailers that may not pass", fields: []string{"trailer: x-sum, x_a, cookie, x-forwarded-for"}, pieces: 1,
			trailers: []string{"x-sum: 7", "x_a: 1", "cookie: a=b", "x-forwarded-for: 6.6.6.6"}, trailer: "X-Sum: 7\n"},
		{name: "trailers not announced", pieces: 1, trailers: []string{"x-sum: 7"}, trailer: "X-Sum: 7\n"},
		{name: "announced, not sent", fields: []string{"trailer: x-sum"}, pieces: 2},
	} {
		id := uint32(2*i + 1)
		p.Request(id, false, "POST", "/", c.fields...)
		for range c.pieces {
			if err := p.SendWithinWindow(id, long); err != nil {
				t.Fatal(err)
			}
		}
		if c.trailers != nil {
			p.SendHeaders(id, true, c.trailers...)
		} else {
			p.SendData(id, true, "")
		}
		if a := p.WaitResponse(id); a.Status != 200 || a.Body != "w1" {
			t.Fatalf("%s: %+v", c.name, a)
		}
		q := w.requests()[i]
		framing := q.header("Content-Length") == c.length && q.header("Transfer-Encoding") == ""
		if c.length == "" {
			framing = q.header("Transfer-Encoding") == "chunked" && q.header("Content-Length") == ""
		}
		announced := ""
		if len(c.fields) > 0 && strings.HasPrefix(c.fields[0], "trailer:") {
			announced = "x-sum"
		}
		if !framing || q.body != strings.Repeat(long, c.pieces) || q.trailer != c.trailer || q.header("Trailer") != announced {
			t.Errorf("%s: %q with %d bytes, trailers %q", c.name, q.head, len(q.body), q.trailer)
		}
	}
}

// The cases cover responses without a body, trailers, and 1xx responses.
func TestHTTP2Responses(t *testing.T) {
	r := runH2(t, nil)
	w := startWorker(t, nil)
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		_, err := io.WriteString(c, map[string]string{
			"/length":   "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
			"/chunked":  "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
			"/304":      "HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\nEtag: x\r\n\r\n",
			"/204":      "HTTP/1.1 204 No Content\r\n\r\n",
			"/205":      "HTTP/1.1 205 Reset Content\r\nContent-Length: 0\r\n\r\n",
			"/103":      "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </b>\r\n\r\n" + okHead + "ok",
			"/trailers": "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 7\r\nX-Also: 8\r\nContent-Length: 5\r\nX_A: 1\r\n\r\n",
			"/101":      "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
			"/close":    "HTTP/1.1 200 OK\r\nConnection: close, X-Hop\r\nX-Hop: 1\r\nKeep-Alive: timeout=5\r\n\r\nok",
		}[q.target()])
		return err == nil && q.target() != "/close" && q.target() != "/101"
	}
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	for i, c := range []struct {
		method, path string
		status       int
		length, body string
		told         []string
		trailers     string
	}{
		{"HEAD", "/length", 200, "9", "", nil, ""},
		{"HEAD", "/chunked", 200, "", "", nil, ""},
		{"GET", "/304", 304, "9", "", nil, ""},
		{"GET", "/204", 204, "", "", nil, ""},
		{"GET", "/205", 205, "0", "", nil, ""},
		{"GET", "/103", 200, "2", "ok", []string{"103 link: </a>\n", "103 link: </b>\n"}, ""},
		{"GET", "/trailers", 200, "", "ok", nil, "x-also: 8\nx-sum: 7\n"},
		{"GET", "/101", 502, "", "", nil, ""},
		{"GET", "/close", 200, "", "ok", nil, ""},
	} {
		id := uint32(2*i + 1)
		p.Request(id, true, c.method, c.path)
		a := p.WaitResponse(id)
		lines := strings.SplitAfter(a.Trailers, "\n")
		slices.Sort(lines)
		ok := a.Status == c.status && a.Complete && !a.WasReset && slices.Equal(a.Informational, c.told) && strings.Join(lines, "") == c.trailers
		if c.status < 500 {
			ok = ok && a.Fields["content-length"] == c.length && a.Body == c.body
		}
		for _, name := range []string{"connection", "keep-alive", "transfer-encoding", "x-hop", "content-type"} {
			ok = ok && (a.Fields[name] == "" || c.status >= 500)
		}
		if !ok || a.Fields["date"] == "" {
			t.Errorf("%s %s: %+v", c.method, c.path, a)
		}
	}
}

// A response that arrives during an upload is delivered completely. The stream is then reset with
// NO_ERROR (RFC 9113, section 8.1), and the connection stays open.
func TestHTTP2EarlyResponse(t *testing.T) {
	testenv.SkipIfShort(t)
	r := runH2(t, func(c *Config) { c.Limits.BodyBytes = 1 << 20 })
	w := startWorker(t, nil)
	w.early = true
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		switch q.target() {
		case "/early":
			io.WriteString(c, "HTTP/1.1 413 Too Large\r\nContent-Length: 100000\r\nConnection: close\r\n\r\n"+strings.Repeat("n", 100_000))
			c.(*net.TCPConn).CloseWrite()
			io.Copy(io.Discard, q.r)
		case "/broken":
			return respondWithReset(c, q)
		case "/reads":
			io.Copy(io.Discard, q.r)
		default:
			return respondWithName("w1")(c, q)
		}
		return false
	}
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	piece := strings.Repeat("x", 16<<10)
	for i, c := range []struct {
		path   string
		fields []string
		status int
	}{
		{"/early", []string{"content-length: 1000000"}, 413},
		{"/early", nil, 413},
		{"/broken", []string{"content-length: 1000000"}, 502},
		{"/reads", []string{"content-length: 2000000"}, 413}, // the declared length exceeds the limit
		{"/reads", nil, 413}, // the received bytes exceed the limit
	} {
		id := uint32(2*i + 1)
		p.Request(id, false, "POST", c.path, c.fields...)
		for range 122 { // just under 2,000,000 bytes
			if p.Done(id) || (slices.Contains(c.fields, "content-length: 1000000") && p.Sent[id] > 900_000) {
				break
			}
			if err := p.SendWithinWindow(id, piece); err != nil {
				t.Fatal(err)
			}
		}
		a := p.WaitResponse(id)
		if a.Status != c.status || !a.Complete {
			t.Errorf("%s %v: status %d, whole %v, reset %v, %d bytes", c.path, c.fields, a.Status, a.Complete, a.ResetCode, len(a.Body))
		}
		p.Wait("NO_ERROR", func() bool { return p.Stream(id).WasReset })
		if s := p.WaitResponse(id); s.ResetCode != http2.ErrCodeNo {
			t.Errorf("%s %v: %v", c.path, c.fields, s.ResetCode)
		}
	}
	p.Request(101, true, "GET", "/")
	if a := p.WaitResponse(101); a.Body != "w1" {
		t.Errorf("%+v", a)
	}
	testenv.Eventually(t, "nothing is in flight", func() bool { return r.Stats().InFlight == 0 })
}

// Resetting a stream ends its exchange at every stage.
func TestHTTP2ResetEndsExchange(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, c := range map[string]struct {
		body   bool // the client starts a long body
		answer string
		full   bool // the worker's connection pool is full
		takes  bool // the worker reads the body
		flood  bool // the response exceeds the client's window
		short  bool // the proxy is waiting for a short body
	}{
		"waits for the answer":                 {},
		"waits for a connection":               {full: true},
		"waits for a short body":               {short: true},
		"the body is sent on":                  {body: true, takes: true},
		"the worker takes nothing of the body": {body: true},
		"the answer pauses":                    {answer: "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"},
		"the answer pauses, the body too":      {body: true, takes: true, answer: "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n"},
		"the client takes nothing":             {flood: true, answer: "HTTP/1.1 200 OK\r\nContent-Length: 9000000\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := runH2(t, func(conf *Config) {
				// No timeout can end the exchange, so only the reset does.
				conf.Timeouts = Timeouts{Header: time.Hour, Body: time.Hour, Write: time.Hour, Idle: time.Hour}
				if c.full {
					conf.Upstream.MaxConnections = 1
					conf.Upstream.ConnectTimeout = time.Hour
				}
			})
			arrived, closed := make(chan bool, 2), make(chan bool, 2)
			w := startWorker(t, nil)
			w.early = true
			w.handler = func(conn net.Conn, q *receivedRequest) bool {
				arrived <- true
				io.WriteString(conn, c.answer)
				switch {
				case c.flood:
					conn.Write(make([]byte, 9_000_000))
				case c.takes || !c.body:
					io.Copy(io.Discard, q.r)
				default: // wait until the connection closes
					testenv.Eventually(t, "the worker's connection ends", func() bool {
						return peerClosed(conn.(*net.TCPConn))
					})
				}
				closed <- true
				return false
			}
			r.register("w1", w)
			if c.full {
				other := dial(t, r.addr)
				other.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
				waitForSignal(t, arrived, "the other request is there")
			}
			p := dialH2(t, r.addr, nil)
			p.Stalled = c.flood
			switch {
			case c.short:
				p.Request(1, false, "POST", "/", "content-length: 5")
			case c.body:
				p.Request(1, false, "POST", "/")
			default:
				p.Request(1, true, "GET", "/")
			}
			before := int64(1)
			switch {
			case c.full:
				before = 2
			case !c.short:
				waitForSignal(t, arrived, "the request is there")
			}
			if c.body && !c.takes { // upload until flow control blocks, because the worker is not reading
				piece := strings.Repeat("x", 16<<10)
				for !p.BlockedFor(1, 500*time.Millisecond) {
					if err := p.SendWithinWindow(1, piece); err != nil {
						t.Fatal(err)
					}
				}
			}
			if c.answer != "" {
				p.Wait("the answer begins", func() bool { return p.Stream(1).Body != "" })
			}
			testenv.Eventually(t, "in flight", func() bool { return int64(r.Stats().InFlight) == before })
			p.Cancel(1)
			testenv.Eventually(t, "the exchange ends", func() bool { return int64(r.Stats().InFlight) == before-1 })
			if !c.full && !c.short {
				waitForSignal(t, closed, "the worker's connection ends")
			}
		})
	}
}

// A client that expects 100 Continue receives it when the body is needed.
func TestHTTP2Continue(t *testing.T) {
	testenv.SkipIfShort(t)
	r := runH2(t, nil)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	p.Request(1, false, "POST", "/", "expect: 100-continue")
	p.Wait("100", func() bool { return len(p.Stream(1).Informational) == 1 })
	p.SendData(1, true, "hello")
	if a := p.WaitResponse(1); a.Status != 200 || w.requests()[0].body != "hello" || w.requests()[0].header("Expect") != "100-continue" {
		t.Errorf("%+v", a)
	}
	p.Request(3, true, "GET", "/", "expect: miracles")
	if a := p.WaitResponse(3); a.Status != 417 {
		t.Errorf("%+v", a)
	}
}

func TestHTTP2SlowBody(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Timeouts.Body = 100 * time.Millisecond })
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	p := dialH2(t, r.addr, nil)
	p.Request(1, false, "POST", "/", "content-length: 5")
	p.Request(3, false, "POST", "/")
	for _, id := range []uint32{1, 3} {
		if a := p.WaitResponse(id); a.Status != 408 {
			t.Errorf("%+v", a)
		}
	}
	p.Request(5, true, "GET", "/")
	if a := p.WaitResponse(5); a.Body != "w1" {
		t.Errorf("%+v", a)
	}
}

// A graceful shutdown sends GOAWAY, completes the open requests and closes the connection.
func TestHTTP2Drain(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runH2(t, nil)
	release, arrived := make(chan bool), make(chan bool)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		arrived <- true
		<-release
		return respondWithName("w1")(c, q)
	}))
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	waitForSignal(t, arrived, "the request is there")
	ended := make(chan error, 1)
	go func() { ended <- r.Drain(t.Context()) }()
	p.Wait("GOAWAY", func() bool { return p.GoAway != nil })
	close(release)
	if a := p.WaitResponse(1); a.Body != "w1" || !a.Complete {
		t.Errorf("%+v", a)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if away, err := p.WaitClosed(); away.ErrCode != http2.ErrCodeNo || err != io.EOF {
		t.Errorf("%v %v", away, err)
	}
	p.Close()
	testenv.Eventually(t, "the connection is closed", func() bool { return r.Stats().ClientConnections == 0 })
}

// A client that connects during a shutdown is served, and gets GOAWAY for further requests.
func TestHTTP2AfterDrain(t *testing.T) {
	r := runH2(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.shutdown.draining.Store(true)
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	if a := p.WaitResponse(1); a.Body != "w1" {
		t.Errorf("%+v", a)
	}
	if away, err := p.WaitClosed(); away == nil || away.ErrCode != http2.ErrCodeNo || away.LastStreamID != 1 {
		t.Errorf("%v %v", away, err)
	}
}

// Idle connections are closed gracefully, according to the current idle timeout.
func TestHTTP2Idle(t *testing.T) {
	t.Parallel()
	r := runH2(t, nil)
	r.register("w1", startWorker(t, respondWithName("w1")))
	tuning := *r.tuning.Load()
	tuning.Timeouts.Idle = 50 * time.Millisecond
	r.Tune(tuning)
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	p.WaitResponse(1)
	if away := p.WaitGoAway(); away.ErrCode != http2.ErrCodeNo {
		t.Errorf("%v", away)
	}
}

func TestHTTP2RequestsPerConnection(t *testing.T) {
	t.Parallel()
	r := runH2(t, func(c *Config) { c.Limits.RequestsPerConnection = 2 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	p := dialH2(t, r.addr, nil)
	for id := uint32(1); id <= 3; id += 2 {
		p.Request(id, true, "GET", "/")
		if a := p.WaitResponse(id); a.Body != "w1" || a.Fields["connection"] != "" {
			t.Errorf("%+v", a)
		}
	}
	if away := p.WaitGoAway(); away.ErrCode != http2.ErrCodeNo {
		t.Errorf("%v", away)
	}
}

// The HTTP/2 preface is recognized even if it arrives in pieces. Input that matches only its
// beginning is treated as HTTP/1.
func TestPrefaceSelectsHTTP2(t *testing.T) {
	r := runH2(t, func(c *Config) {
		for _, names := range [][]string{nil, {"h2"}} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			c.Listeners = append(c.Listeners, Listener{Listener: l, Protocols: names})
		}
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	both, h1, h2 := r.addr, r.clients.listeners[1].label, r.clients.listeners[2].label

	c := dial(t, both)
	for i := range len(http2.ClientPreface) {
		c.send(http2.ClientPreface[i : i+1])
	}
	if err := http2.NewFramer(c, c).WriteSettings(); err != nil {
		t.Fatal(err)
	}
	if f, err := http2.NewFramer(nil, c.r).ReadFrame(); err != nil || f.Header().Type != http2.FrameSettings {
		t.Errorf("%v %v", f, err)
	}
	for name, x := range map[string]struct {
		addr, text string
		status     int
	}{
		"P and OST":             {both, "P|OST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n", 200},
		"PRI and rubbish":       {both, "PRI * HTTP/2.0\r\n|\r\nXX\r\n\r\n", 505},
		"second request":        {both, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n|" + http2.ClientPreface, 200},
		"no h2c":                {h1, http2.ClientPreface, 505},
		"nothing but h2c":       {h2, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", 505},
		"nothing but h2c, POST": {h2, "P|OST / HTTP/1.1\r\n", 505},
	} {
		c := dial(t, x.addr)
		for piece := range strings.SplitSeq(x.text, "|") {
			c.send(piece)
		}
		a := c.read("GET")
		a.want(t, x.status, "")
		if name == "second request" {
			c.read("GET").want(t, 505, "")
		}
		if name == "P and OST" {
			continue
		}
		if rest, err := io.ReadAll(c.r); err != nil || len(rest) > 0 {
			t.Errorf("%s: %q %v", name, rest, err)
		}
	}
	p := dialH2(t, h2, nil)
	p.Request(1, true, "GET", "/")
	if a := p.WaitResponse(1); a.Body != "w1" {
		t.Errorf("%+v", a)
	}
}

// ALPN selects a protocol that both sides support, or the handshake fails.
func TestALPNSelectsCommonProtocol(t *testing.T) {
	cert := testcert.New("127.0.0.1")
	r := startProxy(t, func(c *Config) {
		for _, names := range [][]string{nil, {"http/1.1"}, {"h2"}} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			c.Listeners = append(c.Listeners, Listener{Listener: l, TLS: &tls.Config{Certificates: []tls.Certificate{cert.TLS}}, Protocols: names})
		}
	})
	r.register("w1", startWorker(t, respondWithName("w1")))
	for _, c := range []struct {
		listener int
		offered  []string
		agreed   string // the expected protocol; "-" if the handshake must fail
	}{
		{1, nil, ""}, {1, []string{"http/1.1"}, "http/1.1"}, {1, []string{"h2"}, "h2"}, {1, []string{"http/1.1", "h2"}, "h2"}, {1, []string{"spdy/3"}, "-"},
		{2, nil, ""}, {2, []string{"h2", "http/1.1"}, "http/1.1"}, {2, []string{"h2"}, "-"},
		{1, []string{"http/1.0"}, "http/1.0"}, {3, []string{"http/1.0"}, "-"},
		{3, []string{"h2"}, "h2"}, {3, []string{"http/1.1"}, "closed"}, {3, nil, "closed"},
	} {
		name := fmt.Sprintf("%v offered to %v", c.offered, r.clients.listeners[c.listener].tls.NextProtos)
		conn, err := tls.Dial("tcp", r.clients.listeners[c.listener].label, &tls.Config{RootCAs: cert.Pool(), NextProtos: c.offered})
		if err != nil {
			if c.agreed != "-" {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		conn.SetDeadline(time.Now().Add(patience))
		got := conn.ConnectionState().NegotiatedProtocol
		switch c.agreed {
		case "h2":
			p := h2test.Start(t, conn)
			p.Request(1, true, "GET", "/")
			if a := p.WaitResponse(1); got != "h2" || a.Body != "w1" {
				t.Errorf("%s: %+v", name, a)
			}
		case "", "http/1.1", "http/1.0":
			io.WriteString(conn, "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil || got != c.agreed || resp.StatusCode != 200 {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		case "closed":
			if b, err := io.ReadAll(conn); len(b) > 0 || err != nil {
				t.Errorf("%s: %q %v", name, b, err)
			}
		default:
			t.Errorf("%s: agreed on %q", name, got)
		}
		conn.Close()
	}
}

// An HTTP/2 client over the connection limit is refused with GOAWAY rather than an HTTP/1 response.
func TestHTTP2OverConnectionLimit(t *testing.T) {
	r, addr, _ := runTLS(t, func(c *Config) {
		c.Limits.Connections = 1
		c.Listeners[0].Protocols = []string{"h2", "http/1.1"}
	})
	first := dial(t, r.addr)
	first.send("G")
	testenv.Eventually(t, "the first is there", func() bool { return r.Stats().ClientConnections == 1 })
	for name, dial := range map[string]func() *h2test.Client{
		"plain": func() *h2test.Client { return dialH2(t, r.addr, nil) },
		"TLS":   func() *h2test.Client { return dialH2(t, addr, &tls.Config{InsecureSkipVerify: true}) },
	} {
		p := dial()
		p.Request(1, true, "GET", "/")
		if away, err := p.WaitClosed(); away == nil || away.ErrCode != http2.ErrCodeEnhanceYourCalm || away.LastStreamID != 0 {
			t.Errorf("%s: %v %v", name, away, err)
		}
		p.Close()
		testenv.Eventually(t, "it is gone", func() bool { return r.Stats().ClientConnections == 1 })
	}
}

// A response that is aborted at the drain deadline does not appear complete.
func TestHTTP2DrainDeadline(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runH2(t, nil)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
		q.r.ReadByte()
		return false
	}))
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/")
	p.Wait("half an answer", func() bool { return p.Stream(1).Body == "half" })
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := r.Drain(ctx); err == nil {
		t.Error("nothing was left")
	}
	p.WaitClosed()
	if p.Stream(1).Complete {
		t.Error("half an answer looks whole")
	}
	r.stop()
}
