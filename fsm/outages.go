package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// An Outage records that an application lost its last worker through a failure. It lasts until a
// worker has the application again, a worker undeploys it, or an operator forgets it. It requires
// schema version 4.
type Outage struct {
	Path     Path
	Balancer string
	Aliases  []string // aliases of the last worker's virtual host
	Worker   JVMRoute // the last worker
	Status   Status   // the context's status on that worker; a worker with a stricter status is no substitute
	Cause    string   // how the worker was removed, without any names, such as "expired"
	Since    int64    // leader time of the removal
}

// OutageReplaced is the Cause of an outage whose last worker has lost its address to another one.
const OutageReplaced = "was replaced by another worker"

// size returns the total length of the outage's names.
func (o *Outage) size() int {
	size := len(o.Path) + len(o.Balancer) + len(o.Worker)
	for _, alias := range o.Aliases {
		size += len(alias)
	}
	return size
}

// Limits on the recorded outages. The oldest outages are deleted first.
const (
	MaxOutages     = 10_000
	maxOutageBytes = 4 << 20 // total length of all names
)

// Outages returns the outages, sorted by path. The caller must not modify them. Successive states
// return the same slice as long as the outages do not change.
func (s *State) Outages() []*Outage { return s.outages.all() }

// OutageChunks returns the same outages in parts, none of them empty. Successive states share the parts
// that have not changed, so a caller can follow each entry without visiting every outage.
func (s *State) OutageChunks() [][]*Outage { return s.outages.chunks }

// OutagesAt returns the outages of the applications with the context path p.
func (s *State) OutagesAt(p Path) []*Outage { return outagesAt(s.Outages(), p) }

// overlappingOutages returns the outages at p of the hosts that a virtual host with the given aliases
// serves.
func (s *State) overlappingOutages(p Path, aliases []string) []*Outage {
	if s.outages.count == 0 {
		return nil
	}
	return slices.DeleteFunc(s.outages.matching(p, s.hostMask(aliases)), func(o *Outage) bool { return !s.overlaps(o, aliases) })
}

// HasAlias reports whether the outage affects the given host name. "" matches every outage.
func (o *Outage) HasAlias(alias string) bool {
	return alias == "" || shareAlias(o.Aliases, []string{alias})
}

// overlaps reports whether a virtual host with the given aliases serves a host of the outage.
func (s *State) overlaps(o *Outage, aliases []string) bool {
	if s.hasSites(o.Balancer) {
		return shareAlias(o.Aliases, aliases)
	}
	if s.Settings().UseAlias == "false" {
		return true
	}
	if s.RoutesExplicitly() {
		return newHostSet(servedNames(o.Aliases)).isServedBy(aliases)
	}
	return slices.Contains(aliases, "*") || shareAlias(s.distinctAliases(o.Aliases, o.Worker), aliases)
}

// concerns reports whether n belongs to the outage's balancer, or is its last worker, which may have
// returned in another balancer.
func (o *Outage) concerns(n *Node) bool {
	return n.Config.Balancer == o.Balancer || n.Route == o.Worker
}

// substitutes reports whether the virtual host v of n has the outage's application.
func (s *State) substitutes(o *Outage, n *Node, v *VHost) bool {
	status := v.contextStatus(o.Path)
	if status == 0 || status > o.Status {
		return false
	}
	isInScope := o.concerns(n) || s.hasMovedFrom(n, o.Balancer)
	return isInScope && s.overlaps(o, v.Aliases)
}

// isSubstitute reports whether n has the outage's application.
func (s *State) isSubstitute(o *Outage, n *Node) bool {
	for i := range n.VHosts {
		if s.substitutes(o, n, &n.VHosts[i]) {
			return true
		}
	}
	return false
}

// hasSubstitute reports whether any node has the outage's application. s must not be frozen.
func (s *State) hasSubstitute(o *Outage) bool {
	path := maskOf(string(o.Path))
	hosts := s.hostMask(o.Aliases)
	for _, m := range s.nodeMasks(hosts) {
		mayMatch := m.hosts.intersects(hosts) && m.paths.intersects(path)
		if mayMatch && s.isSubstitute(o, m.node) && s.Node(m.node.Route) == m.node {
			return true
		}
	}
	return false
}

// removeFailed removes a worker that has failed, and records an outage for each of its applications
// that no other worker has.
func (t applier) removeFailed(n *Node, cause string) {
	t.markRemoved(n, false)
	var lost []*Outage
	for _, v := range n.VHosts {
		aliases := t.claimedAliases(n, v.Aliases)
		if len(aliases) == 0 {
			continue // its other aliases have moved to another virtual host
		}
		for _, c := range v.Contexts {
			lost = append(lost, &Outage{Path: c.Path, Balancer: n.Config.Balancer, Aliases: aliases, Worker: n.Route, Status: c.Status, Cause: cause, Since: t.timestamp()})
		}
	}
	t.startOutages(slices.DeleteFunc(lost, t.isCoveredByUnlisted))
}

