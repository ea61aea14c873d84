package route

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// dc2-1 has removed /shop, but is still registered. Only dc2-2 shares its zone and its version.
func TestShutdownKeepsSessionsInTheirZoneAndVersion(t *testing.T) {
	const twoIDs = "JSESSIONID=p.portal; JSESSIONID=%d.dc2-1"
	nothing := func(*zonedCluster) {}
	restart := func(c *zonedCluster) { c.replicas[0].table = Compile(c.replicas[0].state, Options{}) }
	wait := func(c *zonedCluster) {
		time.Sleep(defaultSessionTimeout)
		c.apply()
	}
	for name, test := range map[string]struct {
		cookie string
		then   func(*zonedCluster)
		stays  bool
	}{
		"session ID":                {"JSESSIONID=%d.dc2-1", nothing, true},
		"affinity cookie":           {"ROUTEID=.dc2-1; client=%d", nothing, true},
		"shared affinity cookie":    {"ROUTEID=.portal|.dc2-1; client=%d", nothing, true},
		"ID of another application": {twoIDs, nothing, true},
		"whose worker is removed":   {twoIDs, func(c *zonedCluster) { c.remove("portal") }, true},
		"restarted replica":         {twoIDs, restart, true},
		"only another application":  {"JSESSIONID=%d.portal", restart, false},
		"long afterwards":           {"ROUTEID=.dc2-1; client=%d", wait, false},
		"restart long afterwards":   {twoIDs, func(c *zonedCluster) { wait(c); restart(c) }, false},
		"restart, then reuse": {twoIDs, func(c *zonedCluster) {
			restart(c)
			c.apply(appCommand(fsm.OpEnable, "dc2-1", "localhost", "/other"))
		}, true},
	} {
		runZoned(t, []int{2, 3}, func(c *zonedCluster) {
			c.configure(fsm.Application{Context: "/shop", SessionCookie: "ROUTEID"})
			c.apply(fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "portal", Config: nodeConfig(9000)},
				appCommand(fsm.OpEnable, "portal", "localhost", "/"), statusCommand("portal", 100))
			r := fsm.Rollout{Path: "/shop", Balancer: "mycluster", NewWorkers: []fsm.JVMRoute{"dc1-1", "dc2-1", "dc2-2"}, Plan: fsm.RolloutPlan{Steps: []int{100}}}
			c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}), appCommand(fsm.OpRemove, "dc2-1", "localhost", "/shop"))
			test.then(c)
			got := map[string]int{}
			for id := range 50 {
				got[c.send(1, pathRequest("/shop", fmt.Sprintf(test.cookie, id)))]++
			}
			if (test.stays && got["dc2-2"] != 50) || (!test.stays && got["dc1-2"]+got["dc2-3"] != 50) {
				t.Errorf("%s: sessions go to %v", name, slices.Sorted(maps.Keys(got)))
			}
		})
	}
}

func TestSessionOfAStartingWorkerIsForeign(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.configureShop(t, fsm.Application{Failover: new(false)})
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "portal", Config: nodeConfig(9000)})
	if d := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.portal")); d.Node == nil || d.HasSession() {
		t.Errorf("got %s, want a new session", d.describeOutcome())
	}
}

func TestRouteIsReadFromAmbiguousSessionIDs(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "up up stopped")
	for _, c := range []struct{ target, cookie, sticky string }{
		{"/shop", "JSESSIONID=w2", "w2"},
		{"/shop;jsessionid=w2", "", ""},
		{"/shop", "JSESSIONID=w1.w2", "w2"},
		{"/shop", "JSESSIONID=a.w3..w2", "w2"},
	} {
		d := Decide(w.table, pathRequest(c.target, c.cookie))
		if d.Wanted != c.sticky || d.Sticky != (c.sticky != "") || d.Changed {
			t.Errorf("%+v: route %q, sticky %t, failover %t", c, d.Wanted, d.Sticky, d.Changed)
		}
	}
	if d := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.gone..w3")); d.Wanted != "w3" || !d.Changed {
		t.Errorf("a stopped worker after an empty route: route %q, failover %t", d.Wanted, d.Changed)
	}
}

func TestSessionOfADrainedApplicationWithoutWorkersSeesTheDrain(t *testing.T) {
	w := workersInStates(t, fsm.Application{}, "stopped")
	w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Context: "/shop", By: "ops"})
	if d := Decide(w.table, pathRequest("/shop", "JSESSIONID=a.w1")); d.Why != OnHold {
		t.Errorf("got %s", d.describeOutcome())
	}
}
