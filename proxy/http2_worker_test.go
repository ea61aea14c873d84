package proxy

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/testenv"
)

func onlyHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

// An h2Worker is a worker that speaks only HTTP/2.
type h2Worker struct {
	*http.Server
	connections atomic.Int64
}

func (r *rig) startH2Worker(name string, handler http.HandlerFunc, change ...func(*http.Server)) *h2Worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.t.Fatal(err)
	}
	w := &h2Worker{Server: &http.Server{Addr: l.Addr().String(), Handler: handler, Protocols: onlyHTTP2()}}
	w.ConnContext = func(ctx context.Context, _ net.Conn) context.Context { w.connections.Add(1); return ctx }
	for _, f := range change {
		f(w.Server)
	}
	go w.Serve(l)
	r.t.Cleanup(func() { w.Close() })
	r.register(name, &worker{addr: l.Addr().String()})
	return w
}

func (r *rig) setApplication(a fsm.Application) {
	settings := *r.state.Settings()
	a.Context, settings.Applications = "/", nil
	settings.Applications = append(settings.Applications, a)
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
}

// A caller sends requests over one HTTP/2 connection.
type caller struct {
	*rig
	*http.Transport
}

func startForCalls(t *testing.T, change func(*Config)) caller {
	r := runH2(t, func(c *Config) {
		if c.MaxStreams = 200; change != nil {
			change(c)
		}
	})
	c := caller{r, &http.Transport{Protocols: onlyHTTP2(), MaxConnsPerHost: 1}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func (c caller) send(ctx context.Context, contentType, path string, body io.Reader) (*http.Response, error) {
	req, _ := http.NewRequestWithContext(ctx, "POST", "http://"+c.addr+path, body)
	req.Host, req.Header = "localhost", http.Header{"Content-Type": {contentType}, "Te": {"trailers"}}
	return c.RoundTrip(req)
}

// finish returns the rest of the body, followed by the grpc-status in the headers and in the trailers.
func finish(resp *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s [%s|%s] %v", resp.StatusCode, body, resp.Header.Get("Grpc-Status"), resp.Trailer.Get("Grpc-Status"), err)
}

func (c caller) call(path, body string) string {
	return finish(c.send(context.Background(), "application/grpc", path, struct{ io.Reader }{strings.NewReader(body)}))
}

// echoCall echoes the request as it arrives. The path /N responds with only the status N.
func echoCall(w http.ResponseWriter, q *http.Request) {
	if w.Header().Set("Content-Type", "application/grpc"); q.URL.Path != "/" {
		w.Header().Set("Grpc-Status", q.URL.Path[1:])
		return
	}
	for buffer := make([]byte, 32<<10); ; {
		n, err := q.Body.Read(buffer)
		w.Write(buffer[:n])
		if w.(http.Flusher).Flush(); err != nil {
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
			return
		}
	}
}

const grpcMessage = "\x00\x00\x00\x00\x02hi"

func TestGRPCCalls(t *testing.T) {
	c := startForCalls(t, nil)
	if got := c.call("/", ""); got != "200  [12|] <nil>" {
		t.Errorf("without a worker: %q", got)
	}
	c.startH2Worker("w1", echoCall)
	large := strings.Repeat(rand.Text(), 400_000)
	for _, x := range []struct {
		path, body, want string
		counted          int
	}{
		{"/", grpcMessage, "200 " + grpcMessage + " [|0] <nil>", 200},
		{"/", large, "200 " + large + " [|0] <nil>", 200},
		{"/5", grpcMessage, "200  [5|] <nil>", 200},
		{"/14", grpcMessage, "200  [14|] <nil>", 503},
	} {
		if got := c.call(x.path, x.body); got != x.want {
			t.Errorf("%s: got %.80q, want %.80q", x.path, got, x.want)
		}
		testenv.Eventually(t, "the call completes", func() bool { return c.Stats().InFlight == 0 })
		if got := c.Requests(&requestlog.Query{Limit: 1}).Requests[0]; got.Status != x.counted || (got.Error == "") != (x.path == "/") {
			t.Errorf("%s: recorded %+v", x.path, got)
		}
	}
}

// The client of a hung worker cancels at its deadline, or the worker's library reports that it has passed.
func TestMissedGRPCDeadlineIsAnError(t *testing.T) {
	const deadline = 300 * time.Millisecond
	c := startForCalls(t, nil)
	c.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		switch w.Header().Set("Content-Type", "application/grpc"); q.URL.Path {
		case "/reports":
			<-time.After(deadline)
			w.Header().Set("Grpc-Status", "4")
			return
		case "/headers":
			w.(http.Flusher).Flush()
		}
		<-q.Context().Done()
	})
	for _, x := range []struct {
		path, timeout string
		waits         time.Duration
		counted       int
	}{{"/", "300m", deadline, 504}, {"/headers", "300m", deadline, 504}, {"/reports", "300m", patience, 504}, {"/", "1H", deadline, 499}} {
		ctx, cancel := context.WithCancel(t.Context())
		req, _ := http.NewRequestWithContext(ctx, "POST", "http://"+c.addr+x.path, strings.NewReader(grpcMessage))
		req.Host, req.Header = "localhost", http.Header{"Content-Type": {"application/grpc"}, "Grpc-Timeout": {x.timeout}}
		before, done := len(c.Requests(&requestlog.Query{Limit: 9}).Requests), make(chan string)
		go func() { done <- finish(c.RoundTrip(req)) }()
		testenv.Eventually(t, "the call arrives", func() bool {
			return len(c.Requests(&requestlog.Query{Limit: 9}).Requests) > before || c.Stats().InFlight > 0
		})
		timer := time.AfterFunc(x.waits, cancel)
		<-done
		timer.Stop()
		cancel()
		testenv.Eventually(t, "the call completes", func() bool { return c.Stats().InFlight == 0 })
		if got := c.Requests(&requestlog.Query{Limit: 1}).Requests[0]; got.Status != x.counted {
			t.Errorf("%+v: recorded %+v", x, got)
		}
	}
}

func TestWhoIsBlamedForAMissedDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		deadline, queued, sent time.Duration
		messages               int
		worker                 bool
	}{
		"a hung worker":   {time.Hour, 0, time.Hour, 0, true},
		"a short queue":   {time.Hour, 20 * time.Minute, 40 * time.Minute, 0, true},
		"a long queue":    {time.Hour, 50 * time.Minute, 10 * time.Minute, 0, false},
		"an early cancel": {time.Hour, 0, 40 * time.Minute, 0, false},
		"a tiny deadline": {time.Millisecond, 0, time.Hour, 0, false},
		"a stream":        {time.Hour, 0, time.Hour, 2, false},
	} {
		call := &http2Transport{roundTrip: &roundTrip{x: &exchange{p: new(Proxy)}, began: time.Now().Add(-c.sent)}}
		call.x.timing.start, call.call.deadline, call.call.response.Count = call.began.Add(-c.queued), c.deadline, c.messages
		if got := call.missedDeadline(); got != c.worker {
			t.Errorf("%s: the worker is blamed: %t", name, got)
		}
	}
}

func TestGRPCStreamOutlastsTimeoutsAndEndsAtShutdown(t *testing.T) {
	testenv.SkipIfShort(t)
	c := startForCalls(t, func(c *Config) {
		c.Upstream.ResponseTimeout, c.Upstream.MaxConnections, c.Timeouts.Body = time.Second, 1, time.Second
	})
	c.startH2Worker("w1", echoCall)
	body, input := io.Pipe()
	defer input.Close()
	go io.WriteString(input, grpcMessage)
	resp, err := c.send(t.Context(), "application/grpc", "/", body)
	if err != nil {
		t.Fatal(err)
	}
	expectBytes(t, resp.Body, []byte(grpcMessage))
	<-time.After(2500 * time.Millisecond)
	io.WriteString(input, grpcMessage)
	expectBytes(t, resp.Body, []byte(grpcMessage))
	if got := c.call("/5", ""); got != "200  [5|] <nil>" {
		t.Errorf("the stream has kept its slot: %q", got)
	}
	await := startDrain(t, c.rig)
	if got := finish(resp, nil); got != "200  [|14] <nil>" {
		t.Errorf("got %q", got)
	}
	await()
}

func TestGRPCCallsAreBalancedAndSurviveAGracefulStop(t *testing.T) {
	c := startForCalls(t, nil)
	var served [3]atomic.Int64
	var workers []*h2Worker
	for i := range served {
		workers = append(workers, c.startH2Worker(fmt.Sprint("w", i), func(w http.ResponseWriter, q *http.Request) { served[i].Add(1); echoCall(w, q) }))
	}
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	for range 30 {
		clients.Go(func() {
			for ctx.Err() == nil {
				if got := c.call("/", grpcMessage); got != "200 "+grpcMessage+" [|0] <nil>" {
					t.Errorf("got %q", got)
					return
				}
			}
		})
	}
	for i, w := range workers {
		before := served[i].Load()
		if testenv.Eventually(t, "the worker is used", func() bool { return served[i].Load() > before+100 }); i < 2 {
			w.Shutdown(t.Context())
		}
	}
	stop()
	clients.Wait()
}

