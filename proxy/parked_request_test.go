package proxy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/panictest"
	"github.com/quorate/quorate/test/testenv"
)

func (r *rig) parkedJobs() int {
	waiting, _ := r.parking.Stats()
	return int(waiting)
}

func (r *rig) awaitParked(jobs int) {
	r.t.Helper()
	testenv.Eventually(r.t, fmt.Sprint(jobs, " jobs are parked"), func() bool { return r.parkedJobs() == jobs })
}

// A heldRequest is a request to which the test responds on behalf of the worker.
type heldRequest struct {
	net.Conn
	ajp    bool
	closed chan bool // closed when the proxy closes the connection or sends another request
}

// holdRequests registers the worker w1, which hands all its requests to the test. With the protocol ajp, it first
// sends GET_BODY_CHUNK. With silent-ajp, it sends nothing, like a worker that has received the whole request.
func holdRequests(r *rig, protocol string) <-chan *heldRequest {
	held := make(chan *heldRequest, 1000)
	hold := func(c net.Conn, from *bufio.Reader) bool {
		q := &heldRequest{c, strings.HasSuffix(protocol, "ajp"), make(chan bool)}
		defer close(q.closed)
		held <- q
		_, err := from.Peek(1)
		return err == nil
	}
	switch protocol {
	case "ajp":
		r.register("w1", startAJP(r.t, func(c *ajpConn, q *ajptest.Request) bool {
			_, ok := c.readBody(q)
			return ok && hold(c.Conn, c.r)
		}).worker, isAJP)
	case "silent-ajp":
		r.register("w1", startAJP(r.t, func(c *ajpConn, q *ajptest.Request) bool {
			var err error
			if q.Method == "POST" {
				_, err = ajptest.ReadBody(c.r)
			}
			return err == nil && hold(c.Conn, c.r)
		}).worker, isAJP)
	default:
		r.register("w1", startWorker(r.t, func(c net.Conn, q *receivedRequest) bool { return hold(c, q.r) }))
	}
	return held
}

func (q *heldRequest) send(overHTTP, overAJP string) {
	if q.ajp {
		overHTTP = overAJP
	}
	io.WriteString(q, overHTTP)
}

func (q *heldRequest) beginStream() {
	q.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n", ajptest.Head(200, "Content-Type", "text/event-stream"))
}

func (q *heldRequest) event(text string) {
	q.send(fmt.Sprintf("%x\r\n%s\r\n", len(text), text), ajptest.Body(text))
}

func (q *heldRequest) endStream() { q.send("0\r\n\r\n", ajptest.End) }

const longPoll = "GET /poll HTTP/1.1\r\nHost: localhost\r\n\r\n"

// inParallel runs f in a subtest for each case. The cases mostly wait, so they all run at the same
// time, regardless of -parallel.
func inParallel(t *testing.T, cases []string, f func(t *testing.T, name string)) {
	testenv.SkipIfShort(t)
	t.Parallel()
	var all sync.WaitGroup
	for _, name := range cases {
		all.Go(func() { t.Run(name, func(t *testing.T) { f(t, name) }) })
	}
	all.Wait()
}

var workerProtocols = []string{"http", "ajp"}

func TestRequestIsNotParkedWhileItsResponseMayComeSoon(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startWithoutParking(t, nil)
	held := holdRequests(r, "http")
	dial(t, r.addr).send(longPoll)
	q := <-held
	<-time.After(2 * maxPollInterval)
	if r.parkedJobs() > 0 {
		t.Error("the only request is parked")
	}
	r.stats.counts.Add(0, countInFlight, manyRequests)
	r.awaitParked(1)
	r.stats.counts.Add(0, countInFlight, -manyRequests)
	q.Close()
}

