package route

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// A provisional worker is one that this replica routes to although the log has no complete
// registration of it. Unlike an override, it outlasts the entries and snapshots that concern the
// worker, so that it can register in several steps without a gap. Its record is derived from the
// committed state by replaying the registration, so stored holds and limits apply, and a
// conflicting registration in the log takes precedence.
type provisional struct {
	node       *fsm.Node // the registration as the worker has reported it
	registered bool      // the log has had a registration of the worker since it became provisional

	replaces []*fsm.Node // the stored registrations whose route or address it has taken over
}

// keepExpired makes a worker provisional, so that its removal by the next update has no effect.
func (u *Updater) keepExpired(t *Table, r fsm.JVMRoute) (*Table, []fsm.JVMRoute) {
	n := t.Record(r)
	if n == nil {
		return nil, nil
	}
	u.addProvisional(&provisional{node: n})
	return t.withLocalBalancer(t.balancerRecord(n.Config.Balancer)), nil
}

// firstLocalNumber is the lowest number of a worker or balancer that only this replica knows. The
// cluster's numbers stay below it, and round-robin cursors have room for it.
const firstLocalNumber = 1 << 30

// admitWorker makes the sender of the CONFIG command c provisional, unless it exceeds a limit or
// conflicts with a provisional worker, or with a registered one that is not in c.Gone.
//
// A replica that has no cluster's state yet admits none, because it would serve them without the rules.
func (u *Updater) admitWorker(t *Table, c fsm.Command) (*Table, []fsm.JVMRoute) {
	if t.State().ClusterID() == "" {
		return nil, nil
	}
	p := new(provisional)
	for _, r := range c.Gone {
		if gone := t.State().Node(r); gone != nil {
			p.replaces = append(p.replaces, gone)
		}
	}
	s := p.withoutReplaced(t.State())
	for _, other := range u.provisional {
		s, _ = fsm.Preview(other.withoutReplaced(s), other.configCommand())
	}
	c.Gone = nil
	s, result := fsm.Preview(s, c)
	if result.Code != fsm.OK {
		return nil, nil
	}
	number := firstLocalNumber + u.admitted
	u.admitted++
	n := *s.Node(c.Route)
	n.Number = number
	balancer := t.balancerRecord(n.Config.Balancer)
	if balancer == nil {
		balancer = new(*s.Balancer(n.Config.Balancer))
		balancer.Number = number
	}
	p.node = &n
	u.addProvisional(p)
	return p.addTo(t.withLocalBalancer(balancer)), p.routes()
}

// addTo returns t with the worker, and without those whose address it has taken over. Their requests
// would otherwise reach this worker, which can belong to another site.
func (p *provisional) addTo(t *Table) *Table {
	s := p.withoutReplaced(t.State())
	for _, old := range p.replaces {
		n := s.Node(old.Route)
		if old.Route != p.node.Route && n != nil && n.Removed != 0 {
			t = t.WithNode(n)
		}
	}
	return t.WithNode(p.recordIn(t.State()))
}

// routes returns the worker's route, and those of the workers that it replaces.
func (p *provisional) routes() []fsm.JVMRoute {
	routes := []fsm.JVMRoute{p.node.Route}
	for _, old := range p.replaces {
		if old.Route != p.node.Route {
			routes = append(routes, old.Route)
		}
	}
	return routes
}

func (u *Updater) addProvisional(p *provisional) {
	if u.provisional == nil {
		u.provisional = map[fsm.JVMRoute]*provisional{}
	}
	u.provisional[p.node.Route] = p
	delete(u.overrides, p.node.Route)
}

// withoutReplaced returns s without the workers that p replaces, unless they have registered again.
func (p *provisional) withoutReplaced(s *fsm.State) *fsm.State {
	for _, old := range p.replaces {
		n := s.Node(old.Route)
		if n != nil && n.Removed == 0 && n.Since == old.Since && n.Config == old.Config {
			s, _ = fsm.Preview(s, fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: old.Route, Whole: true})
		}
	}
	return s
}

// overrideProvisional applies a message of a provisional worker.
func (u *Updater) overrideProvisional(t *Table, p *provisional, c fsm.Command) (*Table, []fsm.JVMRoute) {
	if !p.outlasts(t.State()) { // other workers have reached a limit
		return u.Agreed(t, c.Route)
	}
	next := *p.node
	if c.Op == fsm.OpStatus {
		next.Load, next.New = c.Load, next.New && c.Load < 0
	} else {
		c.Gone = nil
		after, result := fsm.Preview(p.replayOn(t.State()), c)
		n := after.Node(c.Route)
		if result.Code != fsm.OK || n == nil {
			return nil, nil
		}
		if n.Removed != 0 {
			return u.Agreed(t, c.Route)
		}
		if n.Config.Balancer != next.Config.Balancer {
			return nil, nil // the table has only the balancer of the first CONFIG
		}
		next.Config, next.VHosts = n.Config, n.VHosts
	}
	p.node = &next
	return t.WithNode(p.recordIn(t.State())), []fsm.JVMRoute{c.Route}
}

