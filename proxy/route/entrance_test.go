package route

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// startSharedRollout returns a fixture with / and /shop on four workers. w1 and w2 are the new version of /shop, at 0%.
func startSharedRollout(t *testing.T) *fixture {
	w := newFixture()
	for i := range 4 {
		w.start(t, i+1, "localhost", 100, "/", "/shop")
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w2"},
		Plan: fsm.RolloutPlan{Steps: []int{10, 100}, PreviewCookie: "beta=1"}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	return w
}

// wantShares checks the percentages of some requests that w1 to w4 receive.
func (w *fixture) wantShares(t *testing.T, what string, request func(i int) *Request, want ...float64) {
	t.Helper()
	const requests = 20_000
	got := map[string]float64{}
	for i := range requests {
		if d := Decide(w.table, request(i)); d.Node != nil {
			d.Begin()
			d.End()
			got[d.Node.Route] += 100.0 / requests
		}
	}
	for i, percent := range want {
		share := got[fmt.Sprint("w", i+1)]
		if math.Abs(share-percent) > 2 || (percent == 0 && share > 0) {
			t.Errorf("%s: got %v, want %v", what, got, want)
			return
		}
	}
}

func atRoot(cookies ...string) func(int) *Request {
	return func(int) *Request { return pathRequest("/", cookies...) }
}

func TestEntranceFollowsTheVersionOfItsNeighbor(t *testing.T) {
	lostSessions := func(i int) *Request { return pathRequest("/", fmt.Sprintf("JSESSIONID=%d.gone", i)) }
	w := startSharedRollout(t)
	w.wantShares(t, "at 0%", atRoot(), 0, 0, 50, 50)
	w.wantShares(t, "testers", atRoot("beta=1"), 50, 50, 0, 0)
	w.wantShares(t, "a session", atRoot("JSESSIONID=a.w1"), 100, 0, 0, 0)
	w.act(t, fsm.RolloutPromote)
	w.wantShares(t, "at 10%", atRoot(), 5, 5, 45, 45)
	w.wantShares(t, "sessions of a lost worker", lostSessions, 5, 5, 45, 45)
	w.act(t, fsm.RolloutPromote)
	w.wantShares(t, "at 100%", atRoot(), 50, 50, 0, 0)
	w.act(t, fsm.RolloutFinish)
	w.wantShares(t, "finished", atRoot(), 50, 50, 0, 0)
	w.apply(t, appCommand(fsm.OpStop, "w3", "localhost", "/shop"))
	w.wantShares(t, "during a deployment", atRoot(), 50, 50, 0, 0)
	w.wantShares(t, "sessions of a lost worker", lostSessions, 50, 50, 0, 0)
	w.apply(t, fsm.SetLiveVersion(&fsm.LiveVersion{Path: "/shop", Balancer: "mycluster"}))
	w.wantShares(t, "all workers", atRoot(), 25, 25, 25, 25)
}

func TestEntranceFollowsARolloutBesideAThirdVersion(t *testing.T) {
	w := startSharedRollout(t)
	w.act(t, fsm.RolloutRollBack)
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w3"}, Plan: fsm.RolloutPlan{Steps: []int{10, 100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.act(t, fsm.RolloutPromote)
	w.wantShares(t, "the root", atRoot(), 0, 0, 10, 90)
	w.wantShares(t, "the application", withCookies(), 0, 0, 10, 90)

	w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), true)
	before := w.stepOutcomes(t).Old.All()
	w.complete(pathRequest("/shop", "JSESSIONID=a.w1"), true)
	if after := w.stepOutcomes(t).Old.All(); after != before {
		t.Errorf("a session of the third version counts for the old one: %v, and then %v", before, after)
	}
}

func TestEntranceIsNotAvoidedWithoutNeed(t *testing.T) {
	onBoth := func(op fsm.Op, path fsm.Path, routes ...fsm.JVMRoute) (commands []fsm.Command) {
		for _, route := range routes {
			commands = append(commands, fsm.Command{Op: op, Origin: fsm.FromOperator, Route: route, Context: path})
		}
		return commands
	}
	ownCookie := *newFixture().state.Settings()
	ownCookie.Applications = []fsm.Application{{Context: "/shop", RouteCookie: "SHOP"}}
	ownRollout := fsm.Rollout{Path: "/", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w3", "w4"}, Plan: fsm.RolloutPlan{Steps: []int{100}}}
	for name, c := range map[string]struct {
		commands []fsm.Command
		want     []float64
	}{
		"no other worker":      {onBoth(fsm.OpDrain, "/", "w3", "w4"), []float64{50, 50, 0, 0}},
		"the neighbor is held": {onBoth(fsm.OpHold, "/shop", "w1", "w2"), []float64{25, 25, 25, 25}},
		"another cookie name":  {[]fsm.Command{{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &ownCookie}}, []float64{25, 25, 25, 25}},
		"its own rollout":      {[]fsm.Command{ownRollout.Command(fsm.RolloutStart, fsm.Figures{})}, []float64{50, 50, 0, 0}},
	} {
		w := startSharedRollout(t)
		w.act(t, fsm.RolloutRollBack)
		w.apply(t, c.commands...)
		w.wantShares(t, name, atRoot(), c.want...)
	}
}

func TestEntrancesOfARolloutCountTheirWorkers(t *testing.T) {
	w := startSharedRollout(t)
	w.start(t, 5, "localhost", 100, "/", "/other")
	if got := fmt.Sprint(w.table.EntrancesOf(w.state.Rollout("/shop"))); got != "[{/ 5 3}]" {
		t.Errorf("got %s", got)
	}
}

func TestEntrancesFollowTheBalancersStickySessions(t *testing.T) {
	w := startSharedRollout(t)
	w.act(t, fsm.RolloutRollBack)
	w.act(t, fsm.RolloutFinish)
	setSticky := func(isSticky bool) { // the majority decides for w1 too, whose record does not change
		for number := 4; number > 1; number-- {
			cfg := nodeConfig(8000 + number)
			cfg.Sticky = isSticky
			w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(fmt.Sprint("w", number)), Config: cfg})
		}
	}
	setSticky(false)
	w.wantShares(t, "without sticky sessions", atRoot(), 25, 25, 25, 25)
	setSticky(true)
	w.wantShares(t, "with sticky sessions", atRoot(), 0, 0, 50, 50)
}

