package route

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// A session cookie selects a whole worker, and a request does not show the cookie's path. A visitor who starts a
// session in one application therefore reaches the others that get its cookie on the same worker, whatever their
// version. Such an application is an entrance. Its new sessions follow the version of the neighbor behind it.

// A Neighbor is an application on a worker that has a rollout, or is not live there.
type Neighbor struct {
	Path     fsm.Path
	rollout  *rollout    // nil if it is not live
	version  fsm.Version // of the worker in that rollout
	isClosed bool        // the worker's version gets no new sessions
}

// IsInRollout reports whether a rollout in progress decides about the version, rather than an earlier one.
func (b *Neighbor) IsInRollout() bool { return b.rollout != nil }

// ClosedNeighbor returns the neighbor to which a context of a worker is an entrance, if the worker's version of
// it gets no new sessions. Otherwise, it returns nil.
func (t *Table) ClosedNeighbor(r fsm.JVMRoute, vhost int, path fsm.Path) *Neighbor {
	w, isKnown := t.nodes.get(string(r))
	if !isKnown || w.entryOf(vhost, path) == nil {
		return nil
	}
	if b := w.entryOf(vhost, path).context.neighbor.Load(); b != nil && b.isClosed {
		return b
	}
	return nil
}

// markAllEntrances updates the entrances of all workers, after a change of the rollouts or the cookies.
func (t *Table) markAllEntrances() {
	t.nodes.each(func(_ string, w *worker) { t.markEntrances(w) })
}

// markEntrances records for each context of w the neighbor to which it is an entrance, if any.
func (t *Table) markEntrances(w *worker) {
	n := w.node.Record()
	for i := range n.VHosts {
		v := &n.VHosts[i]
		neighbors := t.neighborsOn(n, v)
		for _, c := range v.Contexts {
			if x := w.entryOf(v.ID, c.Path); x != nil {
				x.context.neighbor.Store(t.neighborBehind(x, neighbors))
			}
		}
	}
}

// neighborBehind returns a neighbor that gets the session cookie of x, preferably a closed one, or nil.
func (t *Table) neighborBehind(x *entry, neighbors []*Neighbor) (found *Neighbor) {
	if x.status != enabled {
		return nil
	}
	for _, b := range neighbors {
		isStricter := found == nil || (b.isClosed && !found.isClosed)
		if isStricter && b.Path != x.id.path && t.SharesCookie(fsm.JVMRoute(x.node.Route), x.id.vhost, x.id.path, b.Path) {
			found = b
		}
	}
	return found
}

// neighborsOn returns the neighbors on a virtual host of n, unless they are held. One that the worker has
// stopped counts, because it usually returns after a deployment.
func (t *Table) neighborsOn(n *fsm.Node, v *fsm.VHost) (list []*Neighbor) {
	for i := range v.Contexts {
		c := &v.Contexts[i]
		if max(n.Hold.Mode, c.Hold.Mode, c.NotLive) == fsm.HoldAll {
			continue
		}
		if c.NotLive != fsm.HoldNone {
			list = append(list, &Neighbor{Path: c.Path, isClosed: true})
			continue
		}
		for _, x := range t.trials.byPath[string(c.Path)] {
			if x.rollout != nil && x.rollout.Covers(n.Config.Balancer, v.Aliases) {
				list = append(list, &Neighbor{c.Path, x.rollout, x.rollout.VersionOf(n), x.startsNoSessionsOn(n)})
			}
		}
	}
	return list
}

// A neighborChoice restricts a selection by the neighbors of its candidates. The zero value excludes none.
type neighborChoice struct {
	isActive    bool         // entrances to closed versions are skipped
	hasDiverted bool         // the selected worker has been replaced
	rollout     *fsm.Rollout // if set, entrances to its other version are skipped instead
	version     fsm.Version  // of that rollout
}

func (choice *neighborChoice) excludes(c *candidate) bool {
	switch b := c.context.neighbor.Load(); {
	case b == nil:
		return false
	case b.rollout != nil && b.rollout.Rollout == choice.rollout:
		return b.version != choice.version
	default:
		return b.isClosed
	}
}

