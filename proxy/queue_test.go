package proxy

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// patientQueue returns limits whose timeouts a test does not reach.
func patientQueue(perWorker, total, queue int) fsm.Concurrency {
	return fsm.Concurrency{PerWorker: perWorker, Total: total, Queue: queue, QueueTimeout: 600_000, NewSessionTimeout: 600_000}
}

func (r *rig) limit(c fsm.Concurrency) {
	settings := *r.state.Settings()
	settings.Applications = []fsm.Application{{Context: "/", OutlierDetection: true, Concurrency: c}}
	r.apply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, By: "ops", Settings: &settings})
}

// queued returns the requests that `quorate requests --in-flight` shows as queued.
func (r *rig) queued() (paths []string) {
	for _, x := range r.Requests(&requestlog.Query{InFlight: true, Limit: 100}).Requests {
		if strings.HasPrefix(x.Awaited(), "queued") {
			paths = append(paths, x.Path)
		}
	}
	return paths
}

// enqueue sends a request, with a session if worker is set, and waits until it is queued.
func (r *rig) enqueue(path, worker string) *rawClient {
	r.t.Helper()
	c, cookie := dial(r.t, r.addr), ""
	if worker != "" {
		cookie = "Cookie: JSESSIONID=x." + worker + "\r\n"
	}
	c.send("POST " + path + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n" + cookie + "\r\nhi")
	testenv.Eventually(r.t, path+" is queued", func() bool { return slices.Contains(r.queued(), path) })
	return c
}

func (r *rig) awaitFreeSlots(t *testing.T) {
	r.t.Helper()
	testenv.Eventually(r.t, "all slots are free", func() bool {
		m := gatherSeries(t, r.Proxy)
		for _, u := range r.cfg.Concurrency.Usage() {
			if u.InFlight+u.Queued > 0 {
				return false
			}
		}
		return r.Stats().InFlight == 0 && m["quorate_worker_pool_queue_length{worker=w1}"] == 0
	})
}

// forEachQueue runs a test with one slot on each worker, and a worker w1.
func forEachQueue(t *testing.T, test func(*testing.T, *rig, *gatedWorker)) {
	for _, kind := range []string{"pool", "per_worker", "both"} {
		t.Run(kind, func(t *testing.T) {
			r := runH2(t, func(c *Config) {
				c.MaxStreams = 100
				if c.Upstream.QueueTimeout = 10 * time.Minute; kind != "per_worker" {
					c.Upstream.MaxConnections = 1
				}
			})
			if kind != "pool" {
				r.limit(patientQueue(1, 0, 20_000))
			}
			test(t, r, startGatedWorker(t, r, "w1"))
			r.awaitFreeSlots(t)
		})
	}
}

func TestSessionsGoFirst(t *testing.T) {
	forEachQueue(t, func(t *testing.T, r *rig, w *gatedWorker) {
		clients := []*rawClient{w.occupy(), r.enqueue("/v1", ""), r.enqueue("/v2", ""), r.enqueue("/s1", "w1"), r.enqueue("/s2", "w1")}
		w.release <- true
		var order []string
		for _, c := range clients {
			c.read("GET").want(t, 200, "w1")
		}
		for _, q := range w.requests()[1:] {
			order = append(order, q.target()+" "+string(q.body))
		}
		if want := []string{"/s1 hi", "/s2 hi", "/v1 hi", "/v2 hi"}; !slices.Equal(order, want) {
			t.Errorf("the worker received %q, want %q", order, want)
		}
	})
}

func TestQueuedRequestsAreRoutedAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []fsm.Command{{Op: fsm.OpRemove, Route: "w1", Whole: true}, {Op: fsm.OpStop, Route: "w1", Whole: true}} {
		forEachQueue(t, func(t *testing.T, r *rig, w *gatedWorker) {
			busy, visitor, session := w.occupy(), r.enqueue("/v", ""), r.enqueue("/s", "w1")
			startGatedWorker(t, r, "w2")
			visitor.read("POST").want(t, 200, "w2")
			if got := r.queued(); !slices.Equal(got, []string{"/s"}) {
				t.Errorf("queued: %q", got)
			}
			r.apply(c)
			session.read("POST").want(t, 200, "w2")
			w.release <- true
			busy.read("GET").want(t, 200, "w1")
		})
	}
}

