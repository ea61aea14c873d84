package route

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route/internal/trialstats"
)

// complete routes a request, and records its outcome.
func (w *fixture) complete(f *Request, failed bool) Decision {
	d := Decide(w.table, f)
	d.Begin()
	result := outcome.Served
	if failed {
		result = outcome.NoResponse
	}
	d.RecordOutcome(result)
	d.End()
	return d
}

// stepOutcomes returns the outcomes of the only rollout.
func (w *fixture) stepOutcomes(t *testing.T) *errorrate.Step {
	t.Helper()
	list := w.table.RolloutOutcomes()
	if len(list) != 1 {
		t.Fatalf("got the outcomes of %d rollouts", len(list))
	}
	return &list[0]
}

func TestRolloutCountsOutcomesPerStep(t *testing.T) {
	w := startRollout(t, 1)
	want := func(when string, step int, old, new errorrate.Tally) {
		t.Helper()
		got := w.stepOutcomes(t)
		if got.Context != "/shop" || got.Rollout != w.state.Rollout("/shop").ID || got.Number != step || got.Old.All() != old || got.New.All() != new {
			t.Errorf("%s: step %d has %v and %v, want step %d with %v and %v", when, got.Number, got.Old.All(), got.New.All(), step, old, new)
		}
	}
	var none errorrate.Tally
	old, new := errorrate.Tally{Requests: 3, Failures: 1}, errorrate.Tally{Requests: 1, Failures: 1}
	traffic := func() {
		for _, failed := range []bool{false, true, false} {
			w.complete(pathRequest("/shop", "JSESSIONID=a.w2"), failed)
		}
		w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), true)
	}
	traffic()
	want("at first", 0, old, new)
	w.act(t, fsm.RolloutPause)
	want("after a pause", 0, old, new)
	w.act(t, fsm.RolloutPromote)
	want("in the next step", 1, none, none)

	traffic()
	w.act(t, fsm.RolloutRollBack)
	if got := w.table.RolloutOutcomes(); got != nil {
		t.Errorf("after the rollback: %d rollouts have outcomes", len(got))
	}
}

func TestNextRolloutStartsWithoutOutcomes(t *testing.T) {
	w := startRollout(t, 1)
	w.complete(pathRequest("/shop"), true)
	w.act(t, fsm.RolloutRollBack)
	again := *w.state.Rollout("/shop")
	again.ReusesWorkers = true
	w.apply(t, again.Command(fsm.RolloutStart, fsm.Figures{}))
	if got := w.stepOutcomes(t).Old.All(); got.Requests != 0 {
		t.Errorf("got %v", got)
	}
}

func TestOnlyFirstAttemptsWithAFreeChoiceCountAsDrawn(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(w *fixture, f *Request)
		drawn   float64
	}{
		"new session":    {func(*fixture, *Request) {}, 1},
		"tester":         {func(_ *fixture, f *Request) { f.Cookies = []string{"beta=1"} }, 0},
		"lost session":   {func(_ *fixture, f *Request) { f.Cookies = []string{"JSESSIONID=a.gone"} }, 0},
		"second attempt": {func(w *fixture, f *Request) { f.Avoid(w.table.Node("w3")) }, 0},
		"no worker of the drawn version": {func(w *fixture, _ *Request) {
			w.table.trials.byPath["/shop"][0].owed.Store(1 << 30)
			w.apply(t, statusCommand("w1", -1))
		}, 0},
	} {
		w, f := startRollout(t, 2), pathRequest("/shop")
		w.act(t, fsm.RolloutPromote)
		c.prepare(w, f)
		w.complete(f, false)
		got := w.stepOutcomes(t)
		if drawn, all := got.Old.Drawn.Plus(got.New.Drawn), got.Old.All().Plus(got.New.All()); drawn.Requests != c.drawn || all.Requests != 1 {
			t.Errorf("%s: %v of %v were drawn", name, drawn, all)
		}
	}
}