// startOutages records the outages in list, except those that a worker or an earlier outage covers.
func (t applier) startOutages(list []*Outage) {
	if t.Schema() < 4 {
		return
	}
	list = slices.DeleteFunc(list, func(o *Outage) bool {
		return t.hasSubstitute(o) || slices.ContainsFunc(t.overlappingOutages(o.Path, t.distinctAliases(o.Aliases, o.Worker)), func(old *Outage) bool { return old.Balancer == o.Balancer })
	})
	if len(list) == 0 {
		return
	}
	for _, o := range list {
		t.addOutageEvent(EventOutage, o, o.Worker, "last worker "+o.Cause)
	}
	t.putOutages(list...)
	t.trimOutages()
}

// trimOutages deletes the oldest outages that exceed the limits.
func (t applier) trimOutages() {
	if t.outages.count <= MaxOutages && t.outages.bytes <= maxOutageBytes {
		return
	}
	byAge := slices.Clone(t.Outages())
	slices.SortStableFunc(byAge, func(a, b *Outage) int { return cmp.Compare(b.Since, a.Since) })
	size := 0
	for i, o := range byAge {
		if size += o.size(); i == MaxOutages || size > maxOutageBytes {
			t.endOutages(byAge[i:], EventForgetApp, "", "too many outages")
			return
		}
	}
}

// endServedOutages ends the outages of the applications that n has. It accepts a nil node.
func (t applier) endServedOutages(n *Node) {
	if t.outages.count == 0 || n == nil {
		return
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		var served []*Outage
		for _, c := range v.Contexts {
			for _, o := range t.overlappingOutages(c.Path, v.Aliases) {
				if t.substitutes(o, n, v) {
					served = append(served, o)
				}
			}
		}
		t.endOutages(served, EventRecover, n.Route, "")
	}
}

// endUndeployedOutages ends the outages of the applications that n has just undeployed from the virtual
// host with the given aliases. n is its record from before the command.
func (t applier) endUndeployedOutages(n *Node, aliases []string, paths []Path) {
	for _, p := range paths {
		var undeployed []*Outage
		if n.registered != nil {
			undeployed = t.outagesServedBy(n.registered, aliases, p)
		} else {
			undeployed = t.overlappingOutages(p, aliases)
		}
		undeployed = slices.DeleteFunc(undeployed, func(o *Outage) bool { return !o.concerns(n) })
		t.endOutages(undeployed, EventForgetApp, n.Route, "undeployed")
	}
}

// endOutages deletes the outages in list and adds an event for each.
func (t applier) endOutages(list []*Outage, op string, worker JVMRoute, detail string) {
	if len(list) == 0 {
		return
	}
	for _, o := range list {
		t.addOutageEvent(op, o, worker, detail)
	}
	t.dropOutages(list)
}

func (t applier) addOutageEvent(op string, o *Outage, worker JVMRoute, detail string) {
	t.addEvent(Event{Op: op, Route: worker, Context: o.Path, Alias: o.Aliases[0], Detail: detail})
}

// editOutages returns modified copies of the outages.
func (s *State) editOutages(edit func(*Outage)) []*Outage {
	return mapSlice(s.Outages(), func(old *Outage) *Outage {
		o := *old
		edit(&o)
		return &o
	})
}

func (n Names) renameOutage(o *Outage) {
	o.Path = n.renamePath(o.Path)
	o.Balancer = n("b", o.Balancer)
	o.Aliases = n.renameHosts(o.Aliases)
	o.Worker = n.renameRoute(o.Worker)
}

func (o *Outage) write(w *canonical.Writer) {
	w.Array(7)
	w.Str(string(o.Path))
	w.Str(o.Balancer)
	canonical.WriteStrings(w, o.Aliases)
	w.Str(string(o.Worker))
	w.Int(int64(o.Status))
	w.Str(o.Cause)
	w.Int(o.Since)
}

func (o *Outage) read(r *canonical.Reader) {
	r.Array(7)
	o.Path = Path(r.Str())
	o.Balancer = r.Str()
	o.Aliases = canonical.ReadStrings[string](r)
	o.Worker = JVMRoute(r.Str())
	o.Status = Status(r.BoundedInt(int64(Stopped)))
	o.Cause = r.Str()
	o.Since = r.Int()
	if r.Err == nil && len(o.Aliases) == 0 {
		r.Err = canonical.ErrNotCanonical
	}
}
