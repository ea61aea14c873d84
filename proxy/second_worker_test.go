package proxy

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func respondWithStatus(status int) func(net.Conn, *receivedRequest) bool {
	return respondWith(fmt.Sprintf("HTTP/1.1 %d Failed\r\nContent-Length: 6\r\n\r\nbroken", status))
}

func TestServerErrorIsRepeatedOnlyIfThatIsSafe(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: localhost\r\n"
	for name, c := range map[string]struct {
		status     int
		request    string
		change     func(*rig)
		isRepeated bool
	}{
		"500":              {status: 500, request: get + "\r\n", isRepeated: true},
		"503":              {status: 503, request: get + "\r\n", isRepeated: true},
		"501":              {status: 501, request: get + "\r\n"},
		"404":              {status: 404, request: get + "\r\n"},
		"POST":             {status: 500, request: "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n"},
		"PUT with a body":  {status: 500, request: "PUT / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nhi"},
		"session":          {status: 500, request: get + "Cookie: JSESSIONID=1.bad\r\n\r\n"},
		"expected failure": {status: 500, request: get + "\r\n", change: func(r *rig) { r.setRules(fsm.Rule{Judge: new(false)}) }},
		"no retries":       {status: 500, request: get + "\r\n", change: func(r *rig) { r.changeUpstream(func(u *Upstream) { u.Retry.Max = new(0) }) }},
	} {
		t.Run(name, func(t *testing.T) {
			r := startProxy(t, nil)
			r.raiseSchema()
			bad, good := startWorker(t, respondWithStatus(c.status)), startWorker(t, respondWithName("good"))
			r.register("bad", bad)
			r.register("good", good)
			r.setLoad("good", 0) // a standby, so that the first attempt fails
			if c.change != nil {
				c.change(r)
			}
			if c.isRepeated {
				r.do(c.request).want(t, 200, "good")
			} else {
				r.do(c.request).want(t, c.status, "broken")
			}
			if len(bad.requests()) != 1 || (len(good.requests()) == 1) != c.isRepeated {
				t.Errorf("the workers have received %d and %d requests", len(bad.requests()), len(good.requests()))
			}
		})
	}
}

func TestPageThatFailsEverywhereRunsAtMostTwice(t *testing.T) {
	r := startProxy(t, nil)
	var arrivals atomic.Int32
	for i := range 4 {
		r.register(fmt.Sprint("w", i), startWorker(t, func(c net.Conn, q *receivedRequest) bool {
			arrivals.Add(1)
			return respondWithStatus(500)(c, q)
		}), func(c *fsm.NodeConfig) { c.MaxAttempts = 3 })
	}
	r.get("/").want(t, 500, "broken")
	if n := arrivals.Load(); n != 2 {
		t.Errorf("the first request has arrived %d times", n)
	}
	for range 4 {
		r.get("/").want(t, 500, "broken")
	}
	arrivals.Store(0)
	for range 10 {
		r.get("/").want(t, 500, "broken")
	}
	if n := arrivals.Load(); n != 10 {
		t.Errorf("after all workers have failed, 10 requests have arrived %d times", n)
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

func TestRequestWithoutASessionLeavesASilentWorker(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	r := startProxy(t, checkOnDemand)
	paused := r.startPausable("frozen")
	r.register("w2", startWorker(t, respondWithName("w2")))
	r.setLoad("w2", 1)
	paused.Store(true)
	post := dial(t, r.addr)
	post.send("POST / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=1.frozen\r\nContent-Length: 0\r\n\r\n")
	frozen := r.Table().Node("frozen")
	for before := frozen.Elected(); frozen.Elected() < before+2 && frozen.SilentSince.Load() == nil; {
		r.get("/").want(t, 200, "w2")
	}
	if n := r.stats.counts.Value(countRetries); n != 1 {
		t.Errorf("%d requests have left their worker, want only the GET", n)
	}
}

// Another worker would respond with 401, because only the first one's connection has the login.
func TestServerErrorOnAConnectionWithALoginIsNotRepeated(t *testing.T) {
	r := startProxy(t, nil)
	r.register("w1", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		if strings.Contains(q.line, "/broken") {
			return respondWithStatus(500)(c, q)
		}
		return respondWithName("w1")(c, q)
	}))
	r.register("w2", startWorker(t, respondWithStatus(401)))
	r.setLoad("w2", 0)
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\nAuthorization: Negotiate alice\r\n\r\n")
	c.read("GET").want(t, 200, "w1")
	c.send("GET /broken HTTP/1.1\r\nHost: localhost\r\n\r\n")
	c.read("GET").want(t, 500, "broken")
}

// The response can arrive between the decision to leave and the last read.
func TestRequestStaysOnceItsSilentWorkerHasResponded(t *testing.T) {
	x := startProxy(t, nil).newExchange()
	x.trip = roundTrip{x: x, isLeaving: true}
	if err := x.trip.checkSilence(time.Now()); err != errWorkerSilent {
		t.Errorf("without a response, the result is %v", err)
	}
	x.timing.firstByte = time.Second
	if err := x.trip.checkSilence(time.Now()); err != nil {
		t.Errorf("the response is aborted with %q", err)
	}
}

func TestServerErrorIsRelayedWhenTheRetryBudgetIsUsedUp(t *testing.T) {
	r := startProxy(t, nil)
	r.register("bad", startWorker(t, respondWithStatus(500)))
	r.register("good", startWorker(t, respondWithName("good")))
	r.setLoad("good", 0)
	r.get("/").want(t, 200, "good")
	budget := &r.stats.forBalancer(r.state.Node("bad").Config.Balancer).budget
	testenv.Eventually(t, "a request finds the budget used up", func() bool {
		for budget.Spend(r.Settings().Upstream.Retry.Budget) {
		}
		return r.get("/").StatusCode == 500
	})
}

func TestRetryAfterAServerErrorTakesNoTurn(t *testing.T) {
	r := startProxy(t, nil)
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, func(c net.Conn, q *receivedRequest) bool {
			if strings.Contains(q.line, "/bad") {
				return respondWithStatus(500)(c, q)
			}
			return respondWithName(name)(c, q)
		}))
	}
	first := r.get("/").text
	r.get("/bad").want(t, 500, "broken") // on the other worker, and then on the first
	r.get("/").want(t, 200, first)
	if n := r.stats.counts.Value(countRetries); n != 1 {
		t.Errorf("%d retries", n)
	}
}
