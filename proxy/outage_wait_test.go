package proxy

import (
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

// startPatient starts a proxy whose requests would wait for longer than a test's client does.
func startPatient(t *testing.T) *rig {
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour })
	r.raiseSchema()
	return r
}

func (r *rig) tell(op fsm.Op, worker fsm.JVMRoute, path fsm.Path) {
	r.apply(fsm.Command{Op: op, Origin: fsm.FromWorker, Route: worker, Aliases: []string{"localhost"}, Contexts: []fsm.Path{path}})
}

func (r *rig) waitingCount() (n int) {
	for _, requests := range r.WaitingRequests() {
		n += requests
	}
	return n
}

// sendAndAwaitWaiting sends a request with a body, and returns when it waits for a worker.
func (r *rig) sendAndAwaitWaiting(requestLine string, headers ...string) *rawClient {
	r.t.Helper()
	before := r.waitingCount()
	c := dial(r.t, r.addr)
	c.send(strings.Join(append([]string{requestLine + " HTTP/1.1", "Host: localhost", "Content-Length: 2"}, headers...), "\r\n") + "\r\n\r\nhi")
	testenv.Eventually(r.t, "the request waits", func() bool { return r.waitingCount() == before+1 })
	return c
}

func (r *rig) wantWaitResults(want string) {
	r.t.Helper()
	testenv.Eventually(r.t, "the waits to end as "+want, func() bool {
		r.waiting.mu.Lock()
		defer r.waiting.mu.Unlock()
		var got []string
		for result, n := range r.waiting.ended {
			if n > 0 {
				got = append(got, fmt.Sprint(n, " ", waitResults[result]))
			}
		}
		return strings.Join(got, ", ") == want && r.waiting.total == 0
	})
}

// explain returns what `quorate why` says about the wait of a request from the tests' address.
func (r *rig) explain(path string, headers ...string) WaitExplanation {
	table := r.Table()
	in := r.Settings().Inspect(table, route.Request{Method: "POST", Client: netip.MustParseAddr("127.0.0.1")}, "localhost", path, headers)
	f := in.Headers.(inspectedRequest).Facts()
	d := route.Explain(table, &f).Decision
	return in.ExplainWait(table, f, &d)
}

func (r *rig) explainWait(path string) string { return r.explain(path).Detail }

func TestRequestWaitsForTheOnlyWorker(t *testing.T) {
	t.Parallel()
	removeAll := fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true}
	for name, leave := range map[string]func(*rig){
		"disabled":            func(r *rig) { r.tell(fsm.OpDisable, "w1", "/shop") },
		"stopped":             func(r *rig) { r.tell(fsm.OpStop, "w1", "/shop") },
		"reports a fault":     func(r *rig) { r.setLoad("w1", -1) },
		"undeployed, below /": func(r *rig) { r.tell(fsm.OpRemove, "w1", "/shop") },
		"shut down":           func(r *rig) { r.apply(removeAll) },
		"shut down, with min_workers": func(r *rig) {
			r.setApplicationList(fsm.Application{Context: "/shop", MinWorkers: 1})
			r.apply(removeAll)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, w := startPatient(t), startWorker(t, respondWithName("w1"))
			r.register("w1", w)
			r.tell(fsm.OpEnable, "w1", "/shop")
			r.get("/shop/").want(t, 200, "w1")
			testenv.Eventually(t, "the first user", func() bool { return r.HasHadUsers(appid.ID{Path: "/shop"}) })
			if got := r.explainWait("/shop/"); got != "" {
				t.Errorf("with a worker, the explanation is %q", got)
			}

			config := r.state.Node("w1").Config
			leave(r)
			c := r.sendAndAwaitWaiting("POST /shop/order")
			if got := r.WaitingRequests(); got[appid.ID{Path: "/shop"}] != 1 || !strings.Contains(r.explainWait("/shop/"), "waits for up to") {
				t.Errorf("the waiting requests are %v, and the explanation is %q", got, r.explainWait("/shop/"))
			}
			r.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &config})
			r.tell(fsm.OpEnable, "w1", "/")
			r.tell(fsm.OpEnable, "w1", "/shop")
			r.setLoad("w1", 100)
			c.read("POST").want(t, 200, "w1")
			if got := w.requests(); len(got) != 2 || got[1].body != "hi" {
				t.Errorf("the worker has received %d requests", len(got))
			}
			r.wantWaitResults("1 forwarded")
			testenv.Eventually(t, "the wait in the request's record", func() bool {
				return slices.ContainsFunc(r.Requests(&requestlog.Query{Limit: 2}).Requests, func(q requestlog.Request) bool { return q.Queued > 0 })
			})
		})
	}
}

