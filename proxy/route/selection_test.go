package route

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
	"pgregory.net/rapid"
)

// If a node fails, only its own sessions move, and all replicas select the same new node for each.
func TestRendezvousIsStable(t *testing.T) {
	const nodes, sessions = 10, 2000
	a, b := newFixture(), newFixture()
	for i := range nodes {
		a.start(t, i, "localhost", 100, "/app")
	}
	for i := nodes - 1; i >= 0; i-- { // the second replica has a different registration order and different load factors
		b.start(t, i, "localhost", 1+i*7, "/app")
	}
	home := func(w *fixture, i int) string {
		d := Decide(w.table, pathRequest("/app", fmt.Sprintf("JSESSIONID=%x.lost", i*7919)))
		d.Begin()
		defer d.End()
		return d.Node.Route
	}
	before, count := make([]string, sessions), map[string]int{}
	for i := range before {
		before[i] = home(a, i)
		count[before[i]]++
		if other := home(b, i); other != before[i] {
			t.Fatalf("session %d: %s here, %s there", i, before[i], other)
		}
	}
	for route, n := range count {
		if n < sessions/nodes*7/10 || n > sessions/nodes*13/10 {
			t.Errorf("%s has %d of %d sessions", route, n, sessions)
		}
	}
	if len(count) != nodes {
		t.Errorf("only %d nodes have sessions", len(count))
	}
	a.table.SetSuspect(a.table.Node("w3"), true)
	for i := range before {
		switch now := home(a, i); {
		case before[i] == "w3" && now == "w3":
			t.Fatalf("session %d stays on the suspect", i)
		case before[i] != "w3" && now != before[i]:
			t.Fatalf("session %d moved from %s to %s", i, before[i], now)
		}
	}
}

// All replicas must compute the same hash, so these values never change.
func TestRendezvousHashNeverChanges(t *testing.T) {
	if got, want := mix(1, 2), uint64(0xe85028e6b31f8e7a); got != want {
		t.Errorf("mix(1, 2) = %#x, want %#x", got, want)
	}
	w := newFixture()
	for i := range 5 {
		w.start(t, i, "localhost", 100, "/app")
	}
	for session, want := range map[string]string{"8F": "w4", "A1B2C3": "w4", "0": "w3"} {
		if got := Decide(w.table, pathRequest("/app", "JSESSIONID="+session+".lost")).Node.Route; got != want {
			t.Errorf("session %s on %s, want %s", session, got, want)
		}
	}
}

// The fast path for requests without a session selects the same worker as the general scan.
func TestRoundRobinFastPathMatchesScan(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := newFixture()
		for i := range rapid.IntRange(1, 6).Draw(rt, "nodes") {
			alias := rapid.SampledFrom([]string{"localhost", "localhost", "a", "b"}).Draw(rt, "alias")
			w.start(rt, i, alias, rapid.SampledFrom([]int{-1, 0, 1, 30, 60, 100}).Draw(rt, "load"), "/app")
		}
		for range rapid.IntRange(1, 30).Draw(rt, "requests") {
			f := pathRequest("/app")
			for _, n := range w.table.Nodes() {
				switch rapid.IntRange(0, 9).Draw(rt, "what") {
				case 0:
					w.table.SetSuspect(n, !n.Suspect())
				case 1:
					f.Avoid(n)
				case 2:
					op := rapid.SampledFrom([]fsm.Op{fsm.OpDisable, fsm.OpEnable, fsm.OpStop}).Draw(rt, "op")
					w.apply(rt, appCommand(op, n.Route, "localhost", "/app"))
				}
			}
			g, _ := w.table.paths.get("/app")
			e := selection{table: w.table, tried: f.tried, hostGroups: g.hostGroups}
			long, longPass := e.scanCandidates(passCount)
			after := e.cursorUpdate
			short, shortPass := e.selectWorker(passCount)
			if long != short || longPass != shortPass || after != e.cursorUpdate {
				rt.Fatalf("elect %v in pass %d, then %+v; electAny %v in pass %d, then %+v", short, shortPass, e.cursorUpdate, long, longPass, after)
			}
			if d := Decide(w.table, f); d.Node != nil {
				d.Begin()
			}
		}
	})
}

func TestSharesAreProportionalToLoadFactor(t *testing.T) {
	w := newFixture()
	loads := []int{20, 90, 1, 55}
	total := 0
	for i, load := range loads {
		w.start(t, i, "localhost", load, "/app")
		total += load
	}
	const requests = 20_000
	for range requests {
		d := Decide(w.table, pathRequest("/app"))
		d.Begin()
		d.End()
	}
	for i, n := range w.table.Nodes() {
		want := requests * loads[i] / total
		if got := int(n.Elected()); got < want-1 || got > want+1 {
			t.Errorf("%s, load %d: %d requests, want %d", n.Route, loads[i], got, want)
		}
	}
}
