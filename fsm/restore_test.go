package fsm

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// For any two states and any set of running workers, the commands from TowardBeside turn one state
// into the other, and leave the cluster-specific records unchanged. A second call returns no
// commands, except for holds on contexts that a worker no longer has.
func TestRestoreReachesBackupState(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		then := someInitialState(r)
		now := then
		for _, s := range []**State{&then, &now} {
			for _, e := range someEntries(r) {
				for i := range e.Commands { // disable the limits, because names that exceed a limit cannot be restored
					if c := &e.Commands[i]; c.Settings != nil {
						c.Settings.MaxWorkers, c.Settings.MaxAliases, c.Settings.MaxContexts = 0, 0, 0
					}
				}
				*s, _ = mustApply(t, *s, e)
			}
		}
		// A backup can be restored fully only once the cluster has reached its schema version.
		now, _ = mustApply(t, now, Entry{Schema: 1, Time: now.Time(), Commands: []Command{{Op: OpSchema, Version: max(then.Schema(), now.Schema())}}})
		living := map[JVMRoute]bool{}
		for _, n := range now.Nodes() {
			living[n.Route] = rapid.Bool().Draw(r, "lives")
		}
		lives := func(r JVMRoute) bool { return living[r] }
		cmds := now.TowardBeside(then, lives)
		for i := range cmds {
			cmds[i].Origin = FromOperator
		}
		next, _ := mustApply(t, now, Entry{Schema: 1, Time: now.Time(), Commands: cmds})
		checkState(t, next)
		if next.ClusterID() != now.ClusterID() || next.Settings().Voters != now.Settings().Voters || next.Barred("r1") != now.Barred("r1") {
			r.Fatalf("the replicas' own has changed")
		}
		for _, c := range next.TowardBeside(then, lives) {
			if holdsMissingContext(next, then.Intent(c.Route)) {
				continue
			}
			r.Fatalf("left to do: %+v\nnow:\n%s\nthen:\n%s\nnext:\n%s", c, printState(now), printState(then), printState(next))
		}
	})
}

// holdsMissingContext reports whether i holds a context that its worker no longer has.
func holdsMissingContext(s *State, i *Intent) bool {
	if i == nil {
		return false
	}
	n := s.registeredNode(i.Route)
	return n != nil && slices.ContainsFunc(i.Contexts, func(c ContextHold) bool { return n.Context(c.Alias, c.Path) == nil })
}

// Running workers keep their current registration and receive the holds from the backup.
func TestRestorePreservesRunningWorkers(t *testing.T) {
	register := func(s *State, route JVMRoute, port int, paths ...Path) *State {
		s, _ = mustApply(t, s, Entry{Schema: 1, Time: s.Time() + 1, Commands: []Command{
			{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "http", Host: "10.0.0.1", Port: port}, Gone: []JVMRoute{route}},
			{Op: OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: paths},
		}})
		return s
	}
	then := register(register(register(New(), "moved", 8001, "/a"), "gone", 8002, "/a"), "same", 8003, "/a")
	then = register(then, "renamed", 9002, "/c") // in the current state, the worker "young" has this address
	for _, route := range []JVMRoute{"moved", "renamed"} {
		then, _ = mustApply(t, then, Entry{Schema: 1, Time: then.Time(), Commands: []Command{{Op: OpHold, Origin: FromOperator, Route: route, By: "ops"}}})
	}
	now := register(register(register(New(), "moved", 9001, "/a", "/b"), "young", 9002, "/c"), "same", 8003, "/a")
	lives := func(r JVMRoute) bool { return r != "gone" && r != "renamed" }
	cmds := now.TowardBeside(then, lives)
	for i := range cmds {
		cmds[i].Origin = FromOperator
	}
	next, _ := mustApply(t, now, Entry{Schema: 1, Time: now.Time(), Commands: cmds})
	for route, port := range map[JVMRoute]int{"moved": 9001, "young": 9002, "same": 8003, "gone": 8002} {
		if n := next.registeredNode(route); n == nil || n.Config.Port != port {
			t.Errorf("%s: %+v, want port %d", route, n, port)
		}
	}
	if n := next.registeredNode("moved"); n == nil || n.Hold.Mode != HoldAll || n.Context("", "/b") == nil {
		t.Errorf("moved: %+v, want it held, and with /b", n)
	}
	if next.registeredNode("renamed") != nil || next.Intent("renamed") == nil {
		t.Errorf("renamed: %+v, want it away and held", next.Node("renamed"))
	}
	if left := next.TowardBeside(then, lives); len(left) > 0 {
		t.Errorf("left to do: %+v", left)
	}
}

// Restoring a schema version 1 backup does not restore the lower default limits of that version.
func TestRestoreIgnoresSchema1DefaultLimits(t *testing.T) {
	settings := DefaultSettings()
	now, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: 2, Settings: &settings}}})
	if cmds := now.Toward(New()); len(cmds) > 0 {
		t.Errorf("%+v", *cmds[0].Settings)
	}
}

// One entry is enough to restore 1,000 workers with 50 contexts each.
func TestLargeStateIsOneEntry(t *testing.T) {
	then := New()
	for w := range 1000 {
		route := JVMRoute(fmt.Sprintf("app-%d", w))
		var paths []Path
		for p := range 50 {
			paths = append(paths, Path(fmt.Sprintf("/application-%d", p)))
		}
		then, _ = mustApply(t, then, Entry{Schema: 1, Time: int64(w), Commands: []Command{
			{Op: OpConfig, Route: route, Config: &NodeConfig{Type: "ajp", Host: fmt.Sprintf("10.0.%d.%d", w/250, w%250), Port: 8009}},
			{Op: OpEnable, Route: route, Aliases: []string{"localhost", "shop.example.com"}, Contexts: paths},
		}})
	}
	cmds := New().Toward(then)
	if parts := Parts(cmds); len(parts) != 1 {
		t.Errorf("%d commands make %d entries, want 1", len(cmds), len(parts))
	}
	b, err := EncodeEntry(Entry{Schema: 1, Commands: cmds})
	t.Logf("figure: 1,000 workers × 50 contexts are put back by %d commands in one entry of %d KiB, %v", len(cmds), len(b)>>10, err)
	for range 3 {
		cmds = append(cmds, cmds...)
	}
	total := 0
	for _, part := range Parts(cmds) {
		if _, err := EncodeEntry(Entry{Schema: 1, Commands: part}); err != nil {
			t.Error(err)
		}
		total += len(part)
	}
	if total != len(cmds) {
		t.Errorf("%d commands in the parts, want %d", total, len(cmds))
	}
}
