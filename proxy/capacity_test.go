package proxy

import (
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/testenv"
)

// gatedWorker responds with its name. A request for /block first waits for a value on the release
// channel.
type gatedWorker struct {
	*worker
	r       *rig
	name    string
	release chan bool
}

func startGatedWorker(t *testing.T, r *rig, name string) *gatedWorker {
	w := &gatedWorker{r: r, name: name, release: make(chan bool)}
	w.worker = startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if q.target() == "/block" {
			<-w.release
		}
		return respondWithName(name)(c, q)
	})
	t.Cleanup(func() { close(w.release) })
	r.register(name, w.worker)
	return w
}

// occupy sends a request that takes one of the worker's connections.
func (w *gatedWorker) occupy() *rawClient {
	before := len(w.requests())
	c := dial(w.t, w.r.addr)
	c.send("GET /block HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x." + w.name + "\r\n\r\n")
	testenv.Eventually(w.t, "the request arrives", func() bool { return len(w.requests()) > before })
	return c
}

func (r *rig) awaitQueued(name fsm.JVMRoute, n int) {
	r.t.Helper()
	testenv.Eventually(r.t, "requests queue", func() bool { return r.workers.targetOf(name).slots.Len() == n })
}

func runWithPoolLimit(t *testing.T, limit int, queueTimeout time.Duration) *rig {
	return startProxy(t, func(c *Config) { c.Upstream.MaxConnections, c.Upstream.ConnectTimeout = limit, queueTimeout })
}

func TestNewSessionsSkipAFullWorker(t *testing.T) {
	r := runWithPoolLimit(t, 2, patience)
	full := startGatedWorker(t, r, "w1")
	others := []*gatedWorker{startGatedWorker(t, r, "w2"), startGatedWorker(t, r, "w3")}
	full.occupy()
	full.occupy()
	for range 10 {
		r.do("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi").want(t, 200, "")
		testenv.Eventually(t, "the request completes", func() bool { return r.Stats().InFlight == 2 })
	}
	if a, b, selected := len(others[0].requests()), len(others[1].requests()), r.Counters("w1").Elected; a != 5 || b != 5 || selected != 2 {
		t.Errorf("w2 got %d requests, w3 got %d, and w1 was selected %d times; want 5, 5 and 2", a, b, selected)
	}

	sticky := dial(t, r.addr)
	sticky.send("GET / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\n\r\n")
	r.awaitQueued("w1", 1)
	full.release <- true
	sticky.read("GET").want(t, 200, "w1")
}

func TestFullPrimaryQueuesBeforeUsingTheStandby(t *testing.T) {
	r := runWithPoolLimit(t, 1, patience)
	primary := startGatedWorker(t, r, "w1")
	startGatedWorker(t, r, "standby")
	r.setLoad("standby", 0)
	primary.occupy()
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	r.awaitQueued("w1", 1)
	primary.release <- true
	c.read("GET").want(t, 200, "w1")
}

func TestQueueTimeout(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := runWithPoolLimit(t, 1, time.Second)
	primary := startGatedWorker(t, r, "w1")
	startGatedWorker(t, r, "standby")
	r.setLoad("standby", 0)
	if pools := r.SaturatedPools(); len(pools) != 0 {
		t.Errorf("saturated without traffic: %v", pools)
	}
	primary.occupy()
	var clients sync.WaitGroup
	clients.Go(func() { r.get("/").want(t, 200, "standby") })
	clients.Go(func() { r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 503, msgNoWorker) })
	clients.Wait()

	if pools := r.SaturatedPools(); !(len(pools) > 0 && pools[0].Worker == "w1") {
		t.Errorf("saturated pools: %v", pools)
	}
	metrics := gatherSeries(t, r.Proxy)
	if s, n := metrics["quorate_worker_pool_saturated{worker=w1}"], metrics["quorate_worker_pool_timeouts_total{worker=w1}"]; s != 1 || n != 2 {
		t.Errorf("saturated %v with %v timeouts, want 1 with 2", s, n)
	}
	r.wantLoggedOnce(t, "upstream.pool.max_connections")
	testenv.Eventually(t, "the failure names the worker", func() bool {
		return slices.ContainsFunc(r.Requests(&requestlog.Query{Limit: 9}).Requests, func(x requestlog.Request) bool { return x.Status == 503 && x.Worker == "w1" })
	})
}