func TestRequestWaitsForAnAddressThatRefusesConnections(t *testing.T) {
	t.Parallel()
	r, w := startPatient(t), startWorker(t, respondWithName("w1"))
	r.register("w1", w, func(c *fsm.NodeConfig) { c.Fixed = true })
	w.kill()
	c := r.sendAndAwaitWaiting("POST /order")
	l, err := net.Listen("tcp", w.addr)
	if err != nil {
		t.Fatal(err)
	}
	successor := startWorkerOn(t, l, respondWithName("w1"))
	c.read("POST").want(t, 200, "w1")
	if got := successor.requests(); len(got) != 1 || got[0].body != "hi" {
		t.Errorf("the worker has received %d requests", len(got))
	}
}

func TestRequestDoesNotWaitForWhatIsNotExpectedBack(t *testing.T) {
	t.Parallel()
	order := func(op fsm.Op) fsm.Command {
		return fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: "w1"}
	}
	for name, c := range map[string]struct {
		leave  func(*rig)
		status int
	}{
		"held":             {func(r *rig) { r.apply(order(fsm.OpHold)) }, 503},
		"drained":          {func(r *rig) { r.apply(order(fsm.OpDrain)) }, 503},
		"held and stopped": {func(r *rig) { r.apply(order(fsm.OpHold)); r.tell(fsm.OpStop, "w1", "/") }, 503},
		"held and removed": {func(r *rig) { r.apply(order(fsm.OpHold)); r.tell(fsm.OpRemove, "w1", "/") }, 404},
		"expired":          {func(r *rig) { r.apply(fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w1"}) }, 503},
		"turned off": {func(r *rig) {
			r.setApplicationList(fsm.Application{Context: "/", WaitWorker: new(0)})
			r.tell(fsm.OpStop, "w1", "/")
		}, 503},
	} {
		t.Run(name, func(t *testing.T) {
			r := startPatient(t)
			r.register("w1", startWorker(t, respondWithName("w1")))
			r.getHost("localhost").want(t, 200, "w1")
			c.leave(r)
			r.get("/").want(t, c.status, "")
			r.wantWaitResults("")
		})
	}
}

func TestRequestDoesNotWaitForAnApplicationWithoutUsers(t *testing.T) {
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.tell(fsm.OpRemove, "w1", "/")
	r.get("/").want(t, 404, "")
}

func TestWaitIsCountedFromTheLoss(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")), func(c *fsm.NodeConfig) { c.WaitWorker = 1 })
	lost := time.Now()
	r.tell(fsm.OpStop, "w1", "/")
	r.get("/").want(t, 503, "")
	if took := time.Since(lost); took < 990*time.Millisecond {
		t.Errorf("the request failed %s after the loss", took)
	}
	r.waiting.mu.Lock()
	before := r.waiting.ended
	r.waiting.mu.Unlock()
	r.getHost("localhost").want(t, 503, "")
	if r.waiting.ended != before || r.explainWait("/") != "" {
		t.Errorf("a later request has waited: %v", r.waiting.ended)
	}
}

func TestHoldEndsTheWait(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.tell(fsm.OpStop, "w1", "/")
	c := r.sendAndAwaitWaiting("POST /")
	r.apply(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Route: "w1"})
	c.read("POST").want(t, 503, "")
	r.wantWaitResults("1 expired")
}

func TestRequestOfAClientThatHasLeftIsNeverForwarded(t *testing.T) {
	t.Parallel()
	r, w := startPatient(t), startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.tell(fsm.OpStop, "w1", "/")
	r.sendAndAwaitWaiting("POST /order").Close()
	r.tell(fsm.OpEnable, "w1", "/")
	r.wantWaitResults("1 abandoned")
	if n := len(w.requests()); n > 0 {
		t.Errorf("the worker has received %d requests", n)
	}
}

func TestShutdownEndsTheWait(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.tell(fsm.OpStop, "w1", "/")
	c := r.sendAndAwaitWaiting("POST /")
	await := startDrain(t, r)
	c.read("POST").want(t, 503, "")
	c.Close()
	await()
}

func TestWaitingRequestsLeaveConnectionsForOtherApplications(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait, c.Limits.Connections = time.Hour, 12 })
	r.register("w1", startWorker(t, respondWithName("w1")))
	for _, path := range []fsm.Path{"/a", "/b", "/c"} {
		r.tell(fsm.OpStop, "w1", path)
	}
	for _, path := range []string{"/a/", "/b/"} {
		for range 3 {
			r.sendAndAwaitWaiting("POST " + path)
		}
		r.get(path).want(t, 503, "")
	}
	r.get("/c/").want(t, 503, "")
	r.get("/").want(t, 200, "w1")
	r.tell(fsm.OpEnable, "w1", "/a")
	r.tell(fsm.OpEnable, "w1", "/b")
	r.wantWaitResults("6 forwarded, 3 over_limit")
}

