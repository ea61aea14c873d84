package route

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/fsm"
)

// tenantFixture registers n workers that serve /a under their own host name and under localhost.
func tenants(t fataler, n int, static bool) *world {
	w := newWorld()
	settings := fsm.DefaultSettings()
	settings.MaxWorkers = n + 10
	commands := []fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}
	for i := range n {
		route, c := "t"+strconv.Itoa(i), config(10_000+i)
		if static {
			c.Fixed, c.Cookie = true, "ROUTEID"
		}
		commands = append(commands, fsm.Command{Op: fsm.OpConfig, Route: fsm.JVMRoute(route), Config: c},
			app(fsm.OpEnable, route, "localhost,"+route+".example", "/a"), report(route, 100))
	}
	for i := range commands {
		commands[i].Origin = fsm.FromOperator
	}
	w.apply(t, commands...)
	return w
}

// withoutHostIndex returns a table with the same workers and counters in which every group is a plain list.
func withoutHostIndex(t *Table) *Table {
	b := t.builder()
	b.paths = trie[*group]{}
	t.nodes.each(func(_ string, w *worker) {
		for i := range w.entries {
			path := string(w.entries[i].place.path)
			g, ok := b.paths.get(path)
			if !ok {
				g = newGroup(b.edit, path)
			}
			b.paths.put(b.edit, path, g.insert(b.edit, w.balancer, &w.entries[i]))
		}
	})
	return b.Table
}

// A table with a host index has the same contents and makes the same decisions as a table without one.
func TestHostIndexMatchesLinearScan(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		w := tenants(rt, maxScannedParts+rapid.IntRange(-2, 3).Draw(rt, "tenants"), rapid.Bool().Draw(rt, "static"))
		for i := range 4 {
			w.start(rt, i+1, rapid.SampledFrom([]string{"a", "a,b", "*", "*,a", "*.example", "t1.example"}).Draw(rt, "aliases"), 100, "/a")
		}
		for range 10 {
			older, contents := w.table, structure(dump(w.table))
			w.apply(rt, anyCommand(rt), anyCommand(rt))
			if structure(dump(older)) != contents || structure(dump(withoutHostIndex(older))) != contents {
				rt.Fatal("an update has changed the previous table")
			}
			model := withoutHostIndex(w.table)
			if got, want := dump(w.table), dump(model); got != want {
				rt.Fatalf("with the index:\n%s\nwithout:\n%s", got, want)
			}
			for _, host := range []string{"a", "b", "t1.example", "x.example", "localhost", "unknown"} {
				f := facts("/a/x")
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
	w := tenants(t, 2*maxScannedParts, true)
	for _, n := range w.table.Nodes() {
		w.apply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, By: "ops", Route: fsm.JVMRoute(n.Route)})
	}
	if x := w.table; x.paths.size+x.aliases.size+x.sets.size+x.cookies.size+x.only != 0 {
		t.Errorf("the table is not empty:\n%s", dump(x))
	}
}

// holdToggler returns a function that alternately holds and releases one worker in the table,
// without running the state machine.
func toggler(t fataler, w *world) func() {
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

// Neither the change of one worker nor a request for one host name visits the workers of other host names.
func TestCostIsIndependentOfOtherHosts(t *testing.T) {
	bytesPerChange := func(w *world) uint64 {
		const changes = 100
		toggle := toggler(t, w)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range changes {
			toggle()
		}
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / changes
	}
	for _, static := range []bool{false, true} {
		w := tenants(t, 2000, static)
		if few, many := bytesPerChange(tenants(t, 100, static)), bytesPerChange(w); many > 4*few {
			t.Errorf("static %t: a change allocates %d bytes with 100 workers and %d bytes with 2000", static, few, many)
		}
		w.start(t, 1, "*", 100, "/a") // its subgroup is merged with that of the host name
		f := facts("/a")
		f.Reuse("t7.example", nil, nil)
		if n := testing.AllocsPerRun(10, func() { Decide(w.table, f) }); n != 0 {
			t.Errorf("static %t: a decision allocates %v times", static, n)
		}
		if g, _ := w.table.paths.get("/a"); g.index.flat != nil || len(f.narrowed.parts) != 2 {
			t.Errorf("static %t: the request has examined the parts of other hosts", static)
		}
	}
}

// BenchmarkHostPerWorker measures tables in which each worker has a host name of its own.
func BenchmarkHostPerWorker(b *testing.B) {
	for _, n := range []int{100, 4000} {
		w := tenants(b, n, true)
		b.Run(fmt.Sprintf("request/%d", n), func(b *testing.B) {
			f := facts("/a")
			f.Reuse(fmt.Sprintf("t%d.example", n-1), nil, nil)
			var d Decision
			defer cpu(b)()
			for b.Loop() {
				if d.Decide(w.table, f); d.Node == nil {
					b.Fatal(d.Why)
				}
			}
		})
		b.Run(fmt.Sprintf("change/%d", n), func(b *testing.B) {
			toggle := toggler(b, w)
			defer cpu(b)()
			for b.Loop() {
				toggle()
			}
		})
	}
}
