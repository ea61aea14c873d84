package proxy

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/test/testenv"
)

func respondWithStatus(status int) func(net.Conn, *receivedRequest) bool {
	return respondWith(fmt.Sprintf("HTTP/1.1 %d Failed\r\nContent-Length: 6\r\n\r\nbroken", status))
}

func TestServerErrorIsNeverRepeated(t *testing.T) {
	for _, status := range []int{500, 502, 503, 504} {
		for _, method := range []string{"GET", "PUT", "DELETE", "OPTIONS", "POST"} {
			r := startProxy(t, nil)
			bad, good := startWorker(t, respondWithStatus(status)), startWorker(t, respondWithName("good"))
			r.register("bad", bad)
			r.register("good", good)
			r.setLoad("good", 0) // a standby, which only a second attempt would reach
			r.do(method+" /confirm HTTP/1.1\r\nHost: localhost\r\n\r\n").want(t, status, "broken")
			if len(bad.requests()) != 1 || len(good.requests()) != 0 {
				t.Errorf("%s with %d: the workers have received %d and %d requests", method, status, len(bad.requests()), len(good.requests()))
			}
		}
	}
}

// countResponses requests the paths in turn, and counts the bodies of the responses to the first path. The
// requests share a connection, so that each outcome is recorded before the next request.
func (r *rig) countResponses(rounds int, paths ...string) map[string]int {
	c, counts := dial(r.t, r.addr), map[string]int{}
	for range rounds {
		for i, path := range paths {
			c.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
			if text := c.read("GET").text; i == 0 {
				counts[text]++
			}
		}
	}
	return counts
}

// failPaths responds with 500 to the requests that contain a text, and with the name to all others.
func failPaths(text, name string) func(net.Conn, *receivedRequest) bool {
	return func(c net.Conn, q *receivedRequest) bool {
		if strings.Contains(q.line, text) {
			return respondWithStatus(500)(c, q)
		}
		return respondWithName(name)(c, q)
	}
}

func TestNewSessionsAvoidAWorkerThatFailsPagesAndServesScripts(t *testing.T) {
	r := startProxy(t, nil)
	r.register("bad", startWorker(t, failPaths("/page", "bad")))
	r.register("good", startWorker(t, respondWithName("good")))
	began := time.Now()
	got := r.countResponses(30, "/page", "/app.js", "/app.js")
	if allowed := 2 + int(time.Since(began)/time.Second); got["broken"] < 2 || got["broken"] > allowed {
		t.Errorf("the responses are %v, want two failures and at most one more every second", got)
	}
}

func TestOnePageAtATimeTriesAWorkerThatFailsSlowly(t *testing.T) {
	t.Parallel()
	r := startProxy(t, nil)
	release := make(chan struct{})
	defer close(release)
	r.register("bad", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if strings.Contains(q.line, "/slow") {
			<-release
		}
		return failPaths("/page", "bad")(c, q)
	}))
	r.register("good", startWorker(t, respondWithName("good")))
	r.setApplication(fsm.Application{IgnoresLag: true})
	r.countResponses(4, "/page")
	testenv.Eventually(t, "the pause to end", func() bool { return r.countResponses(2, "/app.js")["bad"] > 0 })

	began, bad := time.Now(), r.Table().Node("bad")
	before := bad.Elected() + r.Table().Node("good").Elected()
	for i := range uint64(10) {
		dial(t, r.addr).send("GET /slow HTTP/1.1\r\nHost: localhost\r\n\r\n")
		testenv.Eventually(t, "the request to be routed", func() bool { return bad.Elected()+r.Table().Node("good").Elected() > before+i })
	}
	if got, allowed := bad.InFlight(), 1+int64(time.Since(began)/time.Second); got < 1 || got > allowed {
		t.Errorf("%d pages are trying the worker, want one for each second", got)
	}
}

func TestFailingScriptsMoveNoNewSession(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, failPaths(".js", "w1")))
	r.register("w2", startWorker(t, respondWithName("w2")))
	r.setApplication(fsm.Application{IgnoresLag: true})
	if got := r.countResponses(20, "/app.js"); got["broken"] != 10 {
		t.Errorf("the responses are %v", got)
	}
}