func TestNumberOfWaitingRequestsIsLimitedWithoutAConnectionLimit(t *testing.T) {
	var w waitingRequests
	admitted := 0
	for i := range 2 * maxWaitingTotal {
		id := appid.ID{Path: fsm.Path(fmt.Sprint("/", i/(maxWaiting+500)))}
		if w.enter(&waitingRequest{application: id, sender: sender{maxWaiting: math.MaxInt}}, 0) {
			admitted++
		}
	}
	if first := w.byApplication[appid.ID{Path: "/0"}]; admitted != maxWaitingTotal || first != maxWaiting {
		t.Errorf("%d requests wait, %d of them for the first application", admitted, first)
	}
}

func TestWaitingSessionPrefersItsOwnWorker(t *testing.T) {
	t.Parallel()
	for name, isStatic := range map[string]bool{"registered": false, "static": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
			r.raiseSchema()
			restart := map[string]func(){}
			for _, name := range []string{"w1", "w2"} {
				w := startWorker(t, respondWithName(name))
				r.register(name, w, func(c *fsm.NodeConfig) { c.Fixed = isStatic })
				h := r.HealthOf(r.Table().Node(name))
				w.kill()
				h.Suspect(syscall.ECONNREFUSED)
				restart[name] = func() {
					l, err := net.Listen("tcp", w.addr)
					if err != nil {
						t.Fatal(err)
					}
					startWorkerOn(t, l, respondWithName(name))
					testenv.Eventually(t, name+" returns", func() bool { return h.CheckAfterStatus(t.Context()) == nil })
				}
			}
			session := r.sendAndAwaitWaiting("POST /", "Cookie: JSESSIONID=1.w1")
			other := r.sendAndAwaitWaiting("POST /")
			restart["w2"]()
			other.read("POST").want(t, 200, "w2")
			time.Sleep(2 * waitInterval) // the session's request is routed again meanwhile
			restart["w1"]()
			session.read("POST").want(t, 200, "w1")
		})
	}
}

func TestUploadOfAClientThatHasLeftIsNeverForwarded(t *testing.T) {
	t.Parallel()
	r, w := startPatient(t), startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.tell(fsm.OpStop, "w1", "/")
	c := dial(t, r.addr)
	c.send("POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 50000\r\n\r\n" + strings.Repeat("x", 50000))
	testenv.Eventually(t, "the request waits", func() bool { return r.waitingCount() == 1 })
	c.Close()
	r.tell(fsm.OpEnable, "w1", "/")
	r.wantWaitResults("1 abandoned")
}

func TestRequestIsNotForwardedAfterItsTimeLimit(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait, c.Upstream.MaxRequestTime = time.Hour, time.Second })
	r.raiseSchema()
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	r.tell(fsm.OpEnable, "w1", "/shop")
	r.get("/shop/").want(t, 200, "w1")
	testenv.Eventually(t, "the first user", func() bool { return r.HasHadUsers(appid.ID{Path: "/shop"}) })
	r.tell(fsm.OpRemove, "w1", "/shop")
	r.sendAndAwaitWaiting("POST /shop/order").read("POST").want(t, 504, "")
	r.wantWaitResults("1 expired")
	if n := len(w.requests()); n != 1 {
		t.Errorf("the worker has received %d requests", n)
	}
}