// At 5%, the draw is certain once either version is far enough behind its share.
func TestDrawMakesUpForEarlierDraws(t *testing.T) {
	for _, c := range []struct {
		owed, wantOwed int64
		want           string
	}{{16_001, 16_001 - 95, "w1"}, {-843, -843 + 5, "w2"}} {
		w := startRollout(t, 1)
		w.act(t, fsm.RolloutPromote)
		owed := w.table.trials.byPath["/shop"][0].owed
		for range 50 {
			owed.Store(c.owed)
			if d := w.complete(pathRequest("/shop"), false); d.Node.Route != c.want || owed.Load() != c.wantOwed {
				t.Fatalf("%+v: got %s, and %d are owed", c, d.Node.Route, owed.Load())
			}
		}
	}
}

func TestOutcomesAreGroupedByClientNetworkAndBySession(t *testing.T) {
	for _, c := range []struct {
		address             string // a format for the number of the request
		addresses, sessions bool   // the requests are spread over several buckets
	}{
		{"192.0.2.%d", true, false},
		{"2001:db8:%d::1", true, false},
		{"2001:db8::%d", false, true},
	} {
		w := startRollout(t, 1)
		for i := range 20 {
			session := "same"
			if c.sessions {
				session = fmt.Sprint("s", i)
			}
			f := pathRequest("/shop", "JSESSIONID="+session+".w2")
			f.Client = netip.MustParseAddr(fmt.Sprintf(c.address, i))
			w.complete(f, false)
		}
		got, all := w.stepOutcomes(t).Old, errorrate.Tally{Requests: 20}
		if slices.Contains(got.ByAddress[:], all) == c.addresses || slices.Contains(got.BySession[:], all) == c.sessions {
			t.Errorf("%+v: got %v and %v", c, got.ByAddress, got.BySession)
		}
	}
}

func TestVersionCookieIsSetUntilTheLastStep(t *testing.T) {
	w := startRollout(t, 1)
	for _, want := range []string{"Max-Age=300; Path=/; Secure; HttpOnly; SameSite=None\n", "Max-Age=300; Path=/; Secure; HttpOnly; SameSite=None\n", ""} {
		f := pathRequest("/shop")
		f.HTTPS = true
		d := Decide(w.table, f)
		if _, got, _ := strings.Cut(string(d.AppendCookies(nil, f, Response{})), "; "); got != want {
			t.Errorf("%s: got %q, want %q", w.state.Rollout("/shop"), got, want)
		}
		w.act(t, fsm.RolloutPromote)
	}
}