func TestGRPCFallsBackToHTTP1(t *testing.T) {
	c := startForCalls(t, nil)
	c.register("w1", startWorker(t, respondWithName("w1")))
	if got := c.call("/", "x"); !strings.HasPrefix(got, "200 w1") {
		t.Errorf("got %q", got)
	}
	c.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	testenv.Eventually(t, "the health check names the setting", func() bool {
		return strings.Contains(c.UnreadyOf(t.Context(), "w1", appid.ID{Path: "/"}, false), "change protocol")
	})
	c.get("/").want(t, 503, "")
}

func TestHTTP1ClientWithHTTP2Worker(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	r.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		switch q.URL.Path {
		case "/hints":
			w.WriteHeader(103)
		case "/reset":
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, "%s %s %d %q %q", q.Proto, q.Host, len(body), q.Header["X-Forwarded-For"], q.Trailer["Sum"])
	})
	c, large := dial(t, r.addr), strings.Repeat("x", 300_000)
	for request, want := range map[string]string{
		"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\n\r\n":                                                   `HTTP/2.0 localhost 0 ["127.0.0.1"] []`,
		"PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 300000\r\n\r\n" + large:                                           " 300000 ",
		"PUT / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n493e0\r\n" + large + "\r\n0\r\n\r\n":            " 300000 ",
		"PUT / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\nTrailer: Sum\r\n\r\n2\r\nhi\r\n0\r\nSum: 7\r\n\r\n": ` 2 ["127.0.0.1"] ["7"]`,
	} {
		c.send(request)
		c.read("GET").want(t, 200, want)
	}
	c.send("HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\nGET /hints HTTP/1.1\r\nHost: localhost\r\n\r\n")
	c.read("HEAD").want(t, 200, "")
	c.read("GET").want(t, 103, "")
	c.read("GET").want(t, 200, "HTTP/2.0")
	r.get("/reset").want(t, 502, "")
}

func TestHTTP2RequestsDoNotBlockEachOther(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	var written, waiting atomic.Int64
	release := make(chan bool)
	w := r.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
		for piece := make([]byte, 64<<10); q.URL.Path == "/endless"; written.Add(int64(len(piece))) {
			if _, err := w.Write(piece); err != nil {
				return
			}
		}
		waiting.Add(1)
		<-release
	})
	dial(t, r.addr).send("GET /endless HTTP/1.1\r\nHost: localhost\r\n\r\n")
	testenv.Eventually(t, "the response has started", func() bool { return written.Load() > 0 })
	var clients sync.WaitGroup
	for range 59 {
		clients.Go(func() { r.get("/").want(t, 200, "") })
	}
	testenv.Eventually(t, "the requests are parked", func() bool { return waiting.Load() == 59 && r.parkedJobs() >= 59 })
	close(release)
	clients.Wait()
	// Each request has a connection, and a health check can have used further ones.
	if n := w.connections.Load(); n < 60 || n > 63 || written.Load() > 64<<20 {
		t.Errorf("%d connections, and %d bytes for a client that does not read", n, written.Load())
	}
}

// The Content-Type of a request neither makes a page count as failed nor lifts the limits on slow uploads.
func TestFalseGRPCCalls(t *testing.T) {
	testenv.SkipIfShort(t)
	c := startForCalls(t, func(c *Config) { c.Timeouts.Body, c.MaxSlowUploads = 300*time.Millisecond, 0 })
	c.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) { io.Copy(w, q.Body) })
	c.call("/", "page")
	testenv.Eventually(t, "the call completes", func() bool { return c.Stats().InFlight == 0 })
	if got := c.Requests(&requestlog.Query{Limit: 1}).Requests[0]; got.Status != 200 {
		t.Errorf("recorded %+v", got)
	}
	body, input := io.Pipe()
	defer input.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	resp, err := c.send(ctx, "application/grpc", "/", body)
	if err != nil || resp.Header.Get("Grpc-Status") != "4" {
		t.Errorf("a silent call: %v, %v", resp, err)
	}
}