func TestPoolStaysSaturatedAfterTheRequestCompletes(t *testing.T) {
	r := runWithPoolLimit(t, 1, patience)
	w := startGatedWorker(t, r, "w1")
	c := w.occupy()
	full := r.SaturatedPools()
	w.release <- true
	c.read("GET").want(t, 200, "w1")
	testenv.Eventually(t, "the request completes", func() bool { return r.InFlight("w1", "/") == 0 })
	if after := r.SaturatedPools(); len(full) != 1 || len(after) != 1 || after[0] != full[0] {
		t.Errorf("saturated pools: %v while the pool is full, and %v afterwards", full, after)
	}
}

func TestSaturationExpires(t *testing.T) {
	var s saturation
	start := time.Now()
	for _, step := range []struct {
		at    time.Duration
		full  bool
		since time.Duration // the expected start of saturation in seconds; -1 if not saturated
	}{{0, false, -1}, {1, true, 1}, {5, true, 1}, {15, false, 1}, {16, false, -1}, {17, true, 17}, {60, true, 60}} {
		want := start.Add(step.since * time.Second)
		if step.since < 0 {
			want = time.Time{}
		}
		if got := s.observe(step.full, start.Add(step.at*time.Second)); !got.Equal(want) {
			t.Errorf("%+v: saturated since %v", step, got.Sub(start))
		}
	}
}

// After a burst, surplus idle connections are closed. A worker with one thread per connection needs
// those threads to serve other replicas.
func TestSurplusConnectionsCloseAfterABurst(t *testing.T) {
	const burst = 3 * defaultMaxIdle
	r := startProxy(t, nil)
	w := startGatedWorker(t, r, "w1")
	var clients []*rawClient
	for range burst {
		clients = append(clients, w.occupy())
	}
	for range burst {
		w.release <- true
	}
	for _, c := range clients {
		c.read("GET").want(t, 200, "w1")
	}
	testenv.Eventually(t, "the requests complete", func() bool { return r.Stats().InFlight == 0 })
	pool := r.workers.upstream(r.workers.targetOf("w1")).pool
	pool.Sweep(time.Now())
	pool.Sweep(time.Now())
	testenv.Eventually(t, "the surplus is closed", func() bool { return pool.Stats().Open <= defaultMaxIdle })
	if open := pool.Stats().Open; open != defaultMaxIdle {
		t.Errorf("%d connections stay open, want %d", open, defaultMaxIdle)
	}
}

func TestStreamsDoNotUseUpThePool(t *testing.T) {
	testenv.SkipIfShort(t)
	for kind := range streamKinds {
		t.Run(kind, func(t *testing.T) {
			r := startStreams(t, kind, func(c *Config) { c.Upstream.MaxConnections = 2 })
			var streams []*rawClient
			for range 5 {
				c, _ := openStream(t, r, kind)
				streams = append(streams, c)
			}
			node := r.Table().Node("w1")
			if node.Full(1) {
				t.Error("streams count towards the connection limit")
			}
			r.get("/").want(t, 200, "page")
			for _, c := range streams {
				c.Conn.(*net.TCPConn).SetLinger(0)
				c.Close()
			}
			testenv.Eventually(t, "the streams close", func() bool { return r.Stats().InFlight == 0 })
			if s := r.workers.upstream(r.workers.targetOf("w1")).pool.Stats(); s.Open != s.Idle || node.Full(1) {
				t.Errorf("the pool's accounting is wrong afterwards: %+v", s)
			}
		})
	}
}

// Only event streams are exempt from the worker's connection limit. A slow download still counts
// towards it.
func TestSlowDownloadKeepsItsPoolSlot(t *testing.T) {
	r := runWithPoolLimit(t, 1, patience)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/csv\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
		q.r.ReadByte()
		return false
	}))
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if _, err := http.ReadResponse(c.r, nil); err != nil {
		t.Fatal(err)
	}
	if !r.Table().Node("w1").Full(1) {
		t.Error("the download does not count towards the connection limit")
	}
}
