package route

import (
	"sync"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestInFlightCountSurvivesReregistration(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/app", "/other")
	first := Decide(w.table, pathRequest("/app"))
	first.Begin()
	other := Decide(w.table, pathRequest("/other"))
	other.Begin()
	check := func(path fsm.Path, want int64) {
		t.Helper()
		if got := w.table.InFlight("w1", path); got != want {
			t.Errorf("%d in flight for %s, want %d", got, path, want)
		}
	}
	check("/app", 1)
	check("/other", 1)
	if n := first.Node.InFlight(); n != 2 || first.Context.InFlight() != 1 || w.table.InFlightAt("w1", 1, "/app") != 1 {
		t.Errorf("node %d, context %d, on the vhost %d", n, first.Context.InFlight(), w.table.InFlightAt("w1", 1, "/app"))
	}

	// The request is still counted after the context is undeployed and then redeployed as stopped.
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/app"))
	check("/app", 1)
	w.apply(t, appCommand(fsm.OpStop, "w1", "localhost", "/app"))
	check("/app", 1)

	// Registering again creates a new node, which still counts the earlier requests.
	w.apply(t,
		fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true},
		fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: nodeConfig(8001)},
		appCommand(fsm.OpEnable, "w1", "localhost", "/app"))
	if w.table.Node("w1") == first.Node {
		t.Error("the node is the same")
	}
	check("/app", 1)
	if all := w.table.InFlightAll(); len(all) != 1 || all[0] != (InFlight{"w1", "/app", 1}) {
		t.Errorf("the other replicas hear of %v", all)
	}
	first.End()
	other.End()
	check("/app", 0)
	check("/other", 0)
	if n := first.Node.InFlight(); n != 0 {
		t.Errorf("%d in flight on the node", n)
	}
	if w.table.InFlight("w9", "/app") != 0 || w.table.InFlightAt("w9", 1, "/app") != 0 {
		t.Error("requests on a node that is not there")
	}
}

func TestNodeKeepsItsIdentity(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/app")
	n := w.table.Node("w1")
	d := Decide(w.table, pathRequest("/app"))
	d.Begin()
	c := nodeConfig(8001)
	c.Balancer, c.Domain = "other", "blue"
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: c}, statusCommand("w1", 7))
	if w.table.Node("w1") != n || n.Elected() != 1 || n.Load() != 7 || !n.Usable() {
		t.Errorf("same %t, elected %d, load %d, usable %t", w.table.Node("w1") == n, n.Elected(), n.Load(), n.Usable())
	}
	if r := n.Record(); r.Config.Domain != "blue" || r.Config.URL() != "http://10.0.0.1:8001" {
		t.Errorf("record %+v", r.Config)
	}
	if !w.table.SetSuspect(n, true) || w.table.SetSuspect(n, true) || !n.Suspect() || n.Usable() {
		t.Error("suspicion is not news, or is news twice")
	}
	if got := w.table.State(); got != w.state {
		t.Error("the table names another state")
	}
	if d := Decide(w.table, pathRequest("/app")); d.Balancer.Name != "other" {
		t.Errorf("balancer %s", d.Balancer.Name)
	}
	if list := w.table.Nodes(); len(list) != 1 || list[0] != n {
		t.Errorf("nodes %v", list)
	}
}

// A new load factor changes only the node, not the table's tries.
func TestLoadChangeDoesNotCopyTable(t *testing.T) {
	w := fleetFixture(t, 100)
	before := w.table
	w.apply(t, statusCommand("w7", 55))
	old, now := before, w.table
	if &old.paths.root.slots[0] != &now.paths.root.slots[0] || &old.nodes.root.slots[0] != &now.nodes.root.slots[0] ||
		&old.aliases.root.slots[0] != &now.aliases.root.slots[0] {
		t.Error("a load was compiled")
	}
	if n := before.Node("w7"); n.Load() != 55 {
		t.Errorf("load %d", n.Load())
	}
}

