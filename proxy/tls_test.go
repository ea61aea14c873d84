package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// runTLS starts a Proxy with a TLS listener in addition to the plain-text one.
func runTLS(t *testing.T, change func(*Config)) (r *rig, address string, client *http.Client) {
	cert := testcert.New("127.0.0.1")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r = startProxy(t, func(c *Config) {
		c.Listeners = append(c.Listeners, Listener{Listener: l, TLS: &tls.Config{Certificates: []tls.Certificate{cert.TLS}}})
		c.MaxStreams = 10
		if change != nil {
			change(c)
		}
	})
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: cert.Pool()}, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return r, l.Addr().String(), &http.Client{Transport: transport, Timeout: patience}
}

func TestHTTP2OverTLS(t *testing.T) {
	r, addr, client := runTLS(t, nil)
	w := startWorker(t, nil)
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		text := q.body + "!"
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\nConnection: X-Hop\r\nX-Hop: 1\r\n\r\n%x\r\n%s\r\n0\r\nX-Sum: 7\r\n\r\n", len(text), text)
		return err == nil
	}
	r.register("w1", w)
	for _, body := range []string{"", "hello", strings.Repeat("x", 300_000)} {
		req, _ := http.NewRequest("POST", "https://"+addr+"/a;x=1/%2520?q", strings.NewReader(body))
		req.Header.Set("Cookie", "JSESSIONID=x.w1")
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.ProtoMajor != 2 || string(got) != body+"!" || resp.Trailer.Get("X-Sum") != "7" || resp.Header.Get("X-Hop") != "" {
			t.Errorf("%s %d bytes, %v, trailers %v", resp.Proto, len(got), err, resp.Trailer)
		}
	}
	q := w.requests()[1]
	if q.line != "POST /a;x=1/%2520?q HTTP/1.1" || q.header("Host") != addr || q.header("X-Forwarded-Proto") != "https" || q.header("Content-Length") != "5" {
		t.Errorf("%s\n%s", q.line, q.head)
	}
	if resp, err := client.Get("https://" + addr + "/a/../x"); err != nil || resp.StatusCode != 400 {
		t.Errorf("dots: %v %v", resp, err)
	} else {
		resp.Body.Close()
	}
	// A graceful shutdown sends GOAWAY and completes the requests in flight.
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := r.Drain(ctx); err != nil {
		t.Error(err)
	}
	if n := r.Stats().ClientConnections; n != 0 {
		t.Errorf("%d connections left", n)
	}
}

// Resetting a stream closes its worker connection.
func TestHTTP2ClientLeaves(t *testing.T) {
	testenv.SkipIfShort(t)
	r, addr, client := runTLS(t, nil)
	arrived, closed := make(chan bool), make(chan bool)
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		close(arrived)
		q.r.ReadByte()
		close(closed)
		return false
	})
	r.register("w1", w)
	ctx, cancel := context.WithCancel(t.Context())
	req, _ := http.NewRequestWithContext(ctx, "GET", "https://"+addr+"/", nil)
	go func() {
		<-arrived
		cancel()
	}()
	if resp, err := client.Do(req); err == nil {
		resp.Body.Close()
		t.Error("answered")
	}
	waitForSignal(t, closed, "the worker's connection is closed")
}

// If the client disconnects during a dial, its request is not retried on another worker.
func TestHTTP2ClientLeavesDial(t *testing.T) {
	r := runH2(t, func(c *Config) { c.Upstream.Health = Health{Interval: time.Hour} })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	busy := make(chan bool)
	defer close(busy)
	r.register("w1", startWorkerOn(t, slowListener{l, busy}, respondWithName("w1")), func(n *fsm.NodeConfig) { n.Type = "https" })
	other := startWorker(t, respondWithName("w2"))
	r.register("w2", other)
	r.get("/", "Cookie: JSESSIONID=x.w2").want(t, 200, "w2") // leaves an idle connection to w2
	p := dialH2(t, r.addr, nil)
	p.Request(1, true, "GET", "/", "cookie: JSESSIONID=x.w1")
	testenv.Eventually(t, "in flight", func() bool { return r.Stats().InFlight == 1 })
	p.Cancel(1)
	testenv.Eventually(t, "the exchange ends", func() bool { return r.Stats().InFlight == 0 })
	if n := len(other.requests()); n != 1 {
		t.Errorf("the other worker got %d requests, want 1", n)
	}
}

// A truncated response resets its stream, and the connection stays open.
func TestHTTP2TruncatedResponseResetsStream(t *testing.T) {
	r, addr, client := runTLS(t, nil)
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/half" {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
			return false
		}
		return respondWithName("w1")(c, q)
	})
	r.register("w1", w)
	resp, err := client.Get("https://" + addr + "/half")
	if err == nil {
		_, err = io.ReadAll(resp.Body)
		resp.Body.Close()
	}
	if err == nil {
		t.Error("half an answer looks whole")
	}
	resp, err = client.Get("https://" + addr + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if n := r.Stats().ClientConnections; n != 1 {
		t.Errorf("%d connections", n)
	}
}