// A request is parked before its response and between events. It stays in flight, keeps its headers
// while other requests reuse its buffer, and is followed by the request pipelined behind it.
func TestParkedRequestCompletes(t *testing.T) {
	inParallel(t, []string{"http 0", "http 20", "http 100000", "ajp 0", "ajp 20", "ajp 100000"}, func(t *testing.T, name string) {
		protocol, size, _ := strings.Cut(name, " ")
		access, lines := startAccessLog(t)
		r := startProxy(t, func(c *Config) { trustLoopback(c); c.AccessLog = access })
		held := holdRequests(r, protocol)
		c := dial(t, r.addr)
		c.send("POST /poll?a=b HTTP/1.1\r\nHost: localhost\r\nX-Request-Id: first\r\nX-Forwarded-For: 192.0.2.7\r\nCookie: JSESSIONID=x.w1\r\n" +
			"Content-Length: " + size + "\r\n\r\n" + strings.Repeat("x", atoi(t, size)) + longPoll)
		q := <-held
		r.awaitParked(1)
		if r.InFlight("w1", "/") != 1 || r.Stats().InFlight != 1 || lines.String() != "" {
			t.Errorf("%d in flight, access log %q", r.InFlight("w1", "/"), lines)
		}
		for range 50 {
			b := requestBuffers.Get().(*[bufferSize]byte)
			copy(b[:], bytes.Repeat([]byte("?"), 1000))
			defer requestBuffers.Put(b)
		}
		q.beginStream()
		resp, err := http.ReadResponse(c.r, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, event := range []string{"one", "two"} {
			r.awaitParked(1)
			q.event(event)
			expectBytes(t, resp.Body, []byte(event))
		}
		r.awaitParked(1)
		q.endStream()
		if rest, err := io.ReadAll(resp.Body); len(rest) > 0 || err != nil {
			t.Errorf("the stream ended with %q, %v", rest, err)
		}
		(<-held).send(okHead+"ok", ajptest.Head(200)+ajptest.Body("ok")+ajptest.End)
		c.read("GET").want(t, 200, "ok")
		testenv.Eventually(t, "both requests are recorded", func() bool {
			return strings.Count(lines.String(), "\n") == 2 && r.Stats().InFlight == 0 && r.InFlight("w1", "/") == 0
		})
		for _, want := range []string{`"POST"`, `"first"`, `"192.0.2.7"`, `"route_wanted":"w1"`, `"bytes_out":6,`, `"bytes_in":` + size + ","} {
			if !strings.Contains(lines.String(), want) {
				t.Errorf("no %s in %s", want, lines)
			}
		}
		if n := r.Stats().Requests; n != 2 {
			t.Errorf("%d requests were counted, want 2", n)
		}
	})
}

// Every kind of body continues after a pause, also when it is spliced or compressed.
func TestParkedBodyContinues(t *testing.T) {
	inParallel(t, []string{"length", "spliced", "until close", "compressed"}, func(t *testing.T, kind string) {
		r := startCompressing(t, 0)
		held := holdRequests(r, "http")
		half := numberedText(1000)
		if kind == "spliced" {
			half = numberedText(20 * minSplice)
		}
		c := dial(t, r.addr)
		accepted, length := "identity", fmt.Sprintf("Content-Length: %d\r\n", 2*len(half))
		if kind == "compressed" {
			accepted = "gzip"
		} else if kind == "until close" {
			length = ""
		}
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: " + accepted + "\r\n\r\n")
		q := <-held
		go func() {
			defer q.Close()
			io.WriteString(q, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"+length+"\r\n"+half)
			for r.parkedJobs() == 0 && t.Context().Err() == nil {
				time.Sleep(time.Millisecond)
			}
			io.WriteString(q, half)
		}()
		a := c.read("GET")
		if kind == "compressed" {
			a.text = decompress(t, "gzip", a.text)
		}
		if a.err != nil || a.text != half+half {
			t.Errorf("received %d of %d bytes: %v", len(a.text), 2*len(half), a.err)
		}
	})
}

// Idle requests and tunnels are not resumed until their client disconnects, which closes the worker's
// connection.
func TestParkedRequestWaitsForDisconnect(t *testing.T) {
	testenv.SkipUnlessLinux(t, "epoll")
	var cases []string
	for _, client := range []string{"plain", "pipelining", "tls", "h2"} {
		cases = append(cases, client+" http poll", client+" http stream", client+" ajp poll", client+" ajp stream")
	}
	testenv.SkipIfShort(t)
	t.Parallel()
	type waiting struct {
		r          *rig
		q          *heldRequest
		jobs       int
		disconnect func()
		resumed    int64
	}
	all := map[string]*waiting{}
	for _, name := range append(cases, "plain http tunnel", "tls http tunnel") {
		words := strings.Fields(name)
		r, secure, client := runTLS(t, func(c *Config) { c.Upstream.Upgrade.Protocols = []string{"websocket"} })
		held, w, request := holdRequests(r, words[1]), &waiting{r: r, jobs: 1}, longPoll
		conf := client.Transport.(*http.Transport).TLSClientConfig.Clone()
		conf.ServerName = "127.0.0.1"
		if words[2] == "tunnel" {
			request, w.jobs = askWebSocket, 3 // the request and both directions
		}
		var c net.Conn
		switch words[0] {
		case "h2":
			h := dialH2(t, secure, conf)
			h.Request(1, true, "GET", "/poll")
			w.jobs, w.disconnect = 2, func() { h.Cancel(1) } // the request and the connection
		case "tls":
			c = tls.Client(dial(t, secure), conf)
		default:
			c = dial(t, r.addr)
		}
		if c != nil {
			io.WriteString(c, request)
			w.disconnect = func() { c.Close() }
		}
		w.q, all[name] = <-held, w
		if words[0] == "pipelining" {
			io.WriteString(c, longPoll)
		}
		if words[2] == "stream" {
			w.q.beginStream()
			w.q.event("one")
		} else if words[2] == "tunnel" {
			io.WriteString(w.q, switched)
		}
	}
	// An event that was in transit can still resume a job once, so wait for a period without any.
	testenv.Eventually(t, "nothing is resumed for two poll intervals", func() bool {
		for _, w := range all {
			w.r.awaitParked(w.jobs)
			_, w.resumed = w.r.parking.Stats()
		}
		time.Sleep(2 * maxPollInterval)
		for _, w := range all {
			if _, resumed := w.r.parking.Stats(); resumed != w.resumed {
				return false
			}
		}
		return true
	})
	for name, w := range all {
		w.disconnect()
		waitForSignal(t, w.q.closed, name+": the worker's connection is closed")
		testenv.Eventually(t, name+": the request has ended", func() bool { return w.r.Stats().InFlight == 0 })
	}
}

func TestParkedRequestTimesOut(t *testing.T) {
	const limit = 3 * maxPollInterval
	inParallel(t, []string{"http response", "http request", "ajp response", "ajp request"}, func(t *testing.T, name string) {
		protocol, timeout, _ := strings.Cut(name, " ")
		r := startProxy(t, func(c *Config) {
			if timeout == "response" {
				c.Upstream.ResponseTimeout = limit
			} else {
				c.Upstream.MaxRequestTime = limit
			}
		})
		held := holdRequests(r, protocol)
		stream := dial(t, r.addr)
		// On a busy host, this request can time out before its response begins, and must then close too.
		stream.send("GET /poll HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
		(<-held).beginStream()
		began := time.Now()
		r.get("/poll").want(t, 504, msgTimeout)
		if took := time.Since(began); took < limit {
			t.Errorf("timed out after %s, want %s", took, limit)
		}
		if _, err := io.ReadAll(stream.r); isTimeout(err) {
			t.Error("the stream is still open")
		}
	})
}

// If the worker closes the connection of a parked request, a GET is retried with its original headers,
// and a POST is not.
func TestParkedRequestIsRetried(t *testing.T) {
	inParallel(t, []string{"http GET", "http POST", "ajp GET", "ajp POST"}, func(t *testing.T, name string) {
		protocol, method, _ := strings.Cut(name, " ")
		r := startProxy(t, nil)
		held, w2 := holdRequests(r, protocol), startWorker(t, respondWithName("w2"))
		r.register("w2", w2)
		c := dial(t, r.addr)
		c.send(method + " /poll?a=b HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\nX-Note: kept\r\n\r\n")
		q := <-held
		r.awaitParked(1)
		r.get("/"+strings.Repeat("z", 200), "Cookie: JSESSIONID=x.w2").want(t, 200, "w2")
		q.Close()
		if method == "POST" {
			c.read(method).want(t, 502, msgInvalidResponse)
			return
		}
		(<-held).Close() // the session's worker gets a second attempt
		c.read(method).want(t, 200, "w2")
		if got := w2.requests()[1]; got.line != "GET /poll?a=b HTTP/1.1" || got.header("X-Note") != "kept" || got.header("X-Forwarded-Host") != "localhost" {
			t.Errorf("w2 received %s\n%s", got.line, got.head)
		}
		if n := r.InFlight("w1", "/"); n != 0 {
			t.Errorf("%d in flight on w1", n)
		}
	})
}

func TestParkedStreamsAreClosed(t *testing.T) {
	var cases []string
	for _, by := range []string{"drain", "address drain", "address reset", "abort"} {
		cases = append(cases, by+", WebSocket", by+", chunked events", by+", AJP events")
	}
	inParallel(t, cases, func(t *testing.T, name string) {
		by, kind, _ := strings.Cut(name, ", ")
		r := startStreams(t, kind, nil)
		_, body := openStream(t, r, kind)
		jobs, want := 1, ""
		if kind == "WebSocket" {
			jobs, want = 3, string(goingAwayFrame)
		}
		r.awaitParked(jobs)
		local := r.clients.listeners[0].Addr().(*net.TCPAddr).AddrPort().Addr().Unmap()
		switch by {
		case "drain":
			defer startDrain(t, r)()
		case "address drain":
			r.DrainAddress(local, time.Now())
		case "address reset":
			r.EndAddressDrain(local, true)
		case "abort":
			r.stop()
		}
		rest, err := io.ReadAll(body)
		if isTimeout(err) || (strings.HasSuffix(by, "drain") && (err != nil || string(rest) != want)) {
			t.Errorf("the stream closed with %q, %v", rest, err)
		}
		testenv.Eventually(t, "the request has ended", func() bool { return r.Stats().InFlight == 0 })
	})
}

// A graceful shutdown waits for a parked long poll.
func TestDrainWaitsForParkedRequest(t *testing.T) {
	inParallel(t, workerProtocols, func(t *testing.T, protocol string) {
		r := startProxy(t, nil)
		held := holdRequests(r, protocol)
		c := dial(t, r.addr)
		c.send(longPoll)
		q := <-held
		r.awaitParked(1)
		drained := startDrain(t, r)
		testenv.Eventually(t, "idle connections have been closed", r.shutdown.graceOver.Load)
		q.send(okHead+"ok", ajptest.Head(200)+ajptest.Body("ok")+ajptest.End)
		c.read("GET").want(t, 200, "ok")
		drained()
	})
}

func TestPanicAfterParkingIsConfined(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.Learning = func() bool { panic(panictest.Provoked) } })
	held := holdRequests(r, "http")
	c := dial(t, r.addr)
	c.send(longPoll)
	q := <-held
	r.awaitParked(1)
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}})
	q.Close() // the retry finds no context, and calls Learning
	c.read("GET").want(t, 500, "")
	testenv.Eventually(t, "the request has ended", func() bool { return r.Stats().InFlight == 0 })
	if !strings.Contains(r.logs.String(), "request panicked") {
		t.Errorf("the panic was not logged: %s", r.logs)
	}
}