// Tables can be read while their successors are built. Run with -race.
func TestConcurrentUse(t *testing.T) {
	w := fleetFixture(t, 10)
	var current struct {
		sync.Mutex
		table *Table
	}
	current.table = w.table
	stop := make(chan struct{})
	var readers sync.WaitGroup
	list := fleetRequests(10, stickyCookie)
	for i := range 3 {
		readers.Go(func() {
			for j := i; ; j++ {
				select {
				case <-stop:
					return
				default:
				}
				current.Lock()
				table := current.table
				current.Unlock()
				f := *list[j&63]
				if d := Decide(table, &f); d.Node != nil {
					d.Begin()
					d.End()
				}
				Explain(table, &f)
				table.Why("w3", 0)
			}
		})
	}
	for i := range 200 {
		switch i % 5 {
		case 0:
			w.apply(t, appCommand(fsm.OpDisable, "w3", "localhost", "/app0-7"))
		case 1:
			w.apply(t, appCommand(fsm.OpEnable, "w3", "localhost", "/app0-7", "/new"))
		case 2:
			w.apply(t, statusCommand("w3", i%101))
		case 3:
			w.table.SetSuspect(w.table.Node("w3"), i%2 == 0)
		case 4:
			w.apply(t, appCommand(fsm.OpRemove, "w3", "localhost", "/new"))
		}
		current.Lock()
		current.table = w.table
		current.Unlock()
	}
	close(stop)
	readers.Wait()
	for _, n := range w.table.Nodes() {
		if n.InFlight() != 0 {
			t.Errorf("%s: %d in flight at the end", n.Route, n.InFlight())
		}
	}
}

func TestElapsedTimeFormat(t *testing.T) {
	for ms, want := range map[int64]string{
		-5: "0s", 0: "0s", 14_000: "14s", 60_000: "1m", 192_000: "3m12s", 3_600_000: "1h", 3_660_000: "1h1m", 525_600_000: "6d2h",
	} {
		if got := formatElapsed(1000, 1000+ms); got != want {
			t.Errorf("since %d ms: %s, want %s", ms, got, want)
		}
	}
}

// With a single worker, Decide sends it a new session if and only if Standing.Usable is true.
func TestStandingAgreesWithDecide(t *testing.T) {
	hold := func(op fsm.Op) fsm.Command { return fsm.Command{Op: op, Origin: fsm.FromOperator, Route: "w1"} }
	for name, c := range map[string]struct {
		load   int
		then   []fsm.Command
		status string
		usable bool
	}{
		"up":                     {100, nil, StatusUp, true},
		"standby":                {0, nil, StatusStandby, true},
		"down":                   {-1, nil, StatusDown, false},
		"drained":                {100, []fsm.Command{hold(fsm.OpDrain)}, StatusDraining, false},
		"held":                   {100, []fsm.Command{hold(fsm.OpHold)}, StatusHeld, false},
		"no enabled application": {100, []fsm.Command{appCommand(fsm.OpDisable, "w1", "localhost", "/app")}, StatusUp, false},
		"removed":                {100, []fsm.Command{{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: "w1", Whole: true}}, StatusRemoved, false},
	} {
		w := newFixture()
		w.start(t, 1, "localhost", 100, "/app")
		w.apply(t, statusCommand("w1", c.load))
		if c.then != nil {
			w.apply(t, c.then...)
		}
		got, elected := w.table.Standing("w1", w.now), Decide(w.table, pathRequest("/app")).Node != nil
		if got.Status != c.status || got.Usable != c.usable || elected != c.usable {
			t.Errorf("%s: %+v, elected %t", name, got, elected)
		}
	}

	// A worker that denies every request is still selected, but is not reported as usable.
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/app")
	for range minConsecutiveDenials {
		w.table.Node("w1").Denies(true)
	}
	if got := w.table.Standing("w1", w.now); got.Usable || got.Status != StatusUp {
		t.Errorf("after refusals: %+v", got)
	}
}
