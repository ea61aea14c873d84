package proxy

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

const sessionOfW1 = "Cookie: JSESSIONID=x.w1"

// startPausable registers a worker that responds to nothing while the result is set.
func (r *rig) startPausable(name string) (paused *atomic.Bool) {
	paused = new(atomic.Bool)
	r.register(name, startWorker(r.t, func(c net.Conn, q *receivedRequest) bool {
		return paused.Load() || respondWithName(name)(c, q)
	}))
	return paused
}

// impatient makes a worker silent after one check, and unreachable after two seconds.
func impatient(c *Config) {
	checkOnDemand(c)
	c.Upstream.Health.Timeout, c.Upstream.ResponseTimeout = 700*time.Millisecond, 2*time.Second
}

// awaitSuspect repeats a check until the worker is suspect.
func (r *rig) awaitSuspect(name fsm.JVMRoute, check func(context.Context, fsm.JVMRoute) error) {
	r.t.Helper()
	testenv.Eventually(r.t, string(name)+" to be suspect", func() bool { return check(r.t.Context(), name) != nil })
}

func TestUnhealthyWorkerKeepsItsSessionsButADeadOneDoesNot(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { checkOnDemand(c); c.Upstream.Health.Probe = "get" })
	w1 := startWorker(t, respondWith("HTTP/1.1 503 No\r\nContent-Length: 2\r\n\r\nw1"))
	r.register("w1", w1)
	r.register("w2", startWorker(t, respondWithName("w2")))
	r.awaitSuspect("w1", r.Check)
	for range 2 {
		r.get("/").want(t, 200, "w2")
	}
	r.get("/", sessionOfW1).want(t, 503, "w1")
	w1.kill()
	r.get("/", sessionOfW1).want(t, 200, "w2")
	tried := r.Counters("w1").Elected
	if r.get("/", sessionOfW1).want(t, 200, "w2"); r.Counters("w1").Elected != tried {
		t.Error("the dead worker was tried again")
	}
}

func TestSessionsOfAWorkerThatDoesNotRespond(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for name, c := range map[string]struct {
		sendsStatus, isShared bool
		want                  string
	}{
		"silent in every way":      {want: "w2"},
		"sends STATUS":             {sendsStatus: true, want: "w1"},
		"the other recovers first": {isShared: true, want: "w1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startProxy(t, impatient)
			w1, w2, check := r.startPausable("w1"), r.startPausable("w2"), r.Check
			if c.sendsStatus {
				check = r.CheckAfterStatus
			}
			w1.Store(true)
			if c.isShared {
				w2.Store(true)
				r.awaitSuspect("w2", check)
			}
			r.awaitSuspect("w1", check)
			w2.Store(false)
			r.get("/", "Cookie: JSESSIONID=x.w2").want(t, 200, "w2")
			w1.Store(false)
			r.get("/", sessionOfW1).want(t, 200, c.want)
		})
	}
}

// The silence counts from the request, which began before the check.
func TestReloadAfterATimeoutLeavesAFrozenWorker(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, func(c *Config) { impatient(c); c.Upstream.ResponseTimeout = 4 * time.Second })
	r.startPausable("w1").Store(true)
	r.startPausable("w2")
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\n" + sessionOfW1 + "\r\n\r\n")
	time.Sleep(time.Second)
	r.Check(t.Context(), "w1")
	if got := c.read("GET"); got.StatusCode != 504 {
		t.Fatalf("got %d, want 504", got.StatusCode)
	}
	r.get("/", sessionOfW1).want(t, 200, "w2")
}

func TestAJPSessionWaitsForAPausedWorkerAndLeavesAFrozenOne(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	const pooled = 3
	// A request that has waited for a second has its worker checked. That check must outlast the request.
	r := startProxy(t, func(c *Config) { impatient(c); c.Upstream.Health.Timeout = c.Upstream.ResponseTimeout })
	var arrived, ignored atomic.Int64
	w1 := startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
		arrived.Add(1)
		for arrived.Load() < pooled && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		return c.writePackets(ajptest.Head(200), ajptest.Body("w1"), ajptest.End)
	})
	r.register("w1", w1.worker, isAJP, func(n *fsm.NodeConfig) { n.Ping = 500 })
	r.startPausable("w2")
	var clients sync.WaitGroup
	for range pooled {
		clients.Go(func() { r.get("/", sessionOfW1).want(t, 200, "w1") })
	}
	clients.Wait()
	testenv.Eventually(t, "idle connections", func() bool { return r.Stats().InFlight == 0 })

	w1.setPingHandler(func(c *ajpConn) bool {
		if c.nth > 0 {
			ignored.Add(1)
			return true
		}
		return c.writePackets(ajptest.Pong)
	})
	if r.get("/", sessionOfW1).want(t, 200, "w1"); ignored.Load() != 1 {
		t.Errorf("the request waited on %d pooled connections, want 1", ignored.Load())
	}

	// Pooled connections are closed, so that the request waits only once.
	w1.setPingHandler(func(c *ajpConn) bool { return c.nth == 0 })
	if got := r.get("/", sessionOfW1); got.StatusCode != 504 {
		t.Errorf("without an unanswered check, got %d, want 504", got.StatusCode)
	}
	r.Check(t.Context(), "w1")
	r.get("/", sessionOfW1).want(t, 200, "w2")
}