func TestExplainNamesTheVersionAndTheReason(t *testing.T) {
	w := newFixture()
	for i := range 3 {
		w.start(t, i+1, "localhost", 100, "/shop")
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1"}, Plan: fsm.RolloutPlan{Steps: []int{50, 51, 100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}), statusCommand("w3", -1))
	wantSteps(t, w.table, pathRequest("/shop"), "rollout", "running at 0% to w1; all new sessions: old version")
	w.act(t, fsm.RolloutPromote)
	wantSteps(t, w.table, pathRequest("/shop"), "rollout", "running at 50% to w1; drawn at random, most likely: old version")
	w.act(t, fsm.RolloutPromote)
	wantSteps(t, w.table, pathRequest("/shop"), "rollout", "running at 51% to w1; drawn at random, most likely: new version")
	wantSteps(t, w.table, pathRequest("/shop", "JSESSIONID=a.w3"), "rollout", "running at 51% to w1; the session stays on its version: old version")
	w.act(t, fsm.RolloutPromote)
	w.apply(t, statusCommand("w1", -1))
	wantSteps(t, w.table, pathRequest("/shop"), "rollout", "running at 100% to w1; all new sessions: new version",
		"that version has no available worker, so the old one is used")
	w.apply(t, statusCommand("w2", -1))
	wantSteps(t, w.table, pathRequest("/shop"), "rollout", "running at 100% to w1; all new sessions: new version")
}

func TestRolloutIgnoresOtherHosts(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/shop")
	w.start(t, 2, "a.example", 100, "/shop")
	w.start(t, 3, "b.example", 100, "/shop")
	r := fsm.Rollout{Path: "/shop", Alias: "a.example", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w3"}, Plan: fsm.RolloutPlan{Steps: []int{100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.checkOutcomes(t, map[string]string{"a.example/shop": "w2", "b.example/shop": "w3"})
}

// timed routes a request of the session on a worker, and records its status after the given time.
func (w *fixture) timed(worker string, took time.Duration, status int) {
	d := Decide(w.table, pathRequest("/shop", "JSESSIONID=a."+worker))
	d.Begin()
	<-time.After(took)
	d.RecordOutcome(outcome.OfStatus(status))
	d.End()
}

func TestTrialClassifiesRequestsByTheOldVersionsPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startRollout(t, 1)
		w.timed("w1", 5*time.Second, 200) // nothing is known about the old version yet
		for range 20 {                    // enough to establish the usual time
			w.timed("w2", 100*time.Millisecond, 200)
		}
		w.stepOutcomes(t)
		w.act(t, fsm.RolloutPromote) // what is usual outlasts the step
		w.timed("w1", 384*time.Millisecond, 404)
		w.timed("w1", 385*time.Millisecond, 200)

		hung, abandoned := Decide(w.table, pathRequest("/shop", "beta=1")), Decide(w.table, pathRequest("/shop", "beta=1"))
		hung.Begin()
		abandoned.Begin()
		abandoned.End()
		<-time.After(trialstats.MinHang - time.Millisecond)
		want := errorrate.Tally{Requests: 2, ClientErrors: 1, Slow: 1}
		if got := w.stepOutcomes(t).New.All(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		<-time.After(time.Minute) // past the warm-up
		if got := w.stepOutcomes(t).New.All(); got.Hung != 1 {
			t.Errorf("during the hang: got %+v", got)
		}
		hung.RecordOutcome(outcome.NoResponse)
		want = errorrate.Tally{Requests: 3, Failures: 1, ClientErrors: 1, Slow: 1}
		if got := w.stepOutcomes(t).New.All(); got != want {
			t.Errorf("after the hang: got %+v, want %+v", got, want)
		}
	})
}

func TestFullNewVersionDivertsNewSessionsAndCountsRejections(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	w.act(t, fsm.RolloutPromote)
	decide := func(cookies ...string) Decision {
		f := pathRequest("/shop", cookies...)
		f.IsFull = func(n *Node, _ *Context) bool { return n.Route == "w1" }
		return Decide(w.table, f)
	}
	visitor, tester, session := decide(), decide("beta=1"), decide("JSESSIONID=a.w1")
	if visitor.Node.Route != "w2" || tester.Node.Route != "w1" || session.Node.Route != "w1" {
		t.Fatalf("got %s, %s and %s", visitor.Node.Route, tester.Node.Route, session.Node.Route)
	}
	visitor.Begin()
	visitor.RecordOutcome(outcome.OfStatus(200))
	session.RecordRejection()
	got := w.stepOutcomes(t)
	if got.New.All() != (errorrate.Tally{Requests: 1, Failures: 1, Diverted: 1}) || got.Old.All() != (errorrate.Tally{Requests: 1}) {
		t.Errorf("got %+v and %+v", got.New.All(), got.Old.All())
	}
	w.act(t, fsm.RolloutPromote)
	if got := decide().Node.Route; got != "w1" {
		t.Errorf("after the completion: got %s", got)
	}
}