func TestWaitingSessionStaysIfItsWorkerReturnsDuringTheDecision(t *testing.T) {
	r := startProxy(t, checkOnDemand)
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, respondWithName(name)))
	}
	h, x := r.HealthOf(r.Table().Node("w1")), r.newExchange()
	path, _ := route.ParsePath("/", route.PathOptions{})
	x.tuning, x.facts = r.tuning.Load(), route.NewFacts("localhost", path, []string{"JSESSIONID=1.w1"})
	x.slots.wait.outage = outageWait{hasBegun: true, hadNoWorker: true}
	h.Suspect(syscall.ECONNREFUSED)
	d := route.Decide(r.Table(), &x.facts)
	if err := h.CheckAfterStatus(t.Context()); err != nil || !d.Changed {
		t.Fatalf("the check's result is %v, and the session fails over: %t", err, d.Changed)
	}
	if !x.dispatch.expectsOwnWorker(r.Table(), &d, time.Hour) {
		t.Error("the session leaves a worker that has returned")
	}
}

func TestSessionWaitsForAWorkerThatTheReplicaHasNotObserved(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
	for _, name := range []string{"w1", "w2"} {
		r.register(name, startWorker(t, respondWithName(name)))
	}
	h := r.HealthOf(r.Table().Node("w1"))
	h.RecordUnobserved()
	r.get("/").want(t, 200, "w2")
	c := r.sendAndAwaitWaiting("POST /", "Cookie: JSESSIONID=1.w1")
	if err := h.CheckAfterStatus(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.read("POST").want(t, 200, "w1")
}

func TestUploadThatWouldHideItsClientsDisconnectionDoesNotWait(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.tell(fsm.OpStop, "w1", "/")
	r.do(postHead+"Content-Length: 200000\r\n\r\n"+strings.Repeat("x", 2*bufferSize)).want(t, 503, "")
	r.wantWaitResults("")
}

func TestRequestThatCannotWaitReachesNoOtherApplication(t *testing.T) {
	t.Parallel()
	for name, hasRoot := range map[string]bool{"beside the root application": true, "alone": false} {
		t.Run(name, func(t *testing.T) {
			r, w := startPatient(t), startWorker(t, respondWithName("w1"))
			r.register("w1", w)
			r.tell(fsm.OpEnable, "w1", "/shop")
			if !hasRoot {
				r.tell(fsm.OpRemove, "w1", "/")
			}
			shop := appid.ID{Path: "/shop"}
			r.get("/shop/").want(t, 200, "w1")
			testenv.Eventually(t, "the first user", func() bool { return r.HasHadUsers(shop) })
			r.tell(fsm.OpRemove, "w1", "/shop")
			r.do("POST /shop/ HTTP/1.1\r\nHost: localhost\r\nContent-Length: 200000\r\n\r\n").want(t, 503, "")
			r.get("/shop/", forwardedFor).want(t, 503, "")
			if n := len(w.requests()); n != 1 {
				t.Errorf("the worker has received %d requests", n)
			}
			if got := r.explain("/shop/", forwardedFor); got.Waits || !strings.HasPrefix(got.Refusal, "503") {
				t.Errorf("the explanation is %+v", got)
			}
			testenv.Eventually(t, "the failures to count for /shop", func() bool { return r.stats.outcomesOf(shop)[outcome.Vanished] == 2 })
			if hasRoot {
				r.get("/other", forwardedFor).want(t, 200, "w1")
			}
		})
	}
}

func TestPOSTWaitsForAWorkerBehindAPortForwarder(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Hour; checkOnDemand(c) })
	r.raiseSchema()
	var isRunning atomic.Bool
	w := &worker{handler: respondWithName("w1")}
	w.serving = func(c net.Conn) {
		if isRunning.Load() {
			w.serve(c)
		} else {
			c.SetReadDeadline(time.Now().Add(20 * time.Millisecond)) // the forwarder tries to connect meanwhile
			io.Copy(io.Discard, c)
		}
	}
	w.start(t, testenv.Listen(t))
	r.register("w1", w, func(c *fsm.NodeConfig) { c.Fixed = true })
	r.HealthOf(r.Table().Node("w1")).Suspect(io.EOF)
	c := r.sendAndAwaitWaiting("POST /order")
	isRunning.Store(true)
	c.read("POST").want(t, 200, "w1")
}