func TestWhyKnowsFullWorkers(t *testing.T) {
	forEachQueue(t, func(t *testing.T, r *rig, w *gatedWorker) {
		check := func(worker, step string, headers ...string) route.Request {
			t.Helper()
			in := r.Settings().Inspect(r.Table(), route.Request{Method: "GET"}, "localhost", "/", headers)
			facts := in.Headers.(inspectedRequest).Facts()
			if x := route.Explain(r.Table(), &facts); x.Outcome != worker || !strings.Contains(fmt.Sprint(x.Steps), step) {
				t.Errorf("why names %s after the steps %q, want %s and %q", x.Outcome, x.Steps, worker, step)
			}
			return facts
		}
		busy := w.occupy()
		check("w1", "w1 is full, and no equally eligible worker has capacity")
		startGatedWorker(t, r, "w2")
		for range 4 { // move the round-robin cursor through every position
			check("w1", "", "Cookie: JSESSIONID=x.w1")
			facts := check("w2", "")
			facts.IsFull, facts.MaxConnections = nil, 0
			d := route.Decide(r.Table(), &facts)
			d.Pass()
		}
		w.release <- true
		busy.read("GET").want(t, 200, "w1")
	})
}

func TestQueuedSessionLeavesAWorkerThatBecomesUnreachable(t *testing.T) {
	forEachQueue(t, func(t *testing.T, r *rig, w *gatedWorker) {
		busy, session := w.occupy(), r.enqueue("/s", "w1")
		startGatedWorker(t, r, "w2")
		w.l.Close() // the request in flight keeps its connection and its slot
		testenv.Eventually(t, "w1 is unreachable", r.workers.targetOf("w1").health.ConfirmDown)
		session.read("POST").want(t, 200, "w2")
		w.release <- true
		busy.read("GET").want(t, 200, "w1")
	})
}

func TestRemovingALimitAdmitsTheQueue(t *testing.T) {
	r := startProxy(t, nil)
	r.limit(patientQueue(0, 1, 10))
	startGatedWorker(t, r, "w1").occupy()
	clients := []*rawClient{r.enqueue("/v", ""), r.enqueue("/s", "w1")}
	r.limit(fsm.Concurrency{})
	for _, c := range clients {
		c.read("POST").want(t, 200, "w1")
	}
}

func TestRejections(t *testing.T) {
	r := startProxy(t, nil)
	limits := patientQueue(0, 1, 1)
	r.limit(limits)
	w := startGatedWorker(t, r, "w1")
	startGatedWorker(t, r, "w2")
	busy, visitor := w.occupy(), r.enqueue("/v", "")
	delays := map[int]bool{}
	rejected := func(a *clientResponse, cause error) {
		t.Helper()
		a.want(t, 503, msgOverloaded)
		seconds, _ := strconv.Atoi(a.Header.Get("Retry-After"))
		if delays[seconds] = true; seconds < 2 || seconds > 10 {
			t.Errorf("Retry-After: %q", a.Header.Get("Retry-After"))
		}
		testenv.Eventually(t, "the log has "+cause.Error(), func() bool {
			list := r.Requests(&requestlog.Query{Limit: 1}).Requests
			return len(list) > 0 && list[0].Error == cause.Error()
		})
	}
	for range 200 {
		rejected(r.get("/"), errQueueFull)
	}
	session := r.enqueue("/s", "w1")
	rejected(visitor.read("POST"), errQueueFull)

	limits.Queue, limits.QueueTimeout, limits.NewSessionTimeout = 5, 30, 30
	r.limit(limits)
	rejected(r.get("/"), errNewSessionTimeout)
	rejected(r.get("/", "Cookie: JSESSIONID=x.w2"), errQueueTimeout)
	w.release <- true
	busy.read("GET").want(t, 200, "w1")
	session.read("POST").want(t, 200, "w1")
	r.awaitFreeSlots(t)

	if u := r.cfg.Concurrency.Usage()[0]; !u.IsOverloaded() || u.RejectedSessions != 1 || u.LongestWait < 30 || len(delays) < 5 {
		t.Errorf("usage %+v, with the delays %v", u, delays)
	}
	r.wantLoggedOnce(t, "application overloaded")
	for name, value := range gatherSeries(t, r.Proxy) {
		if strings.HasPrefix(name, "quorate_worker_requests_total") && strings.Contains(name, "5xx") && value > 0 {
			t.Errorf("%s is %v", name, value)
		}
	}
}