func TestRollCountsOutcomesByTheStageOfTheWorker(t *testing.T) {
	w := newFixture()
	r := fsm.Roll{Path: "/shop", Run: 7}
	for i, stage := range []fsm.RollStage{fsm.RollUpdated, fsm.RollUpdating, fsm.RollDraining, fsm.RollPending} {
		w.start(t, i+1, "localhost", 100, "/shop", "/api")
		r.Workers = append(r.Workers, fsm.RollWorker{Route: fsm.JVMRoute(fmt.Sprint("w", i+1)), Port: 1, Stage: stage})
	}
	w.start(t, 5, "localhost", 100, "/shop") // takes no part
	w.apply(t, r.StartCommand(0))
	for range 5 {
		w.complete(pathRequest("/shop"), true)
		w.complete(pathRequest("/api"), true)
	}
	got := w.stepOutcomes(t)
	if !got.IsRoll || got.Rollout != 7 || got.New.Drawn.Failures != 1 || got.Old.All().Failures != 2 {
		t.Errorf("got %+v and %+v", got.New.All(), got.Old.All())
	}
	w.apply(t, (&fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w4", Port: 1, Stage: fsm.RollDraining}}}).UpdateCommand())
	if others := w.stepOutcomes(t).Others; len(others) != 1 || others[0].Context != "/api" || others[0].New.Drawn.Failures == 0 || others[0].Old.Drawn.Failures < 2 {
		t.Errorf("the other applications have %+v", others)
	}
	r.Run, r.OnlyContext = 8, true
	w.apply(t, r.StartCommand(7))
	w.complete(pathRequest("/api", "JSESSIONID=a.w1"), true)
	if others := w.stepOutcomes(t).Others; others != nil {
		t.Errorf("a roll of one context counts %+v", others)
	}
	r.Failure = "stopped"
	w.apply(t, r.UpdateCommand())
	if got := w.table.RolloutOutcomes(); got != nil {
		t.Errorf("a stopped deployment has outcomes")
	}
}

func TestRollBesideAnUnfinishedRolloutCountsItsOutcomes(t *testing.T) {
	for _, isRolledBack := range []bool{false, true} {
		w := startRollout(t, 1)
		if isRolledBack {
			w.act(t, fsm.RolloutRollBack)
		}
		r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
		w.apply(t, r.StartCommand(0))
		w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), true)
		rejected := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w1"))
		rejected.RecordRejection()
		list := w.table.RolloutOutcomes()
		if !slices.ContainsFunc(list, func(s errorrate.Step) bool { return s.IsRoll }) {
			t.Fatal("the roll has no outcomes")
		}
		for _, s := range list {
			if got := s.New.All(); got != (errorrate.Tally{Requests: 2, Failures: 2}) {
				t.Errorf("rolled back: %t, roll: %t: got %+v", isRolledBack, s.IsRoll, got)
			}
		}
	}
}

func TestAbandonedRequestOfARollDoesNotHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/shop")
		r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
		w.apply(t, r.StartCommand(0))
		d := Decide(w.table, pathRequest("/shop"))
		d.Begin()
		d.End()
		<-time.After(trialstats.MinHang)
		if got := w.stepOutcomes(t).New.All(); got != (errorrate.Tally{}) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestRollIgnoresAnotherSiteOfTheSameWorker(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/shop")
	w.apply(t, appCommand(fsm.OpEnable, "w1", "b.example", "/shop"))
	r := fsm.Roll{Path: "/shop", Alias: "a.example", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Alias: "a.example", Stage: fsm.RollUpdated}}}
	w.apply(t, r.StartCommand(0))
	path, _ := ParsePath("/shop", PathOptions{})
	for host, failed := range map[string]bool{"a.example": false, "b.example": true} {
		w.complete(new(NewFacts(host, path, nil)), failed)
	}
	if got := w.stepOutcomes(t).New.All(); got != (errorrate.Tally{Requests: 1}) {
		t.Errorf("got %+v", got)
	}
}