// Both directions of a tunnel continue after a pause, and its idle timeout still expires.
func TestParkedTunnelContinues(t *testing.T) {
	inParallel(t, []string{"messages", "idle timeout"}, func(t *testing.T, name string) {
		r, _ := startTunnels(t, func(c *Config) {
			if name == "idle timeout" {
				c.Upstream.Upgrade.IdleTimeout = 3 * maxPollInterval
			}
		}, func(c net.Conn, q *receivedRequest) {
			io.WriteString(c, switched)
			io.Copy(c, q.r)
		})
		c := openTunnel(t, r, "")
		if name == "messages" {
			for _, size := range []int{5, 3 * bufferSize} {
				r.awaitParked(3)
				for range 20 {
					frame := webSocketFrame(size, true)
					c.send(string(frame))
					expectBytes(t, c.r, frame)
				}
			}
			r.awaitParked(3)
			c.Conn.(*net.TCPConn).CloseWrite()
		}
		if rest, err := io.ReadAll(c.r); len(rest) > 0 || err != nil {
			t.Errorf("the tunnel closed with %q, %v", rest, err)
		}
	})
}

func TestBurstDetector(t *testing.T) {
	for name, c := range map[string]struct {
		turnover []int64
		want     string
	}{
		"idle":           {[]int64{0, 0, 0}, "..."},
		"few":            {[]int64{minBurst - 1, 0, 0}, "..."},
		"steady traffic": {[]int64{900, 400, 1000, 700}, "...."},
		"bursts":         {[]int64{5000, 3000, 10, 0, 0, 8000, 0}, "..x...x"},
	} {
		var d burstDetector
		got := ""
		for _, n := range c.turnover {
			got += map[bool]string{false: ".", true: "x"}[d.ended(n, time.Now())]
		}
		if got != c.want {
			t.Errorf("%s: releases %q, want %q", name, got, c.want)
		}
	}
}
