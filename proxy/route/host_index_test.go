package route

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// tenantFixture registers n workers that serve /a under their own host name and under localhost.
func tenantFixture(t fataler, n int, static bool) *fixture {
	w := newFixture()
	settings := fsm.DefaultSettings()
	settings.MaxWorkers = n + 10
	commands := []fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}
	for i := range n {
		route, c := "t"+strconv.Itoa(i), nodeConfig(10_000+i)
		if static {
			c.Fixed, c.Cookie = true, "ROUTEID"
		}
		commands = append(commands, fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(route), Config: c},
			appCommand(fsm.OpEnable, route, "localhost,"+route+".example", "/a"), statusCommand(route, 100))
	}
	for i := range commands {
		commands[i].Origin = fsm.FromOperator
	}
	w.apply(t, commands...)
	return w
}

// withoutHostIndex returns a table with the same workers and counters in which every group is a plain list.
func withoutHostIndex(t *Table) *Table {
	b := t.newBuilder()
	b.paths = trie[*pathGroup]{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			path := string(w.entries[i].id.path)
			g, ok := b.paths.get(path)
			if !ok {
				g = newGroup(b.cow, path)
			}
			b.paths.put(b.cow, path, g.insert(b.cow, w.balancer, &w.entries[i]))
		}
	})
	return b.Table
}

// A table with a host index has the same contents and makes the same decisions as a table without one.
func TestHostIndexMatchesLinearScan(t *testing.T) {
	testenv.SkipIfShort(t)
	rapid.Check(t, func(rt *rapid.T) {
		w := tenantFixture(rt, maxScannedGroups+rapid.IntRange(-2, 3).Draw(rt, "tenants"), rapid.Bool().Draw(rt, "static"))
		for i := range 4 {
			w.start(rt, i+1, rapid.SampledFrom([]string{"a", "a,b", "*", "*,a", "*.example", "t1.example"}).Draw(rt, "aliases"), 100, "/a")
		}
		for range 10 {
			older, contents := w.table, immutablePart(dumpTable(w.table))
			w.apply(rt, anyCommand(rt), anyCommand(rt))
			if immutablePart(dumpTable(older)) != contents || immutablePart(dumpTable(withoutHostIndex(older))) != contents {
				rt.Fatal("an update has changed the previous table")
			}
			model := withoutHostIndex(w.table)
			if got, want := dumpTable(w.table), dumpTable(model); got != want {
				rt.Fatalf("with the index:\n%s\nwithout:\n%s", got, want)
			}
			for _, host := range []string{"a", "b", "t1.example", "x.example", "localhost", "unknown"} {
				f := pathRequest("/a/x")
				f.Reuse(host, []string{rapid.SampledFrom([]string{"", "JSESSIONID=1.w1", "JSESSIONID=1.t1", "JSESSIONID=1.gone"}).Draw(rt, "cookie")}, nil)
				got, want := Decide(w.table, f), Decide(model, f)
				if got.Node != want.Node || got.Context != want.Context || got.Why != want.Why || got.Path != want.Path || got.Sticky != want.Sticky {
					rt.Fatalf("%s %s: %+v, want %+v", host, f.Cookies, got, want)
				}
				if got.Node != nil {
					got.Begin()
					got.End()
				}
			}
		}
	})
}

func TestHostIndexIsRemovedWithItsLastWorker(t *testing.T) {
	w := tenantFixture(t, 2*maxScannedGroups, true)
	for _, n := range w.table.Nodes() {
		w.apply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(n.Route)})
	}
	if x := w.table; x.paths.size+x.aliases.size+x.sets.size+x.cookies.size+x.exclusiveCount != 0 {
		t.Errorf("the table is not empty:\n%s", dumpTable(x))
	}
}

// holdToggler returns a function that alternately holds and releases one worker in the table,
// without running the state machine.
func holdToggler(t fataler, w *fixture) func() {
	states, i := [2]*fsm.State{}, 0
	for k, op := range []fsm.Op{fsm.OpHold, fsm.OpRelease} {
		w.apply(t, fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: "t7"})
		states[k] = w.state
	}
	return func() {
		w.table = w.table.Update(states[i%2], []fsm.JVMRoute{"t7"}, nil, false)
		i++
	}
}

// Updating one worker, or routing a request for one host name, does not visit the workers of other
// host names.
func TestCostIsIndependentOfOtherHosts(t *testing.T) {
	bytesPerChange := func(w *fixture) uint64 {
		const changes = 100
		toggle := holdToggler(t, w)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range changes {
			toggle()
		}
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / changes
	}
	for _, static := range []bool{false, true} {
		w := tenantFixture(t, 2000, static)
		if few, many := bytesPerChange(tenantFixture(t, 100, static)), bytesPerChange(w); many > 4*few {
			t.Errorf("static %t: a change allocates %d bytes with 100 workers and %d bytes with 2000", static, few, many)
		}
		w.start(t, 1, "*", 100, "/a") // a catch-all worker, so that each request has to merge two subgroups
		f := pathRequest("/a")
		f.Reuse("t7.example", nil, nil)
		if n := testing.AllocsPerRun(100, func() { d := Decide(w.table, f); wantWorker(t, &d) }); n != 0 {
			t.Errorf("static %t: a decision allocates %v times", static, n)
		}
		if g, _ := w.table.paths.get("/a"); g.index.flat != nil || len(f.narrowed.hostGroups) != 2 {
			t.Errorf("static %t: the request has examined the parts of other hosts", static)
		}
	}
}

// BenchmarkHostPerWorker measures tables in which each worker has a host name of its own.
func BenchmarkHostPerWorker(b *testing.B) {
	for _, n := range []int{100, 4000} {
		w := tenantFixture(b, n, true)
		b.Run(fmt.Sprintf("request/%d", n), func(b *testing.B) {
			f := pathRequest("/a")
			f.Reuse(fmt.Sprintf("t%d.example", n-1), nil, nil)
			var d Decision
			defer reportCPU(b)()
			for b.Loop() {
				if d.Decide(w.table, f); d.Node == nil {
					b.Fatal(d.Why)
				}
			}
		})
		b.Run(fmt.Sprintf("change/%d", n), func(b *testing.B) {
			toggle := holdToggler(b, w)
			defer reportCPU(b)()
			for b.Loop() {
				toggle()
			}
		})
	}
}