// update is like Table.Update, but keeps the provisional workers that s neither replaces nor
// contradicts. If the all argument is false, it derives only the records of those in routes again.
func (u *Updater) update(t *Table, s *fsm.State, routes []fsm.JVMRoute, balancers []string, settings, all bool) (*Table, []fsm.JVMRoute) {
	if len(u.provisional) == 0 {
		return t.Update(s, routes, balancers, settings), routes
	}
	affected := map[fsm.JVMRoute]bool{}
	for _, r := range routes {
		affected[r] = true
	}
	var kept []*provisional
	for r, p := range u.provisional {
		isAddressTaken := !p.registered && len(s.NodesAt(p.node.Config.Host, p.node.Config.Port)) > 0
		if !all && !affected[r] && !isAddressTaken {
			continue
		}
		for _, concerned := range p.routes() {
			if !affected[concerned] {
				routes = append(routes, concerned)
			}
		}
		if p.outlasts(s) {
			kept = append(kept, p)
		} else {
			delete(u.provisional, r)
		}
	}
	// A provisional worker must not pass through its committed record, because older tables share
	// its Node and would see the removal.
	committed := slices.DeleteFunc(slices.Clone(routes), func(r fsm.JVMRoute) bool { return u.provisional[r] != nil })
	t, unused := u.withoutUnusedBalancers(t)
	t = t.Update(s, committed, slices.Concat(balancers, unused), settings)
	for _, p := range kept {
		t = p.addTo(t)
	}
	return t, routes
}

// changesHolds reports whether an entry may have changed the holds of a worker that is not registered.
func changesHolds(results []fsm.Result) bool {
	for i := range results {
		for _, e := range results[i].Events {
			if e.Op == fsm.EventDrain || e.Op == fsm.EventHold || e.Op == fsm.EventRelease {
				return true
			}
		}
	}
	return false
}

// outlasts reports whether the worker remains provisional in s, and notes its registration. A worker
// reports its load factor after its contexts, so the registration is then complete.
func (p *provisional) outlasts(s *fsm.State) bool {
	s = p.withoutReplaced(s)
	stored := s.Node(p.node.Route)
	if stored == nil || stored.Removed != 0 {
		if p.registered {
			return false
		}
	} else if !stored.New {
		return false
	} else {
		p.registered = true
	}
	_, result := fsm.Preview(s, p.configCommand())
	return result.Code == fsm.OK
}

func (p *provisional) configCommand() fsm.Command {
	config := p.node.Config
	return fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: p.node.Route, Config: &config}
}

// statusOps maps the status of a context to the message that sets it.
var statusOps = map[fsm.Status]fsm.Op{fsm.Enabled: fsm.OpEnable, fsm.Disabled: fsm.OpDisable, fsm.Stopped: fsm.OpStop}

// replayOn returns s as if the worker had registered with its contexts.
func (p *provisional) replayOn(s *fsm.State) *fsm.State {
	commands := []fsm.Command{p.configCommand()}
	for _, v := range p.node.VHosts {
		for _, c := range v.Contexts {
			commands = append(commands, fsm.Command{Op: statusOps[c.Status], Origin: fsm.FromWorker, Route: p.node.Route,
				Aliases: v.Aliases, Contexts: []fsm.Path{c.Path}})
		}
	}
	return p.withoutReplaced(s).PreviewAll(commands)
}

// recordIn returns the record by which to route to the worker, which must outlast s. Only the
// contexts and holds come from the replay. The worker keeps its number, and so its connections and
// counters, and gets no slow start.
func (p *provisional) recordIn(s *fsm.State) *fsm.Node {
	replayed := p.replayOn(s).Node(p.node.Route)
	n := *p.node
	n.Hold, n.VHosts, n.Linger = replayed.Hold, slices.Clone(replayed.VHosts), nil
	for i := range n.VHosts {
		v := &n.VHosts[i]
		v.Contexts = slices.Clone(v.Contexts)
		for k := range v.Contexts {
			v.Contexts[k].Ramp = fsm.Ramp{}
		}
	}
	return &n
}

// IsProvisional reports whether this replica routes to n although the cluster has not stored this
// registration of the worker.
func (t *Table) IsProvisional(n *Node) bool {
	stored := t.state.Node(fsm.JVMRoute(n.Route))
	return stored == nil || stored.Removed != 0 || stored.Number != n.Number
}

// balancerRecord returns the committed balancer with the given name, or else that of a provisional
// worker, or nil.
func (t *Table) balancerRecord(name string) *fsm.Balancer {
	if stored := t.state.Balancer(name); stored != nil {
		return stored
	}
	return t.localBalancers[name]
}

// withLocalBalancer returns a table that has the balancer x even if the state does not.
func (t *Table) withLocalBalancer(x *fsm.Balancer) *Table {
	next := *t
	next.localBalancers = map[string]*fsm.Balancer{}
	maps.Copy(next.localBalancers, t.localBalancers)
	next.localBalancers[x.Name] = x
	return &next
}

// withoutUnusedBalancers drops the local balancers that no provisional worker is in, and returns
// their names for Table.Update.
func (u *Updater) withoutUnusedBalancers(t *Table) (_ *Table, unused []string) {
	next := *t
	next.localBalancers = map[string]*fsm.Balancer{}
	for _, p := range u.provisional {
		name := p.node.Config.Balancer
		next.localBalancers[name] = t.localBalancers[name]
	}
	for name := range t.localBalancers {
		if next.localBalancers[name] == nil {
			unused = append(unused, name)
		}
	}
	return &next, unused
}