func TestStreamsReleaseTheirSlots(t *testing.T) {
	for kind := range streamKinds {
		t.Run(kind, func(t *testing.T) {
			r := startStreams(t, kind, nil)
			r.limit(patientQueue(1, 1, 10))
			for range 3 {
				openStream(t, r, kind)
			}
			r.get("/").want(t, 200, "page")
		})
	}
}

func TestRetryExchangesItsSlot(t *testing.T) {
	r := startProxy(t, nil)
	r.limit(patientQueue(1, 1, 0))
	startGatedWorker(t, r, "w1").kill()
	startGatedWorker(t, r, "w2")
	r.get("/", "Cookie: JSESSIONID=x.w1").want(t, 200, "w2")
	r.awaitFreeSlots(t)
}

func testDisconnects(t *testing.T, n int) {
	heap := func() int64 {
		var m runtime.MemStats
		for range 3 { // sync.Pool keeps its contents for two collections
			runtime.GC()
		}
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	forEachQueue(t, func(t *testing.T, r *rig, w *gatedWorker) {
		busy := w.occupy()
		var queued, after [2]int64 // the first round fills the request log
		for round := range 2 {
			var clients []io.Closer
			for i := range n / 2 {
				c, err := net.Dial("tcp", r.addr)
				if err != nil {
					t.Fatal(err)
				}
				fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: localhost\r\n%s\r\n", strings.Repeat("Cookie: JSESSIONID=x.w1\r\n", i%2))
				clients = append(clients, c)
			}
			for range n / 200 {
				c := dialH2(t, r.addr, nil)
				for i := range uint32(100) {
					c.Request(2*i+1, true, "GET", "/")
				}
				clients = append(clients, c)
			}
			testenv.Eventually(t, "all requests are queued", func() bool {
				waiting := r.workers.targetOf("w1").slots.Len()
				for _, u := range r.cfg.Concurrency.Usage() {
					waiting += u.Queued
				}
				return waiting == n
			})
			queued[round] = heap()
			for _, c := range clients {
				c.Close()
			}
			testenv.Eventually(t, "the queue is empty", func() bool { return r.Stats().InFlight == 1 })
			after[round] = heap()
		}
		busy.SetDeadline(time.Now().Add(patience)) // its response could not come before
		w.release <- true
		busy.read("GET").want(t, 200, "w1")
		r.get("/").want(t, 200, "w1")
		if len(w.requests()) != 2 || (n >= 10_000 && after[1]-after[0] > (queued[1]-after[0])/10) {
			t.Errorf("the worker received %d requests, or the memory was not freed", len(w.requests()))
		}
		t.Logf("figure: %d queued requests: heap %d KiB before, %d KiB meanwhile, %d KiB afterwards", n, after[0]>>10, queued[1]>>10, after[1]>>10)
	})
}

func TestDisconnectedClientsLeaveTheQueue(t *testing.T) { testDisconnects(t, 200) }

func TestRemovingAWorkerFreesItsSlotsOfTheTotal(t *testing.T) {
	r := startProxy(t, nil)
	r.limit(patientQueue(0, 1, 10))
	hung := startGatedWorker(t, r, "w1")
	startGatedWorker(t, r, "w2")
	busy, waiting := hung.occupy(), r.enqueue("/s", "w2")
	r.apply(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	waiting.read("POST").want(t, 200, "w2")
	hung.release <- true
	busy.read("GET").want(t, 200, "w1")
	r.awaitFreeSlots(t)
}

func TestDrainCountsQueuedSessions(t *testing.T) {
	r := startProxy(t, nil)
	r.limit(patientQueue(0, 1, 10))
	other := startGatedWorker(t, r, "w1")
	startGatedWorker(t, r, "w2")
	r.apply(fsm.Command{Op: fsm.OpDrain, Route: "w2"})
	busy, waiting := other.occupy(), r.enqueue("/s", "w2")
	if got := r.Draining(); len(got) != 1 || got[0].Requests != 1 {
		t.Errorf("the drains are %+v, want one with a request", got)
	}
	queuedAt := r.Uptime()
	testenv.Eventually(t, "the waiting session counts as activity", func() bool {
		_, last := r.Table().Use("w2", "")
		return last > queuedAt
	})
	other.release <- true
	busy.read("GET").want(t, 200, "w1")
	waiting.read("POST").want(t, 200, "w2")
	testenv.Eventually(t, "the drain has no requests", func() bool { return r.Draining()[0].Requests == 0 })
}