func TestColdWorkerReceivesOnlyAFewNewSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startRollout(t, 1)
		w.act(t, fsm.RolloutPromote)
		w.act(t, fsm.RolloutPromote)
		begin := func(want string, cookies ...string) *Decision {
			t.Helper()
			d := Decide(w.table, pathRequest("/shop", cookies...))
			if d.Node.Route != want {
				t.Errorf("got %s, want %s", d.Node.Route, want)
			}
			d.Begin()
			return &d
		}
		first := begin("w1")
		<-time.After(time.Second)
		for range maxColdRequests - 1 {
			begin("w1")
		}
		begin("w2")
		begin("w1", "beta=1")
		begin("w1", "JSESSIONID=a.w1")
		w.apply(t, statusCommand("w2", -1))
		begin("w1") // there is no other
		w.apply(t, statusCommand("w2", 100))
		first.Responded(200)
		begin("w1")
	})
}

func TestRollCountsARejectionForItsOwnApplication(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop", "/api")
	r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
	w.apply(t, r.StartCommand(0))
	rejected := Decide(w.table, pathRequest("/api"))
	rejected.RecordRejection()
	got := w.stepOutcomes(t)
	if got.New.All().Requests != 0 || len(got.Others) != 1 || got.Others[0].New.All().Failures != 1 {
		t.Errorf("/shop has %+v, and the other applications have %+v", got.New.All(), got.Others)
	}
}

// chill makes a worker cold by starting requests that it does not answer. It needs virtual time.
func (w *fixture) chill(route string) {
	for range maxColdRequests {
		w.begin(route, "/shop")
	}
	time.Sleep(time.Second)
}

func TestColdWorkerIsReplacedWithinItsVersionIfPossible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up up up")
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w2"},
			Plan: fsm.RolloutPlan{Steps: []int{60, 100}, PreviewCookie: "beta=1"}}
		w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
		w.act(t, fsm.RolloutPromote)
		w.table.trials.byPath["/shop"][0].owed.Store(1 << 30) // every draw selects the new version
		w.chill("w1")
		want := func(cookie, route string, isDrawn bool) {
			t.Helper()
			if d := Decide(w.table, pathRequest("/shop", cookie)); d.Node.Route != route || d.assignment.Drawn != isDrawn {
				t.Errorf("got %s (drawn: %t), want %s (%t)", d.Node.Route, d.assignment.Drawn, route, isDrawn)
			}
		}
		want("", "w2", true)
		want("beta=1", "w2", false)

		w.apply(t, statusCommand("w2", -1))
		want("", "w3", false)
		if steps := w.explainedSteps(pathRequest("/shop")); !strings.Contains(steps, "skipping w1, which has not answered its first requests yet") {
			t.Errorf("the request is explained as:\n%s", steps)
		}
		w.change(t, func(s *fsm.Settings) { s.Deterministic = false })
		want("JSESSIONID=a.w2", "w1", false)

		w.change(t, func(s *fsm.Settings) { s.Deterministic = true })
		w.act(t, fsm.RolloutPromote)
		w.chill("w1")
		want("JSESSIONID=a.gone", "w1", false) // all replicas must agree
		w.act(t, fsm.RolloutPromote)
		w.chill("w1")
		want("", "w1", false) // the old version has lost
	})
}

func TestRollCountsALimitedNumberOfOtherApplications(t *testing.T) {
	paths := []string{"/shop"}
	for i := range maxOtherApplications + 1 {
		paths = append(paths, fmt.Sprint("/app", i))
	}
	w := newFixture()
	w.start(t, 1, "localhost", 100, paths...)
	r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
	w.apply(t, r.StartCommand(0))
	for _, path := range paths {
		w.complete(pathRequest(path), false)
	}
	if got := len(w.stepOutcomes(t).Others); got != maxOtherApplications {
		t.Errorf("got %d applications, want %d", got, maxOtherApplications)
	}
}

func TestLongDownloadDuringARollIsNotSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up")
		r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
		w.apply(t, r.StartCommand(0))
		d := w.begin("w1", "/shop")
		d.Responded(200)
		d.DropTable()
		if d.table != nil {
			t.Error("the download retains the table")
		}
		time.Sleep(time.Hour)
		w.stepOutcomes(t) // finds the requests that hang
		d.RecordOutcome(outcome.Served)
		d.End()
		if got := w.stepOutcomes(t).New.All(); got != (errorrate.Tally{Requests: 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestRollSharesNoOutcomesWithARolloutOfTheSameID(t *testing.T) {
	w := startRollout(t, 1)
	w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), true)
	w.act(t, fsm.RolloutRollBack)
	r := fsm.Roll{Path: "/shop", Run: w.state.Rollout("/shop").ID, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: fsm.RollUpdated}}}
	w.apply(t, r.StartCommand(0))
	if got := w.stepOutcomes(t).New.All(); got != (errorrate.Tally{}) {
		t.Errorf("got %+v", got)
	}
}

func TestEmptyVersionCookieIsIgnored(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	name := w.table.trials.byPath["/shop"][0].rollout.cookie
	if d := Decide(w.table, pathRequest("/shop", name+`=""`)); d.Node == nil || !d.assignment.Drawn {
		t.Errorf("got %s without a draw", d.describeOutcome())
	}
}

func TestUnnamedRolloutIgnoresOtherBalancers(t *testing.T) {
	w := newFixture()
	w.join(t, "w1", "blue")
	w.join(t, "w2", "green")
	w.join(t, "w3", "green")
	r := fsm.Rollout{Path: "/app", Unnamed: true, Balancer: "green", NewWorkers: []fsm.JVMRoute{"w3"}, Plan: fsm.DefaultRolloutPlan()}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.complete(pathRequest("/app", "JSESSIONID=a.w1"), true)
	w.complete(pathRequest("/app", "JSESSIONID=a.w2"), false)
	if got := w.stepOutcomes(t).Old.All(); got != (errorrate.Tally{Requests: 1}) {
		t.Errorf("got %+v", got)
	}
}

func TestDivertedRequestCountsAsDrawnOnlyForTheNewVersion(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	w.table.trials.byPath["/shop"][0].owed.Store(1 << 30) // every draw selects the new version
	f := pathRequest("/shop")
	f.IsFull = func(n *Node, _ *Context) bool { return n.Route == "w1" }
	w.complete(f, false)
	f.IsFull = func(*Node, *Context) bool { return true }
	w.complete(f, true)
	got := w.stepOutcomes(t)
	if got.New.Drawn != (errorrate.Tally{Requests: 1, Failures: 1, Diverted: 1}) || got.Old.Drawn.Requests != 0 || got.Old.All().Requests != 1 {
		t.Errorf("drawn: %+v and %+v, old: %+v", got.New.Drawn, got.Old.Drawn, got.Old.All())
	}
}

