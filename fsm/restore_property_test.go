package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A restoreItem is a part of the state that a restore handles as a unit.
type restoreItem struct{ kind, name string }

// restoreItems describes everything in s that a backup restores, without the timestamps.
func restoreItems(s *State) map[restoreItem]string {
	settings := s.Settings().clone()
	settings.Voters = 0
	items := map[restoreItem]string{{"settings", ""}: fmt.Sprint(new(Settings).Differences(&settings))}
	for _, n := range s.Nodes() {
		if n.Removed != 0 {
			continue
		}
		c := n.Config
		text := fmt.Sprint(c.URL(), " ", c.Balancer, " ", c.Domain, " ", c.Zone, " ", c.KeepsBalancer)
		if c.Fixed {
			text += fmt.Sprint(" static ", c.Cookie, n.Load)
		} else {
			items[restoreItem{"balancer", c.Balancer}] = "cookie " + s.Balancer(c.Balancer).Cookie
		}
		for _, v := range n.VHosts {
			text += fmt.Sprint(v.Aliases)
			for _, c := range v.Contexts {
				text += fmt.Sprint(c.Path, c.Status)
			}
		}
		items[restoreItem{"worker", string(n.Route)}] = text
	}
	addHold := func(owner, target string, h Hold) {
		if h.Mode != HoldNone {
			items[restoreItem{"holds", owner}] += fmt.Sprintln(target, h.Mode, h.By, h.Reason)
		}
	}
	for _, i := range s.Intents() {
		addHold(string(i.Route), "", i.Hold)
		for _, c := range i.Contexts {
			addHold(string(i.Route), c.Alias+string(c.Path), c.Hold)
		}
		if weight := s.WeightOf(i.Route); weight != DefaultWeight {
			items[restoreItem{"holds", string(i.Route)}] += fmt.Sprintln(weight)
		}
	}
	for _, h := range s.AppHolds() {
		addHold("all workers", h.Alias+string(h.Path)+h.Page, h.Hold)
	}
	for _, o := range s.Outages() {
		items[restoreItem{"outage", string(o.Path)}] += fmt.Sprintln(o.Balancer, o.Aliases, o.Status)
	}
	return items
}

// isNamedIn reports whether a line of Restore.Changes or Restore.Skipped is about the item.
func (i restoreItem) isNamedIn(line string) bool {
	line = strings.TrimLeft(line, "+-~ ")
	has := func(prefix string) bool { return strings.HasPrefix(line, prefix) }
	switch i.kind {
	case "settings":
		return has("shared")
	case "balancer":
		return has("balancer " + i.name + "  ")
	case "worker":
		return line == i.name || has(i.name+"  http://") || has("worker "+i.name+":")
	case "holds":
		return has(i.name+"  ") && !has(i.name+"  http://")
	}
	return line == "outage of "+i.name
}

// someHistory applies random commands to s. Most of them address registered workers and deployed
// contexts, so that the states have many holds.
func someHistory(t *testing.T, r *rapid.T, s *State, limited bool) *State {
	for _, e := range someEntries(r) {
		route, path := someRoutes.Draw(r, "worker"), rapid.SampledFrom([]Path{"/x", "/y"}).Draw(r, "path")
		start := startWorker(route, rapid.SampledFrom([]string{"", "east"}).Draw(r, "domain"), rapid.SampledFrom([]string{"A", "B"}).Draw(r, "cookie"))
		start[1].Aliases, start[1].Contexts = []string{"A", "b"}, []Path{path}
		e.Commands = slices.Concat(rapid.SampledFrom([][]Command{
			nil, start,
			{{Op: OpExpire, Route: route}},
			{{Op: OpRemove, Route: route, Aliases: []string{"a"}, Contexts: []Path{path}}, {Op: OpRelease, Route: route, Context: path}},
			slices.Concat(start, []Command{{Op: OpHold, Route: route, Context: path, Alias: rapid.SampledFrom([]string{"", "a"}).Draw(r, "alias")}}),
			slices.Concat(start, []Command{{Op: OpDrain, Route: route}, {Op: OpWeight, Route: route, Load: rapid.IntRange(99, 101).Draw(r, "weight")}}),
		}).Draw(r, "step"), slices.DeleteFunc(e.Commands, func(c Command) bool { return c.Op == OpSchema }))
		for _, c := range e.Commands {
			if c.Settings != nil && !limited {
				c.Settings.MaxWorkers, c.Settings.MaxAliases, c.Settings.MaxContexts = 0, 0, 0
			}
		}
		s, _ = mustApply(t, s, e)
	}
	return s
}

// registrationCommands describes everything that a worker has reported about itself.
func registrationCommands(s *State, route JVMRoute) string {
	n := s.Node(route).clone()
	n.Hold, n.Modified, n.Linger = Hold{}, 0, nil // a restored hold ends lingering contexts
	n.sessionHosts = nil                          // they follow from the aliases of other workers
	for _, v := range n.VHosts {
		for i := range v.Contexts {
			v.Contexts[i].Hold = Hold{}
		}
	}
	return fmt.Sprintf("%+v", *n)
}