// Each case checks whether an HTTPS worker's certificate is accepted.
func TestTLSWorkers(t *testing.T) {
	ours, app, stranger, client := testcert.New("127.0.0.1"), testcert.New("app.example"), testcert.New("127.0.0.1"), testcert.New("quorate")
	for _, c := range []struct {
		name    string
		cert    testcert.Certificate
		conf    UpstreamTLS
		problem string
	}{
		{"full", ours, UpstreamTLS{RootCAs: ours.Pool()}, ""},
		{"unknown authority", ours, UpstreamTLS{RootCAs: stranger.Pool()}, "certificate not trusted: set upstream.tls.ca_file"},
		{"system's authorities", ours, UpstreamTLS{}, "certificate not trusted: set upstream.tls.ca_file"},
		{"another name", app, UpstreamTLS{RootCAs: app.Pool()}, "certificate not trusted: set upstream.tls.server_name"},
		{"server_name", app, UpstreamTLS{RootCAs: app.Pool(), ServerName: "app.example"}, ""},
		{"ca, any name", app, UpstreamTLS{RootCAs: app.Pool(), Verify: "ca"}, ""},
		{"ca, unknown", app, UpstreamTLS{RootCAs: ours.Pool(), Verify: "ca"}, "certificate not trusted: set upstream.tls.ca_file"},
		{"none", app, UpstreamTLS{Verify: "none"}, ""},
		{"too old", ours, UpstreamTLS{RootCAs: ours.Pool(), MinVersion: tls.VersionTLS13}, "protocol version"},
		{"client certificate", ours, UpstreamTLS{RootCAs: ours.Pool(), Certificates: []tls.Certificate{client.TLS}}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startProxy(t, func(conf *Config) {
				conf.Upstream.TLS = c.conf
				conf.Upstream.Health = Health{Interval: time.Hour}
			})
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			conf := &tls.Config{Certificates: []tls.Certificate{c.cert.TLS}}
			if c.name == "too old" {
				conf.MaxVersion = tls.VersionTLS12
			}
			if c.name == "client certificate" {
				conf.ClientAuth, conf.ClientCAs = tls.RequireAndVerifyClientCert, client.Pool()
			}
			w := startWorkerOn(t, tls.NewListener(l, conf), respondWithName("w1"))
			r.register("w1", w, func(n *fsm.NodeConfig) { n.Type = "https" })
			a := r.get("/")
			err = r.Check(t.Context(), "w1")
			if c.problem == "" {
				a.want(t, 200, "w1")
				if err != nil {
					t.Error(err)
				}
				return
			}
			a.want(t, 503, msgNoWorker)
			if err == nil || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%v, want %q", err, c.problem)
			}
			if ok, why := r.Reachable("w1"); ok || !strings.Contains(why.Error(), c.problem) || strings.HasPrefix(c.problem, "certificate") != strings.HasPrefix(why.Error(), "certificate") {
				t.Errorf("reachable: %v %v", ok, why)
			}
		})
	}
}

// HTTP/2 requests that cannot be represented in HTTP/1.1 are refused.
func TestHTTP2Refuses(t *testing.T) {
	r, addr, client := runTLS(t, nil)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	for name, change := range map[string]func(*http.Request){
		"host with a user":     func(q *http.Request) { q.Host = "u@localhost" },
		"host with a slash":    func(q *http.Request) { q.Host = "localhost/x" },
		"path with a backward": func(q *http.Request) { q.URL.Opaque = "/a\\b" },
		"path with a number":   func(q *http.Request) { q.URL.Opaque = "/a#b" },
	} {
		req, _ := http.NewRequest("GET", "https://"+addr+"/", nil)
		change(req)
		resp, err := client.Do(req)
		if err != nil {
			continue // net/http refuses to send this request
		}
		resp.Body.Close()
		if resp.StatusCode != 400 {
			t.Errorf("%s: %s", name, resp.Status)
		}
	}
	if n := len(w.requests()); n != 0 {
		t.Errorf("%d reached the worker", n)
	}
}

// A pause by the worker, in either direction, does not count towards the client's timeouts.
func TestHTTP2WorkerPauses(t *testing.T) {
	testenv.SkipIfShort(t)
	const limit, size = 250 * time.Millisecond, 20 << 20 // more than all buffers can hold
	pause := func() { time.Sleep(limit * 3 / 2) }
	r, addr, client := runTLS(t, func(c *Config) { c.Timeouts.Write, c.Timeouts.Body = limit, limit })
	w := startWorker(t, nil)
	w.early = true
	w.handler = func(c net.Conn, q *receivedRequest) bool {
		pause()
		if !q.readBody() {
			return false
		}
		io.WriteString(c, "HTTP/1.1 103 Early Hints\r\n\r\n")
		pause()
		io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
		pause()
		_, err := io.WriteString(c, "5\r\n done\r\n0\r\n\r\n")
		return err == nil
	}
	r.register("w1", w)
	req, _ := http.NewRequest("POST", "https://"+addr+"/", bytes.NewReader(make([]byte, size)))
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != 200 || string(b) != "half done" || err != nil {
		t.Errorf("%s %q %v", resp.Status, b, err)
	}
	if n := len(w.requests()[0].body); n != size {
		t.Errorf("%d bytes arrived", n)
	}
}

// A plain HTTP request to a TLS listener gets an explanation, even if much of the request is still
// in transit.
func TestPlainHTTPOnTLSListenerIsExplained(t *testing.T) {
	r, secure, _ := runTLS(t, nil)
	for _, body := range []int{0, 500_000} {
		c := dial(t, secure)
		c.send(fmt.Sprintf("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", body, strings.Repeat("x", body)))
		c.read("POST").want(t, 400, "must start with https://")
	}
	c := dial(t, secure)
	c.send("\x00\x01\x02\x03\x04\x05\x06")
	if b, err := io.ReadAll(c.r); len(b) > 0 || isTimeout(err) {
		t.Errorf("rubbish is answered with %q, %v", b, err)
	}
	testenv.Eventually(t, "the connections are closed", func() bool { return r.Stats().ClientConnections == 0 })
}