func TestEachLossOfAWorkerStartsANewWait(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.register("w1", startWorker(t, respondWithName("w1")), func(c *fsm.NodeConfig) { c.Fixed, c.WaitWorker = true, 1 })
	worker := r.workers.targetOf("w1").health
	worker.Suspect(syscall.ECONNREFUSED)
	if r.explainWait("/") == "" {
		t.Error("the explanation of a last resort omits the wait")
	}
	testenv.Eventually(t, "the end of the wait", func() bool { return r.explainWait("/") == "" })
	r.wantChecksToPass("w1")
	worker.Suspect(syscall.ECONNREFUSED)
	if r.explainWait("/") == "" {
		t.Error("no request would wait after the second loss")
	}
}

func TestEndOfASignOfLifeDoesNotShortenTheWait(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.DefaultWait = time.Second; checkOnDemand(c) })
	r.raiseSchema()
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	n := r.Table().Node("w1")
	r.HealthOf(n).RecordStatus(restartgate.Status{Cadence: restartgate.Periodic})
	w.kill()
	r.HealthOf(n).Suspect(syscall.ECONNREFUSED)
	testenv.Eventually(t, "the end of the wait after the loss", func() bool { return r.explainWait("/") == "" })

	n.SilentSince.Store(new(time.Now())) // as if a Tomcat had opened its port
	sent := time.Now()
	c := r.sendAndAwaitWaiting("POST /")
	n.SilentSince.Store(nil)
	c.read("POST").want(t, 503, "")
	if took := time.Since(sent); took < time.Second {
		t.Errorf("the request failed %s after the last sign", took)
	}
}

func TestWorkerThatReturnsDuringTheDecisionIsStillExpected(t *testing.T) {
	for name, change := range map[string][2]func(*rig){
		"worker":  {func(r *rig) { r.setLoad("w1", -1) }, func(r *rig) { r.setLoad("w1", 100) }},
		"context": {func(r *rig) { r.tell(fsm.OpStop, "w1", "/") }, func(r *rig) { r.tell(fsm.OpEnable, "w1", "/") }},
	} {
		r := startPatient(t)
		r.register("w1", startWorker(t, respondWithName("w1")))
		path, _ := route.ParsePath("/", route.PathOptions{})
		f := route.NewFacts("localhost", path, nil)
		isExpected := func() bool { // repeated, because a busy host can stretch the last two steps
			change[0](r)
			table := r.Table()
			d := route.Decide(table, &f)
			change[1](r)
			return d.Node == nil && !r.expectationFor(table, &f, &d).Since.IsZero()
		}
		testenv.Eventually(t, "the "+name+" to count as expected", isExpected)
	}
}

func TestRequestsWaitThroughEachStepOfASwap(t *testing.T) {
	r := startPatient(t)
	r.clock = time.Now().UnixMilli() // the wait for a replaced worker counts from the time of the entry
	first, second := startWorker(t, respondWithName("w2")), startWorker(t, respondWithName("w1"))
	r.register("w1", first)
	r.register("w2", second)
	r.tell(fsm.OpEnable, "w1", "/one")
	r.tell(fsm.OpEnable, "w2", "/two")
	atFirst, atSecond := r.state.Node("w1").Config, r.state.Node("w2").Config
	r.setLoad("w1", -1)
	r.setLoad("w2", -1)
	one, two := r.sendAndAwaitWaiting("POST /one/"), r.sendAndAwaitWaiting("POST /two/")
	for i, step := range []fsm.Command{
		{Op: fsm.OpConfig, Route: "w1", Config: &atSecond, Gone: []fsm.JVMRoute{"w1", "w2"}},
		{Op: fsm.OpConfig, Route: "w2", Config: &atFirst},
		{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/two"}},
		{Op: fsm.OpEnable, Route: "w2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/"}},
	} {
		step.Origin = fsm.FromWorker
		r.apply(step)
		for _, path := range []string{"/one/", "/two/"} {
			if r.explainWait(path) == "" {
				t.Errorf("after step %d, a request for %s does not wait", i+1, path)
			}
		}
	}
	r.setLoad("w1", 100)
	r.setLoad("w2", 100)
	one.read("POST").want(t, 200, "w1")
	two.read("POST").want(t, 200, "w2")
}

func TestRequestWaitsBetweenAWorkersNewRegistrationAndItsDeployment(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	config := r.state.Node("w1").Config
	r.apply(fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true})
	r.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: &config})
	c := r.sendAndAwaitWaiting("POST /")
	r.register("w1", w)
	c.read("POST").want(t, 200, "w1")
}
