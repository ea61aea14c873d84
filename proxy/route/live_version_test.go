package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// startInDomains returns a fixture with /shop on w1 and so on, in the given domains. Only w1 is live.
func startInDomains(t *testing.T, isForced bool, domains ...string) *fixture {
	w := newFixture()
	for i, domain := range domains {
		route := w.start(t, i+1, "localhost", 100, "/shop")
		config := nodeConfig(8001 + i)
		config.Domain, config.StickyForce = domain, isForced
		w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
			appCommand(fsm.OpEnable, route, "localhost", "/shop"), statusCommand(route, 100))
	}
	w.apply(t, fsm.SetLiveVersion(&fsm.LiveVersion{Path: "/shop", Balancer: "mycluster", Target: fsm.WorkerSet{Names: []fsm.JVMRoute{"w1"}}}))
	return w
}

func (w *fixture) unregister(t *testing.T, route fsm.JVMRoute) {
	w.apply(t, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: route, Whole: true})
}

func TestVersionThatIsNotLiveKeepsOnlyItsOwnSessions(t *testing.T) {
	w := startInDomains(t, false, "green", "green", "blue", "blue")
	w.wantShares(t, "new sessions", withCookies(), 100, 0, 0, 0)
	w.wantShares(t, "its own session", withCookies("JSESSIONID=a.w3"), 0, 0, 100, 0)
	w.unregister(t, "w3")
	w.wantShares(t, "a session of its domain", withCookies("JSESSIONID=a.w3"), 0, 0, 0, 100)
	w.unregister(t, "w1")
	for _, cookie := range []string{"", "JSESSIONID=a.w1", "JSESSIONID=a.unknown"} {
		w.wantShares(t, "without a live worker, "+cookie, withCookies(cookie), 0, 0, 0, 0)
	}
}

func TestSessionLeavesAVersionThatIsNotLiveDespiteForcedStickiness(t *testing.T) {
	w := startInDomains(t, true, "green", "blue")
	w.unregister(t, "w2")
	w.wantShares(t, "the session", withCookies("JSESSIONID=a.w2"), 100, 0)
}

func TestRollbackWithAHoldMovesTheSessions(t *testing.T) {
	w := startInDomains(t, true, "green", "blue")
	r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", Domain: "blue", ReusesWorkers: true, Plan: fsm.RolloutPlan{Steps: []int{100}, HoldOnFailure: true}}
	w.apply(t, r.Command(fsm.RolloutStart, fsm.Figures{}))
	w.act(t, fsm.RolloutPromote)
	w.wantShares(t, "at 100%", withCookies(), 0, 100)
	for _, action := range []fsm.RolloutAction{fsm.RolloutRollBack, fsm.RolloutFinish} {
		w.act(t, action)
		w.wantShares(t, "the session", withCookies("JSESSIONID=a.w2"), 100, 0)
	}
}
