package route

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// beginRequests starts n requests for /shop that never end, and counts them by worker.
func beginRequests(table *Table, n int) map[string]int {
	counts := map[string]int{}
	for range n {
		d := Decide(table, pathRequest("/shop"))
		d.Begin()
		counts[d.Node.Route]++
	}
	return counts
}

func TestLeastRequests(t *testing.T) {
	for _, c := range []struct {
		name     string
		prepare  func(*testing.T, *fixture, *Node)
		min, max int // of 300 concurrent requests, how many w2 receives next to two other workers
	}{
		{"equal", func(*testing.T, *fixture, *Node) {}, 100, 100},
		{"busy", func(_ *testing.T, _ *fixture, n *Node) { n.inFlight.Add(90) }, 40, 40},
		{"streams", func(_ *testing.T, _ *fixture, n *Node) { n.inFlight.Add(90); n.AddStreams(90) }, 100, 100},
		{"load factor", func(t *testing.T, w *fixture, _ *Node) { w.apply(t, statusCommand("w2", 50)) }, 59, 61},
		{"standby", func(t *testing.T, w *fixture, _ *Node) { w.apply(t, statusCommand("w2", 0)) }, 0, 0},
		{"unreachable", func(_ *testing.T, _ *fixture, n *Node) { n.Doubt("refused", false) }, 0, 0},
		{"draining", func(t *testing.T, w *fixture, _ *Node) {
			w.apply(t, fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, Route: "w2"})
		}, 0, 0},
		{"weight 200%", func(t *testing.T, w *fixture, _ *Node) {
			w.apply(t, fsm.SetWeight("w2", 200))
		}, 149, 151},
		{"idle canary", func(t *testing.T, w *fixture, _ *Node) {
			w.apply(t, fsm.SetWeight("w2", 10))
			w.table.Node("w1").inFlight.Add(1000)
			w.table.Node("w3").inFlight.Add(1000)
		}, 13, 16},
	} {
		for _, aliases := range []string{"localhost", "localhost,default-host"} { // one host group, or two
			t.Run(c.name+"/"+aliases, func(t *testing.T) {
				w := newFixture()
				w.configureShop(t, fsm.Application{LeastRequests: true})
				w.start(t, 1, "localhost", 100, "/shop")
				w.start(t, 2, aliases, 100, "/shop")
				w.start(t, 3, "localhost", 100, "/shop")
				c.prepare(t, w, w.table.Node("w2"))
				if counts := beginRequests(w.table, 300); counts["w2"] < c.min || counts["w2"] > c.max {
					t.Errorf("%v, want %d to %d for w2", counts, c.min, c.max)
				}
			})
		}
	}
}

func TestLeastRequestsAmongManyWorkers(t *testing.T) {
	w := newFixture()
	w.configureShop(t, fsm.Application{LeastRequests: true})
	for i := range 100 {
		w.start(t, i, "localhost", 100, "/shop")
	}
	w.table.Node("w50").inFlight.Add(1000)
	counts := beginRequests(w.table, 990)
	for route, count := range counts {
		if len(counts) != 99 || count < 9 || count > 11 {
			t.Fatalf("%s is one of %d workers and received %d requests, want 99 workers with about 10 each", route, len(counts), count)
		}
	}
}

// Replicas have different in-flight counts, but must move a session to the same worker.
func TestLeastRequestsKeepsFailoverDeterministic(t *testing.T) {
	w := newFixture()
	w.configureShop(t, fsm.Application{LeastRequests: true})
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.table.Node("w1").inFlight.Add(1000)
	idle := w.fromSnapshot(t).table
	for i := range 50 {
		f := pathRequest("/shop", fmt.Sprintf("JSESSIONID=%d.gone", i))
		if a, b := Decide(w.table, f).Node.Route, Decide(idle, f).Node.Route; a != b {
			t.Fatalf("session %d fails over to %s and to %s", i, a, b)
		}
	}
}

func TestRefinedSelectionDoesNotAllocate(t *testing.T) {
	w := newFixture()
	w.now = time.Now().UnixMilli()
	w.configureShop(t, fsm.Application{LeastRequests: true, SlowStart: 3_600_000})
	for i := range 20 {
		w.start(t, i, "localhost", 100, "/shop")
	}
	beginRequests(w.table, 100)
	f := pathRequest("/shop")
	if n := testing.AllocsPerRun(100, func() { d := Decide(w.table, f); wantWorker(t, &d); d.Begin() }); n != 0 {
		t.Errorf("%v allocations per decision", n)
	}
}

func TestWorkerThatMayFailFastAttractsNoRequests(t *testing.T) {
	app := checkedApplication
	app.LeastRequests = true
	for states, want := range map[string]int{"up up": 20, "up erring": 10, "up empty": 10, "empty empty": 20, "up outlier": 10, "failing failing": 20} {
		w := workersInStates(t, app, states)
		w.table.Node("w1").inFlight.Add(100)
		if got := beginRequests(w.table, 20)["w2"]; got != want {
			t.Errorf("%s: w2 received %d requests, want %d", states, got, want)
		}
	}
}
