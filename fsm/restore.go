package fsm

import "slices"

// Toward returns the commands that change s to match the backup: the workers with their contexts,
// the holds and the settings. They are ordinary commands intended for one entry, so every replica
// applies them atomically and the history shows them.
//
// The cluster ID, the number of voters, the banned replicas, the schema version and the time are
// not restored. A self-registered worker that is in both states keeps its current load factor.
func (s *State) Toward(backup *State) []Command {
	return s.TowardBeside(backup, func(JVMRoute) bool { return false })
}

// TowardBeside is like Toward, but preserves the registrations of running workers, because their
// own addresses and applications are more recent than the backup. The lives callback reports
// whether a worker is running.
func (s *State) TowardBeside(backup *State, lives func(JVMRoute) bool) []Command {
	r := restorePlan{current: s, backup: backup, isRunning: lives}
	r.restoreSettings()
	r.releaseHolds()
	r.dropWorkers()
	// Restore the holds of absent workers first. Those workers are registered temporarily, which
	// needs room below the worker limit.
	r.restoreHolds(false)
	r.registerWorkers()
	r.restoreHolds(true)
	r.restoreAppHolds()
	r.restoreOutages()
	r.restoreACME()
	return r.out
}

// Holds returns the number of drained or held workers, registered or not, plus the number of
// application holds.
func (s *State) Holds() int {
	count := len(s.AppHolds())
	for _, i := range s.Intents() {
		if i.Hold.Mode != HoldNone || len(i.Contexts) > 0 {
			count++
		}
	}
	return count
}

// Away is the name of a temporary balancer. Only a registered worker can be held, so a restore
// briefly registers absent workers in this balancer to recreate their holds.
const Away = "away"

// A restorePlan collects the commands that turn the current state into the backup.
type restorePlan struct {
	current, backup *State
	isRunning       func(JVMRoute) bool
	out             []Command
}

// keepsRegistration reports whether a worker is running and so keeps its current registration. This
// never applies to a static worker.
func (r *restorePlan) keepsRegistration(route JVMRoute) bool {
	n := r.current.registeredNode(route)
	return n != nil && !n.Config.Fixed && r.isRunning(route)
}

// restorableNode returns the backup's node for route. It returns nil if there is none, if a running
// worker now has its address, or if it is a static worker and the schema version does not support
// those yet.
func (r *restorePlan) restorableNode(route JVMRoute) *Node {
	n := r.backup.registeredNode(route)
	if n == nil || n.Config.Fixed && r.current.Schema() < 3 {
		return nil
	}
	if owner, taken := r.current.byAddress.get(n.Config.address()); taken && owner != route && r.keepsRegistration(owner) {
		return nil
	}
	return n
}

func (r *restorePlan) add(c Command) { r.out = append(r.out, c) }

func (s *State) registeredNode(r JVMRoute) *Node {
	if n := s.Node(r); n != nil && n.Removed == 0 {
		return n
	}
	return nil
}

func (r *restorePlan) restoreSettings() {
	want := r.backup.Settings().clone()
	if r.backup.Schema() < 2 && r.current.Schema() >= 2 {
		want = want.Raised(r.current.Settings())
	}
	want.Voters = r.current.Settings().Voters
	if len(r.current.Settings().Differences(&want)) > 0 {
		r.add(Command{Op: OpSettings, Settings: &want})
	}
}

// releaseHolds releases the holds of every worker whose Intent differs from the backup.
func (r *restorePlan) releaseHolds() {
	for x := range r.current.intents.all() {
		i := x.value
		if sameIntent(i, r.backup.Intent(i.Route)) {
			continue
		}
		for _, c := range i.Contexts {
			r.add(Command{Op: OpRelease, Route: i.Route, Context: c.Path})
		}
		if i.Hold.Mode != HoldNone {
			r.add(Command{Op: OpRelease, Route: i.Route})
		}
		if i.Weight != (Weight{}) {
			r.add(Command{Op: OpWeight, Route: i.Route, Load: DefaultWeight})
		}
	}
}

// dropWorkers removes the workers that are absent from the backup or differ from it.
func (r *restorePlan) dropWorkers() {
	for _, n := range r.current.Nodes() {
		if n.Removed == 0 && !r.keepsRegistration(n.Route) && !sameWorker(n, r.restorableNode(n.Route)) {
			r.add(Command{Op: OpDrop, Route: n.Route, Reason: "restore"})
		}
	}
}

