package fsm

import (
	"cmp"
	"iter"
	"slices"
)

// departuresSchema is the first schema version in which departures are hashed and stored. Before it, a
// state has only those since its last snapshot was read, so they must not influence any other record.
const departuresSchema = 8

// A Departure lists the contexts that have left one virtual host of a worker, and have not returned to it.
// Sessions and requests outlive a context. Departures are kept for at least a day, within limits on their
// size, and each reader applies its own age limit.
type Departure struct {
	Worker   JVMRoute
	Address  string // the worker's host
	Balancer string
	Static   bool
	Aliases  []string
	Contexts []DepartedContext // sorted by path; never empty
}

// A DepartedContext is one context of a Departure.
type DepartedContext struct {
	Path    Path
	Since   int64 // leader time at which it left
	Expired bool  // it left because the worker expired, and the worker has not registered since
	Retired bool  // an operator has since forgotten the application's outage
}

// Departures yields all departures, sorted by worker. The caller must not modify them.
func (s *State) Departures() iter.Seq[*Departure] {
	return func(yield func(*Departure) bool) {
		for r := range s.departures.byWorker.All() {
			for _, d := range *r.value {
				if !yield(d) {
					return
				}
			}
		}
	}
}

// DeparturesOf returns the departures of a worker, registered or not, without allocating. The caller must
// not modify them. Successive states share those that have not changed.
func (s *State) DeparturesOf(r JVMRoute) []*Departure {
	stored, ok := s.departures.byWorker.Get(string(r))
	if !ok {
		return nil
	}
	return *stored.value
}

// Context returns the context at p, or nil.
func (d *Departure) Context(p Path) *DepartedContext {
	at, ok := searchDeparted(d.Contexts, p)
	if !ok {
		return nil
	}
	return &d.Contexts[at]
}

// searchDeparted returns the position of p in a sorted list, and whether it is there.
func searchDeparted(contexts []DepartedContext, p Path) (int, bool) {
	return slices.BinarySearchFunc(contexts, p, func(c DepartedContext, p Path) int { return cmp.Compare(c.Path, p) })
}

func (d *Departure) sortContexts() {
	slices.SortFunc(d.Contexts, func(a, b DepartedContext) int { return cmp.Compare(a.Path, b.Path) })
}

func (d *Departure) isFrom(balancer string, aliases []string) bool {
	return d.Balancer == balancer && slices.EqualFunc(d.Aliases, aliases, sameAlias)
}

// recordDepartures updates the departures of a worker whose record is about to be replaced with next.
func (t applier) recordDepartures(next *Node) {
	old, list := t.Node(next.Route), departureList(t.DeparturesOf(next.Route))
	if (old == nil || old.Removed != 0) && next.Removed == 0 {
		list = list.edited(func(_ *Departure, c DepartedContext) (DepartedContext, bool) {
			c.Expired = false
			return c, true
		})
	}
	if old != nil {
		leaving := DepartedContext{Since: max(t.timestamp(), next.Modified), Expired: t.c.Op == OpExpire}
		list = list.with(departuresBetween(old, next, leaving))
	}
	for i := 0; i < len(next.VHosts) && len(list) > 0; i++ {
		if v := &next.VHosts[i]; !sameDeployments(v, old.counterpartOf(next, v)) {
			list = list.without(next.Config.Balancer, v)
		}
	}
	if !slices.Equal(list, t.DeparturesOf(next.Route)) {
		t.putDepartures(next.Route, list.withinLimits())
		t.trimDepartures()
	}
}

// counterpartOf returns the virtual host of n that corresponds to v in another record of the same worker,
// or nil. It accepts a nil n.
func (n *Node) counterpartOf(other *Node, v *VHost) *VHost {
	if n == nil || n.Config.Balancer != other.Config.Balancer {
		return nil
	}
	at, ok := slices.BinarySearchFunc(n.VHosts, v.ID, func(v VHost, id int) int { return cmp.Compare(v.ID, id) })
	if !ok || (len(v.Aliases) > 0 && n.VHosts[at].aliasIndex(v.Aliases[0]) < 0) {
		return nil
	}
	return &n.VHosts[at]
}

// sameDeployments reports whether w, which can be nil, has the aliases and paths of v.
func sameDeployments(v, w *VHost) bool {
	if v == w {
		return true
	}
	if w == nil {
		return false
	}
	samePath := func(a, b Context) bool { return a.Path == b.Path }
	return slices.Equal(v.Aliases, w.Aliases) && slices.EqualFunc(v.Contexts, w.Contexts, samePath)
}

// departuresBetween returns the contexts that old has and next lacks, with the time and cause of leaving.
func departuresBetween(old, next *Node, leaving DepartedContext) (list departureList) {
	for i := range old.VHosts {
		v := &old.VHosts[i]
		remaining := next.counterpartOf(old, v)
		if sameDeployments(v, remaining) {
			continue
		}
		var left []DepartedContext
		for _, c := range v.Contexts {
			if remaining == nil || remaining.contextStatus(c.Path) == 0 {
				leaving.Path = c.Path
				left = append(left, leaving)
			}
		}
		if len(left) > 0 {
			list = append(list, &Departure{
				Worker: old.Route, Address: old.Config.Host, Balancer: old.Config.Balancer, Static: old.Config.Fixed,
				Aliases: v.Aliases, Contexts: left,
			})
		}
	}
	return list
}

// retireDepartures marks the departures at p of the applications whose outages an operator has forgotten.
func (s *State) retireDepartures(p Path, forgotten []*Outage) {
	s.editDepartures(func(d *Departure, c DepartedContext) (DepartedContext, bool) {
		if c.Path == p && slices.ContainsFunc(forgotten, func(o *Outage) bool { return s.overlaps(o, d.Aliases) }) {
			c.Retired = true
		}
		return c, true
	})
}

// editDepartures applies edit to the departures of all workers.
func (s *State) editDepartures(edit departureEdit) {
	for old := range recordCopies(&s.departures.byWorker) {
		if next := old.edited(edit); !slices.Equal(next, old) {
			s.putDepartures(old.worker(), next)
		}
	}
}