// balancerAfterRestore returns what a balancer with running workers must be after a restore: unchanged,
// unless the cookie of a running worker has gained the majority.
func balancerAfterRestore(now, next *State, name string, running map[JVMRoute]bool) Balancer {
	want := *now.Balancer(name)
	for _, n := range now.Nodes() {
		if running[n.Route] && n.Config.Balancer == name && n.Config.Cookie == next.Balancer(name).Cookie {
			want.Cookie = n.Config.Cookie
		}
	}
	return want
}

// The invariant of Restore holds for any two states and any set of running workers.
func TestRestoreInvariant(t *testing.T) {
	for _, version := range []uint16{MinSchema, SchemaVersion} {
		t.Run(fmt.Sprint("schema", version), func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				limited := rapid.Bool().Draw(r, "limited")
				backup := someHistory(t, r, raisedState(t, uint16(rapid.IntRange(2, int(version)).Draw(r, "backup schema"))), limited)
				now, _ := Preview(rapid.SampledFrom([]*State{New(), backup}).Draw(r, "origin"), Command{Op: OpSchema, Version: version})
				now = someHistory(t, r, now, limited)
				running := map[JVMRoute]bool{}
				for _, n := range now.Nodes() {
					running[n.Route] = n.Removed == 0 && !n.Config.Fixed && rapid.Bool().Draw(r, "running")
				}
				checkRestore(t, r, now, backup, running, limited)
			})
		})
	}
}

func checkRestore(t *testing.T, r *rapid.T, now, backup *State, running map[JVMRoute]bool, limited bool) {
	isRunning := func(route JVMRoute) bool { return running[route] }
	plan := now.PlanRestore(backup, isRunning)
	next, results := mustApply(t, now, Entry{Schema: now.Schema(), Time: now.Time(), Commands: plan.Commands})
	checkState(t, next)
	fail := func(format string, args ...any) {
		r.Fatalf("%s\nrunning %v, changes %q, skipped %q\nnow:\n%s\nbackup:\n%s\nnext:\n%s", fmt.Sprintf(format, args...),
			running, plan.Changes, plan.Skipped, printState(now), printState(backup), printState(next))
	}
	for i, c := range plan.Commands {
		if results[i].Code != OK {
			fail("%+v is rejected: %s", c, results[i].Mess)
		}
	}
	if next.ClusterID() != now.ClusterID() || next.Settings().Voters != now.Settings().Voters || next.Barred("r1") != now.Barred("r1") {
		fail("the cluster's own records have changed")
	}

	for _, name := range slices.Concat(now.Hosts(), backup.Hosts()) {
		if !next.HasHost(name) {
			fail("the host name %s is not remembered", name)
		}
	}

	before, after, want := restoreItems(now), restoreItems(next), restoreItems(backup)
	if backup.Schema() == versionsSchema { // PlanRestore upgrades such a backup
		want = restoreItems(backup.PreviewAll([]Command{{Op: OpSchema, Version: majoritySchema}}))
	}
	for _, route := range []JVMRoute{"w1", "w2", "w3", "w4"} {
		if running[route] {
			if was, is := registrationCommands(now, route), registrationCommands(next, route); was != is {
				fail("the running worker was\n%s\nand is\n%s", was, is)
			}
			b := balancerAfterRestore(now, next, now.Node(route).Config.Balancer, running)
			if is := *next.Balancer(b.Name); is != b {
				fail("the balancer of a running worker is %+v, want %+v", is, b)
			}
			worker := restoreItem{"worker", string(route)}
			want[worker], want[restoreItem{"balancer", b.Name}] = before[worker], "cookie "+b.Cookie
		}
		domain, remembered := now.Remembered(route)
		if d, ok := next.Remembered(route); !limited && now.registeredNode(route) == nil && next.registeredNode(route) == nil && (d != domain || ok != remembered) {
			fail("the remembered domain of %s has changed", route)
		}
	}
	items := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)), slices.Collect(maps.Keys(want)))
	for _, item := range items {
		excused := slices.ContainsFunc(plan.Skipped, item.isNamedIn)
		changed, listed := before[item] != after[item], slices.ContainsFunc(plan.Changes, item.isNamedIn)
		switch item.kind {
		case "balancer": // it comes and goes with its workers
			excused = after[item] == ""
			if before[item] == "" || after[item] == "" {
				changed = listed
			}
		case "outage": // it is not restored if a worker has the application
			excused = slices.ContainsFunc(backup.OutagesAt(Path(item.name)), func(o *Outage) bool {
				return slices.ContainsFunc(next.Nodes(), func(n *Node) bool { return next.isSubstitute(o, n) })
			})
			changed = !slices.Equal(slices.Sorted(strings.Lines(before[item])), slices.Sorted(strings.Lines(after[item])))
		}
		if after[item] != want[item] && !excused {
			fail("%v is %q, want %q", item, after[item], want[item])
		}
		if changed != listed {
			fail("%v: changed %t, listed %t", item, changed, listed)
		}
	}
	if limited {
		return
	}
	for _, line := range plan.Skipped {
		if !strings.Contains(line, "running worker") && !strings.Contains(line, "as a fixed worker") {
			fail("skipped without need: %s", line)
		}
	}
	if again := next.PlanRestore(backup, isRunning); len(again.Commands) > 0 {
		fail("a second restore has the commands %+v", again.Commands)
	}
}
