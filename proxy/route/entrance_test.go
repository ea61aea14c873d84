package route

import (
	"fmt"
	"math"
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