func TestOnlyNewSessionsLeaveAVersionWhoseWorkersAreAllFull(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up up stopped up")
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w2", "w3"}, Plan: fsm.RolloutPlan{Steps: []int{100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.act(t, fsm.RolloutPromote)
	for _, c := range []struct {
		cookie, full string
		isDiverted   bool
	}{{"", "w1", false}, {"", "w2", false}, {"", "w1 w2", true}, {"JSESSIONID=a.w3", "w1 w2", false}} {
		f := pathRequest("/shop", c.cookie)
		f.IsFull = func(n *Node, _ *Context) bool { return strings.Contains(c.full, n.Route) }
		if got := Decide(w.table, f).Node.Route; (got == "w4") != c.isDiverted {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestExistingSessionDoesNotAffectLaterDraws(t *testing.T) {
	w := startRollout(t, 1)
	w.act(t, fsm.RolloutPromote)
	w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), false)
	if owed := w.table.trials.byPath["/shop"][0].owed.Load(); owed != 0 {
		t.Errorf("%d are owed", owed)
	}
}

func TestRollDrawsOnlyNewSessionsWhileAWorkerIsPending(t *testing.T) {
	for _, c := range []struct {
		stage  fsm.RollStage
		cookie string
		drawn  float64
	}{{fsm.RollPending, "", 1}, {fsm.RollPending, "JSESSIONID=a.w1", 0}, {fsm.RollUpdated, "", 0}} {
		w := workersInStates(t, fsm.Application{}, "up")
		r := fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "w1", Port: 1, Stage: c.stage}}}
		w.apply(t, r.StartCommand(0))
		w.complete(pathRequest("/shop", c.cookie), false)
		step := w.stepOutcomes(t)
		if got := step.Old.Drawn.Plus(step.New.Drawn); got.Requests != c.drawn {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestEachRollCountsOnlyItsOwnWorkers(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "a.example", 100, "/shop")
	w.start(t, 2, "a.example", 100, "/shop", "/api")
	for i, path := range []fsm.Path{"/shop", "/api"} {
		worker := fsm.RollWorker{Route: fsm.JVMRoute(fmt.Sprint("w", i+1)), Port: 1, Stage: fsm.RollUpdated}
		r := fsm.Roll{Path: path, Run: int64(7 + i), Workers: []fsm.RollWorker{worker}}
		w.apply(t, r.StartCommand(0))
	}
	w.complete(hostRequest("a.example/shop;jsessionid=a.w2"), true)
	var got []string
	for _, step := range w.table.RolloutOutcomes() {
		for _, other := range step.Others {
			got = append(got, other.Context+" in the roll of "+step.Context)
		}
	}
	if !slices.Equal(got, []string{"/shop in the roll of /api"}) {
		t.Errorf("got %q", got)
	}
}

func TestClientsWithOnlyARouteAreSeparateSessions(t *testing.T) {
	w := startRollout(t, 1)
	for i := range 20 {
		f := pathRequest("/shop", "JSESSIONID=w2", fmt.Sprint("client=", i))
		f.Client = netip.MustParseAddr(fmt.Sprint("192.0.2.", i))
		w.complete(f, false)
	}
	if got := w.stepOutcomes(t).Old.BySession; slices.Contains(got[:], errorrate.Tally{Requests: 20}) {
		t.Errorf("got %v", got)
	}
}

func TestExplainNamesHowASessionWithoutAWorkerGetsItsVersion(t *testing.T) {
	w := startRollout(t, 1)
	w.configureShop(t, fsm.Application{SessionCookie: "ROUTEID"})
	w.act(t, fsm.RolloutPromote)
	if steps := w.explainedSteps(pathRequest("/shop", "ROUTEID=.gone")); !strings.Contains(steps, "drawn at random") {
		t.Errorf("a route is explained as:\n%s", steps)
	}
	w.configureShop(t, fsm.Application{})
	if steps := w.explainedSteps(pathRequest("/shop", "JSESSIONID=a.gone")); !strings.Contains(steps, "by the hash of the session ID") {
		t.Errorf("a session ID is explained as:\n%s", steps)
	}
}

func TestBalancersHaveSeparateVersionCookies(t *testing.T) {
	prod := compileRollout(&fsm.Rollout{Path: "/shop", Balancer: "prod"})
	stage := compileRollout(&fsm.Rollout{Path: "/shop", Balancer: "stage"})
	if prod.cookie == stage.cookie {
		t.Errorf("both have the cookie %s", prod.cookie)
	}
}

func TestColdWorkerIsNotReplacedWithAFullOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := workersInStates(t, fsm.Application{}, "up up up up")
		r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w2", "w3"},
			Plan: fsm.RolloutPlan{Steps: []int{60, 100}, PreviewCookie: "beta=1"}}
		w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
		w.act(t, fsm.RolloutPromote)
		w.chill("w1")
		for full, want := range map[string]string{"w2": "w3", "w3": "w2"} {
			f := pathRequest("/shop", "beta=1")
			f.MaxConnections = 1
			f.IsFull = func(n *Node, _ *Context) bool { return n.Route == full }
			if got := Decide(w.table, f).Node.Route; got != want {
				t.Errorf("w1 is cold and %s is full: got %s, want %s", full, got, want)
			}
		}
	})
}