func TestEntranceKeepsItsSharesBesideARoll(t *testing.T) {
	w := startSharedRollout(t)
	w.start(t, 9, "localhost", 100, "/billing")
	w.act(t, fsm.RolloutPromote)
	roll := (&fsm.Roll{Path: "/billing", Run: 1, Balancer: "mycluster", Workers: []fsm.RollWorker{{Route: "w9", Port: 8009}}}).StartCommand(0)
	roll.Origin = fsm.FromOperator
	if w.apply(t, roll); len(w.state.Rolls()) == 0 {
		t.Fatal("the roll has not started")
	}
	w.apply(t, statusCommand("w1", 99))
	w.wantShares(t, "the root", atRoot(), 5, 5, 45, 45)
}

func TestSessionOfAnEntranceFailsOverLikeThatOfItsNeighbor(t *testing.T) {
	for _, domain := range []string{"", "dc1"} {
		w := startSharedRollout(t)
		for i := range 4 {
			route, config := fmt.Sprint("w", i+1), nodeConfig(8001+i)
			config.Domain = domain
			w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
				appCommand(fsm.OpEnable, route, "localhost", "/", "/shop"), statusCommand(route, 100))
		}
		wantFailover := func(from fsm.JVMRoute, want ...float64) {
			t.Helper()
			w.apply(t, fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Route: from})
			for _, path := range []string{"/shop", "/"} {
				sessions := func(i int) *Request { return pathRequest(path, fmt.Sprintf("JSESSIONID=%d.%s", i, from)) }
				w.wantShares(t, fmt.Sprintf("%s of %s in %q", path, from, domain), sessions, want...)
			}
			w.apply(t, fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: from})
		}
		w.act(t, fsm.RolloutPromote)
		wantFailover("w1", 0, 100, 0, 0)
		w.act(t, fsm.RolloutRollBack)
		w.act(t, fsm.RolloutFinish)
		wantFailover("w3", 0, 0, 0, 100)
	}
}

func TestEntranceLeavesTheTurnsOfOtherWorkersAndApplicationsAlone(t *testing.T) {
	w := startSharedRollout(t)
	w.start(t, 5, "localhost", 100, "/")
	w.wantShares(t, "beside a worker without the neighbor", atRoot(), 0, 0, 33, 33, 33)

	w = newFixture()
	for i := range 4 {
		w.start(t, i+1, "localhost", 100, "/", "/shop", "/api")
	}
	w.apply(t, fsm.SetLiveVersion(&fsm.LiveVersion{Path: "/shop", Balancer: "mycluster", Target: fsm.WorkerSet{Names: []fsm.JVMRoute{"w1", "w2"}}}))
	random := rand.New(rand.NewPCG(1, 0))
	w.wantShares(t, "/api among the requests of the root", func(int) *Request {
		for random.IntN(5) > 0 {
			d := Decide(w.table, pathRequest("/"))
			d.Begin()
			d.End()
		}
		return pathRequest("/api")
	}, 25, 25, 25, 25)
}

func TestEntranceFollowsARolloutFairlyBesideAThirdVersion(t *testing.T) {
	w := startSharedRollout(t)
	w.act(t, fsm.RolloutRollBack)
	for _, number := range []int{5, 6} {
		w.start(t, number, "localhost", 100, "/", "/shop")
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w5", "w6"}, Plan: fsm.RolloutPlan{Steps: []int{20, 100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.wantShares(t, "at 0%", atRoot(), 0, 0, 50, 50, 0, 0)
	w.act(t, fsm.RolloutPromote)
	w.wantShares(t, "at 20%", atRoot(), 0, 0, 40, 40, 10, 10)
}

// A session of /shop cannot be told from a visitor who has got the same worker's cookie at /.
func TestSessionsStayOnAClosedVersionThatAloneHasAnEntrance(t *testing.T) {
	w := newFixture()
	for i, paths := range [][]string{{"/", "/shop"}, {"/", "/shop"}, {"/shop"}, {"/shop"}} {
		w.start(t, i+1, "localhost", 100, paths...)
	}
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"w1", "w2"}, Plan: fsm.RolloutPlan{Steps: []int{10, 100}}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	session := withCookies("JSESSIONID=a.w1")
	w.wantShares(t, "at 0%", session, 100, 0, 0, 0)
	w.act(t, fsm.RolloutPromote)
	w.act(t, fsm.RolloutRollBack)
	w.wantShares(t, "rolled back", session, 100, 0, 0, 0)
}