// followNeighbor replaces a selected worker that is an entrance with one whose neighbor has the right version, if
// there is one. The later steps of the selection then keep to such workers.
func (d *Decision) followNeighbor(e *selection, selected *candidate, f *Request, tr *trace) *candidate {
	e.neighbors.isActive = true
	b := selected.context.neighbor.Load()
	if b == nil {
		return selected
	}
	end := passStandby + 1
	if e.passOf(selected) == passDomain { // the session can be replicated there
		end = passDomain + 1
	}
	if b.rollout != nil {
		version, why := e.versionOfNeighbor(b.rollout, f, tr != nil)
		e.neighbors.rollout, e.neighbors.version = b.rollout.Rollout, version
		if tr != nil {
			tr.add("choose", "the session cookie also selects the worker for %s, whose rollout is %s; %s: %s version",
				b.Path, b.rollout.Rollout, why, versionNames[version])
		}
	}
	if !e.neighbors.excludes(selected) {
		return selected
	}
	turn := e.cursorUpdate
	isFirstDiversion := !e.neighbors.hasDiverted
	e.neighbors.hasDiverted = true
	other, _ := e.scanCandidates(end)
	if other == nil {
		e.neighbors, e.cursorUpdate = neighborChoice{}, turn
		return selected
	}
	if isFirstDiversion {
		d.skippedTurn = turn // other applications share that cursor, so the selected worker uses up its turn
	}
	if b.rollout != nil {
		return other
	}
	if tr != nil {
		tr.add("choose", "skipping %s, whose session cookie would lead to a version of %s that is not live", selected.node.Route, b.Path)
	}
	return d.followNeighbor(e, other, f, tr) // its neighbor can have a rollout
}

// versionOfNeighbor returns the version of r that the visitor of an entrance is to reach, and the reason.
func (e *selection) versionOfNeighbor(r *rollout, f *Request, explaining bool) (fsm.Version, string) {
	switch percent := r.Percent(); {
	case r.State != fsm.RolloutRolledBack && r.isTester(f):
		return fsm.NewVersion, "a tester"
	case r.State != fsm.RolloutRolledBack && e.known:
		return r.VersionIn(fsm.JVMRoute(e.route), e.domain), "the session stays on its version"
	case percent == 0 || percent == 100:
		return newVersionIf(percent == 100), "all new sessions"
	case e.method() == methodRendezvous: // all replicas must agree on where a session fails over
		return newVersionIf(int(mix(e.rendezvousKey(), uint64(r.ID))%100) < percent), "by the hash of the session ID"
	case explaining:
		return newVersionIf(percent > 50), "drawn at random, most likely"
	default:
		return newVersionIf(rand.IntN(100) < percent), ""
	}
}

// An Entrance counts the workers of an application whose session cookie leads to that of a rollout.
type Entrance struct {
	Path    fsm.Path
	Workers int // those that accept new sessions
	Kept    int // those that would still get them if the rollout were at 100%
}

// EntrancesOf returns the entrances to the old version of r, sorted by path.
func (t *Table) EntrancesOf(r *fsm.Rollout) (list []Entrance) {
	workers, avoided := map[fsm.Path]int{}, map[fsm.Path]int{}
	for _, n := range t.state.Nodes() {
		for _, v := range n.VHosts {
			if !r.Covers(n.Config.Balancer, v.Aliases) {
				continue
			}
			for _, c := range v.Contexts {
				isServing := c.Path != r.Path && n.Effective(&c) == fsm.EffEnabled
				if !isServing {
					continue
				}
				workers[c.Path]++
				if r.VersionOf(n) == fsm.OldVersion && t.SharesCookie(n.Route, v.ID, c.Path, r.Path) {
					avoided[c.Path]++
				}
			}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(avoided)) {
		list = append(list, Entrance{Path: path, Workers: workers[path], Kept: workers[path] - avoided[path]})
	}
	return list
}