// The worker reads every body here, but the proxy cannot know that.
func TestHTTP2ConnectionIsNotReusedIfBodyMayBeUnread(t *testing.T) {
	for name, x := range map[string]struct {
		mediaType    string
		size, status int
		reused       bool
	}{
		"short body, accepted":   {"text/plain", 100, 200, true},
		"short body, redirected": {"text/plain", 100, 399, true},
		"short body, rejected":   {"text/plain", 100, 400, false},
		"no body, rejected":      {"text/plain", 0, 400, true},
		"long body, accepted":    {"text/plain", 40_000, 200, false},
		"gRPC call, accepted":    {"application/grpc", 100, 200, true},
		"gRPC call, rejected":    {"application/grpc", 100, 400, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := startForCalls(t, nil)
			c.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
			peers := make(chan string, 2)
			c.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
				io.Copy(io.Discard, q.Body)
				if q.URL.Path == "/upload" {
					peers <- q.RemoteAddr
					w.WriteHeader(x.status)
				}
			})
			for range 2 {
				got := finish(c.send(t.Context(), x.mediaType, "/upload", strings.NewReader(strings.Repeat("x", x.size))))
				if !strings.HasPrefix(got, fmt.Sprint(x.status)) {
					t.Fatalf("got %q, want status %d", got, x.status)
				}
				testenv.Eventually(t, "the request completes", func() bool { return c.Stats().InFlight == 0 })
			}
			first, second := <-peers, <-peers
			if (first == second) != x.reused {
				t.Errorf("the requests came from %s and %s, want reuse = %t", first, second, x.reused)
			}
		})
	}
}

// The stream ends normally here, because the rest of the body follows the response headers.
func TestHTTP2ConnectionIsNotReusedAfterEarlyResponse(t *testing.T) {
	c := startForCalls(t, nil)
	c.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	c.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
		io.WriteString(w, q.RemoteAddr)
		w.(http.Flusher).Flush()
		io.Copy(io.Discard, q.Body)
	})
	body, input := io.Pipe()
	defer input.Close()
	resp, err := c.send(t.Context(), "text/plain", "/", body)
	input.Close()
	first := finish(resp, err)
	testenv.Eventually(t, "the request completes", func() bool { return c.Stats().InFlight == 0 })
	second := finish(c.send(t.Context(), "text/plain", "/", nil))
	if !strings.HasPrefix(first, "200 ") || !strings.HasPrefix(second, "200 ") || first == second {
		t.Errorf("got %q and %q, want responses from two connections", first, second)
	}
}

// The worker's small window blocks the final write of the body. On a busy host, the same state
// occurs if a worker responds before the goroutine that wrote the last byte is scheduled again.
func TestClientConnectionOutlivesAnUnfinishedFinalWrite(t *testing.T) {
	r := startProxy(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	started := make(chan struct{})
	r.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
		if q.Method == "POST" {
			close(started)
			q.Body.Read(make([]byte, 1))
		}
		io.WriteString(w, q.Method)
	}, func(s *http.Server) { s.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 100} })
	c := dial(t, r.addr)
	c.get().want(t, 200, "GET") // the replica now knows the worker's window
	c.send("POST / HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
	<-started
	c.send("3e8\r\n" + strings.Repeat("x", 1000) + "\r\n0\r\n\r\n")
	c.read("POST").want(t, 200, "POST")
	c.get().want(t, 200, "GET")
}

func TestHTTP2BodyOfKnownLengthCanArriveInParts(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	id, q := r.request()
	q.headers(":status: 200", "content-length: 2")
	q.send("a")
	r.client.Wait("the first part", func() bool { return r.client.Stream(id).Body == "a" })
	q.WriteData(q.stream, true, []byte("b"))
	if got := r.client.WaitResponse(id); !got.Complete || got.Body != "ab" {
		t.Errorf("got %+v", got)
	}
}

func TestShortHTTP2BodyIsAnError(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	id, q := r.request()
	q.headers(":status: 200", "content-length: 2")
	q.send("a")
	r.client.Wait("the first part", func() bool { return r.client.Stream(id).Body == "a" })
	q.WriteData(q.stream, true, nil)
	if got := r.client.WaitResponse(id); got.Complete {
		t.Errorf("got %+v", got)
	}
	if got := r.lastRecord(); !strings.Contains(got.Error, errShortBody.Error()) {
		t.Errorf("recorded %+v", got)
	}
}