func (r *restorePlan) registerWorkers() {
	for _, n := range r.backup.Nodes() {
		is := r.current.registeredNode(n.Route)
		if r.restorableNode(n.Route) == nil || r.keepsRegistration(n.Route) || sameWorker(is, n) {
			continue
		}
		config := n.Config
		r.add(Command{Op: OpConfig, Route: n.Route, Config: &config, Gone: []JVMRoute{n.Route}, Source: n.Source, Replica: n.Replica})
		for i := range n.VHosts {
			for _, op := range []Op{OpEnable, OpDisable, OpStop} {
				var paths []Path
				for _, c := range n.VHosts[i].Contexts {
					if c.Status == op.targetStatus() {
						paths = append(paths, c.Path)
					}
				}
				if paths != nil {
					r.add(Command{Op: op, Route: n.Route, Aliases: slices.Clone(n.VHosts[i].Aliases), Contexts: paths})
				}
			}
		}
		if is == nil || is.New || n.Config.Fixed {
			is = n
		}
		if !is.New {
			r.add(Command{Op: OpStatus, Route: n.Route, Load: is.Load})
		}
	}
}

// restoreHolds recreates the backup's holds. If its argument is true, it handles the workers that
// are registered after the restore; otherwise it handles the absent workers. An absent worker is
// registered temporarily, because only a registered worker can be held.
func (r *restorePlan) restoreHolds(there bool) {
	port := 0
	for x := range r.backup.intents.all() {
		i := x.value
		if (r.keepsRegistration(i.Route) || r.restorableNode(i.Route) != nil) != there || sameIntent(r.current.Intent(i.Route), i) {
			continue
		}
		if !there {
			port++
			r.add(Command{Op: OpConfig, Route: i.Route, Config: &NodeConfig{Balancer: Away, Type: "http", Host: "away", Port: port}})
		}
		if i.Hold.Mode != HoldNone {
			r.add(i.Hold.toCommand(Command{Route: i.Route}))
		}
		if w := i.Weight; w != (Weight{}) {
			r.add(Command{Op: OpWeight, Route: i.Route, Load: w.Percent, By: w.By, Reason: w.Reason})
		}
		for _, c := range i.Contexts {
			if !there {
				r.add(Command{Op: OpStop, Route: i.Route, Aliases: []string{c.anyAlias()}, Contexts: []Path{c.Path}})
			}
			r.add(c.Hold.toCommand(Command{Route: i.Route, Alias: c.Alias, Context: c.Path}))
		}
		if !there {
			r.add(Command{Op: OpDrop, Route: i.Route, Reason: "restore"})
		}
	}
}

// anyAlias returns an alias under which the held context can be registered.
func (c *ContextHold) anyAlias() string {
	if c.Alias == "" {
		return "localhost"
	}
	return c.Alias
}

// toCommand returns a copy of c with Op, By and Reason set so that the command recreates the hold
// h.
func (h Hold) toCommand(c Command) Command {
	c.Op, c.By, c.Reason = OpDrain, h.By, h.Reason
	if h.Mode == HoldAll {
		c.Op = OpHold
	}
	return c
}

// sameIntent reports whether two intents are equal apart from their timestamps.
func sameIntent(a, b *Intent) bool {
	if a == nil || b == nil {
		return a == b
	}
	same := func(a, b Hold) bool { return a.Mode == b.Mode && a.By == b.By && a.Reason == b.Reason }
	return a.Weight.equal(b.Weight) && same(a.Hold, b.Hold) && slices.EqualFunc(a.Contexts, b.Contexts, func(x, y ContextHold) bool {
		return x.Alias == y.Alias && x.Path == y.Path && same(x.Hold, y.Hold)
	})
}

// sameWorker reports whether two nodes have the same configuration, aliases and contexts. The load
// factor is compared only for static workers, where it is configured rather than reported.
func sameWorker(a, b *Node) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Config == b.Config && (!a.Config.Fixed || a.Load == b.Load) && slices.EqualFunc(a.VHosts, b.VHosts, func(v, w VHost) bool {
		return slices.Equal(v.Aliases, w.Aliases) && slices.EqualFunc(v.Contexts, w.Contexts, func(x, y Context) bool {
			return x.Path == y.Path && x.Status == y.Status
		})
	})
}

// Parts splits commands into batches that each fit into an entry. There is usually only one batch.
// Where possible, it splits between the commands of two workers.
func Parts(cmds []Command) [][]Command {
	half := len(cmds) / 2
	if _, err := EncodeEntry(Entry{Schema: SchemaVersion, Commands: cmds}); err == nil || half == 0 {
		return [][]Command{cmds}
	}
	for at := half; at < len(cmds); at++ {
		if cmds[at].Op == OpConfig {
			half = at
			break
		}
	}
	return append(Parts(cmds[:half]), Parts(cmds[half:])...)
}
