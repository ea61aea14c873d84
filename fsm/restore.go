package fsm

import "slices"

// Toward returns the commands that restore backup on top of s: the workers with their contexts, the
// holds and the settings. They are ordinary commands intended for one entry, so every replica
// applies them atomically and the history shows them.
//
// The cluster ID, the number of voters, the banned replicas, the schema version and the time are
// not restored. A self-registered worker that is in both states keeps its current load factor.
func (s *State) Toward(backup *State) []Command {
	return s.TowardBeside(backup, func(JVMRoute) bool { return false })
}

// TowardBeside is like Toward, but preserves the registrations of workers for which lives returns
// true, because a running worker's own address and applications are more recent than the backup.
func (s *State) TowardBeside(backup *State, lives func(JVMRoute) bool) []Command {
	r := restoring{now: s, then: backup, lives: lives}
	r.settings()
	r.release()
	r.drop()
	r.hold(false) // first, because registering absent workers temporarily needs spare capacity
	r.register()
	r.hold(true)
	r.apps()
	return r.out
}

// Holds returns the number of drained or held workers, registered or not, plus the number of
// application holds.
func (s *State) Holds() int { return s.intents.size + len(s.AppHolds()) }

// Away is the balancer in which a restore temporarily registers absent workers in order to restore
// their holds.
const Away = "away"

// A restorePlan collects the commands that turn the current state into the backup.
type restoring struct {
	now, then *State
	lives     func(JVMRoute) bool
	out       []Command
}

// keepsRegistration reports whether a worker is running and so keeps its current registration. This
// never applies to a static worker.
func (r *restoring) stays(route JVMRoute) bool {
	n := r.now.there(route)
	return n != nil && !n.Config.Fixed && r.lives(route)
}

// restorableNode returns the backup's node for route. It returns nil if there is none, if a running
// worker now has its address, or if it is a static worker and the schema version does not support
// those yet.
func (r *restoring) wanted(route JVMRoute) *Node {
	n := r.then.there(route)
	if n == nil || n.Config.Fixed && r.now.Schema() < 3 {
		return nil
	}
	if owner, taken := r.now.byAddress.get(n.Config.address()); taken && owner != route && r.stays(owner) {
		return nil
	}
	return n
}

func (r *restoring) add(c Command) { r.out = append(r.out, c) }

func (s *State) there(r JVMRoute) *Node {
	if n := s.Node(r); n != nil && n.Removed == 0 {
		return n
	}
	return nil
}

func (r *restoring) settings() {
	want := r.then.Settings().clone()
	if r.then.Schema() < 2 && r.now.Schema() >= 2 {
		want = want.Raised(r.now.Settings())
	}
	want.Voters = r.now.Settings().Voters
	if len(r.now.Settings().Differences(&want)) > 0 {
		r.add(Command{Op: OpSettings, Settings: &want})
	}
}

// releaseHolds releases the holds of every worker whose Intent differs from the backup.
func (r *restoring) release() {
	for x := range r.now.intents.all() {
		i := x.value
		if sameIntent(i, r.then.Intent(i.Route)) {
			continue
		}
		for _, c := range i.Contexts {
			r.add(Command{Op: OpRelease, Route: i.Route, Context: c.Path})
		}
		if i.Hold.Mode != HoldNone {
			r.add(Command{Op: OpRelease, Route: i.Route})
		}
	}
}

// dropWorkers removes the workers that are absent from the backup or differ from it.
func (r *restoring) drop() {
	for _, n := range r.now.Nodes() {
		if n.Removed == 0 && !r.stays(n.Route) && !sameWorker(n, r.wanted(n.Route)) {
			r.add(Command{Op: OpDrop, Route: n.Route, Reason: "restore"})
		}
	}
}

func (r *restoring) register() {
	for _, n := range r.then.Nodes() {
		is := r.now.there(n.Route)
		if r.wanted(n.Route) == nil || r.stays(n.Route) || sameWorker(is, n) {
			continue
		}
		config := n.Config
		r.add(Command{Op: OpConfig, Route: n.Route, Config: &config, Gone: []JVMRoute{n.Route}, Source: n.Source, Replica: n.Replica})
		for i := range n.VHosts {
			for _, op := range []Op{OpEnable, OpDisable, OpStop} {
				var paths []Path
				for _, c := range n.VHosts[i].Contexts {
					if c.Status == op.status() {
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

// restoreHolds recreates the backup's holds, for registered workers if registered is true and for
// absent workers otherwise. An absent worker is registered temporarily, because only a known worker
// can be held.
func (r *restoring) hold(there bool) {
	port := 0
	for x := range r.then.intents.all() {
		i := x.value
		if (r.stays(i.Route) || r.wanted(i.Route) != nil) != there || sameIntent(r.now.Intent(i.Route), i) {
			continue
		}
		if !there {
			port++
			r.add(Command{Op: OpConfig, Route: i.Route, Config: &NodeConfig{Balancer: Away, Type: "http", Host: "away", Port: port}})
		}
		if i.Hold.Mode != HoldNone {
			r.add(i.Hold.again(Command{Route: i.Route}))
		}
		for _, c := range i.Contexts {
			if !there {
				r.add(Command{Op: OpStop, Route: i.Route, Aliases: []string{c.name()}, Contexts: []Path{c.Path}})
			}
			r.add(c.Hold.again(Command{Route: i.Route, Alias: c.Alias, Context: c.Path}))
		}
		if !there {
			r.add(Command{Op: OpDrop, Route: i.Route, Reason: "restore"})
		}
	}
}

// anyAlias returns an alias under which the held context can be registered.
func (c *ContextHold) name() string {
	if c.Alias == "" {
		return "localhost"
	}
	return c.Alias
}

// toCommand returns c with the fields set that recreate h.
func (h Hold) again(c Command) Command {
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
	return same(a.Hold, b.Hold) && slices.EqualFunc(a.Contexts, b.Contexts, func(x, y ContextHold) bool {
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