func TestWorkerWithoutContentAttractsNoRequestsFromABusyWorker(t *testing.T) {
	for response, wantsMore := range map[string]bool{
		"200 OK\r\nContent-Length: 4\r\n\r\nidle":                        true,
		"200 OK\r\nContent-Length: 0\r\n\r\n":                            false,
		"302 Found\r\nLocation: /error\r\nContent-Length: 4\r\n\r\nidle": false,
		"404 Not Found\r\nContent-Length: 4\r\n\r\nidle":                 false,
	} {
		r := startProxy(t, nil)
		r.register("idle", startWorker(t, respondWith("HTTP/1.1 "+response)))
		r.register("busy", startWorker(t, respondWithName("busy")))
		r.setApplication(fsm.Application{LeastRequests: true})
		r.countResponses(40, "/")
		r.Table().Node("busy").AddStreams(-100) // which leaves a hundred requests in flight
		if got := r.countResponses(20, "/")["busy"]; (wantsMore && got != 0) || (!wantsMore && got != 10) {
			t.Errorf("beside %q, the busy worker has received %d of 20 requests", response, got)
		}
	}
}

func TestSessionWaitsWhileOnlyItsWorkerFails(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	var isFailing [2]atomic.Bool
	var failedChecks [2]atomic.Int32
	for i, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, func(c net.Conn, q *receivedRequest) bool {
			if !isFailing[i].Load() {
				return respondWithName(name)(c, q)
			}
			if strings.Contains(q.line, "/health") {
				failedChecks[i].Add(1)
			}
			return respondWithStatus(500)(c, q)
		}))
	}
	// With this interval, only failed requests start a check.
	r.setApplication(fsm.Application{HealthCheck: fsm.HealthCheck{Path: "/health", Interval: time.Hour.Milliseconds(), Timeout: 30_000, Rise: 1, Fall: 3}})
	testenv.Eventually(t, "the first checks", func() bool {
		for d := range r.Table().Deployments() {
			if d.Context.AwaitsCheck() {
				return false
			}
		}
		return true
	})
	fail := func(i int) {
		isFailing[i].Store(true)
		route := fmt.Sprint("w", i+1)
		r.get("/", "Cookie: JSESSIONID=1."+route).want(t, 500, "broken")
		testenv.Eventually(t, "a prompt check", func() bool {
			for d := range r.Table().Deployments() {
				if d.Node.Route == route {
					return d.Context.FailsUsersAndCheck()
				}
			}
			return false
		})
	}

	fail(0)
	c := r.sendAndAwaitWaiting("POST /", "Cookie: JSESSIONID=1.w1")
	isFailing[0].Store(false)
	c.read("POST").want(t, 200, "w1")

	fail(0)
	c = r.sendAndAwaitWaiting("POST /", "Cookie: JSESSIONID=1.w1")
	isFailing[1].Store(true)
	r.get("/", "Cookie: JSESSIONID=1.w2").want(t, 500, "broken")
	c.read("POST").want(t, 500, "broken") // no other worker does better
}

func TestRequestStaysOnASilentWorkerWhileNewSessionsAvoidIt(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, checkOnDemand)
	paused := r.startPausable("frozen")
	other := startWorker(t, respondWithName("w2"))
	r.register("w2", other)
	r.setLoad("w2", 0)
	paused.Store(true)
	export := dial(t, r.addr)
	export.send("GET /export HTTP/1.1\r\nHost: localhost\r\n\r\n")
	frozen := r.Table().Node("frozen")
	testenv.Eventually(t, "the request to reach its worker", func() bool { return frozen.InFlight() == 1 })
	r.setLoad("w2", 100)
	testenv.Eventually(t, "the request to note the silence", func() bool { return frozen.HasFallenSilent(time.Now().UnixNano()) })
	for range 4 {
		r.get("/").want(t, 200, "w2")
	}
	testenv.Eventually(t, "a long silence", func() bool { return frozen.Obstacles().Has(eligibility.Silent) })
	if n := r.stats.counts.Value(countRetries); n != 0 || frozen.InFlight() != 1 || len(other.requests()) != 4 {
		t.Errorf("%d retries, and the other worker has received %d requests", n, len(other.requests()))
	}
}
