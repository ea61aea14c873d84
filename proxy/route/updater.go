package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// An Updater derives each routing table of a replica from the previous one. It applies committed
// entries, and also worker commands that could not be committed because there is no leader.
//
// Each method takes the current table and returns the next table and the workers that may have
// changed. The table is nil if nothing changed. An Updater is not safe for concurrent use.
type Updater struct {
	overrides    map[fsm.JVMRoute]*fsm.State // per worker, the state with its uncommitted commands applied
	provisional  map[fsm.JVMRoute]*provisional
	reregistered map[fsm.JVMRoute]bool // the workers that have repeated their CONFIG as an override
	admitted     int64                 // number of new workers that have become provisional
}

// Reset returns the table for s, which can be any state, not only the successor of the previous
// state. Nodes that remain keep their counters.
func (u *Updater) Reset(t *Table, s *fsm.State) (*Table, []fsm.JVMRoute) {
	// A snapshot can hide that a context was deployed and undeployed through other replicas. That is
	// unlikely only for a worker that has turned to this replica to register.
	var deployments []fsm.Command
	for r := range u.reregistered {
		deployments = append(deployments, u.uncommittedDeployments(t.State(), s, r)...)
	}
	clear(u.overrides)
	var routes []fsm.JVMRoute
	var balancers []string
	for _, from := range []*fsm.State{t.State(), s} {
		for _, n := range from.Nodes() {
			routes = append(routes, n.Route)
		}
		for _, b := range from.Balancers() {
			balancers = append(balancers, b.Name)
		}
	}
	t, routes = u.update(t, s, routes, balancers, true, true)
	return u.overrideAll(t, deployments), routes
}

// Apply returns the table for s, the state after an entry that produced the given results.
func (u *Updater) Apply(t *Table, s *fsm.State, results []fsm.Result) (*Table, []fsm.JVMRoute) {
	var routes []fsm.JVMRoute
	var balancers []string
	settings := false
	for i := range results {
		r := &results[i]
		routes = append(routes, r.Nodes...)
		balancers = append(balancers, r.Balancers...)
		settings = settings || r.Settings
	}
	var deployments []fsm.Command
	for _, r := range routes {
		deployments = append(deployments, u.uncommittedDeployments(t.State(), s, r)...)
		delete(u.overrides, r)
	}
	affectsAll := len(u.provisional) > 0 && (settings || len(balancers) > 0 || changesHolds(results))
	t, routes = u.update(t, s, routes, balancers, settings, affectsAll)
	return u.overrideAll(t, deployments), routes
}

func (u *Updater) overrideAll(t *Table, commands []fsm.Command) *Table {
	for _, c := range commands {
		if next, _ := u.Override(t, c); next != nil {
			t = next
		}
	}
	return t
}

// uncommittedDeployments returns an ENABLE-APP for each context that only the override of worker r
// has enabled, and that neither the old nor the next state has. These contexts outlast an entry: the
// worker's first entry after a partition is usually a STATUS, an interval before it resends them.
func (u *Updater) uncommittedDeployments(old, next *fsm.State, r fsm.JVMRoute) (commands []fsm.Command) {
	overridden := u.overrides[r]
	if overridden == nil {
		return nil
	}
	was, is := old.Node(r), next.Node(r)
	if was == nil || is == nil || is.Removed != 0 || is.Number != was.Number {
		return nil
	}
	for _, v := range overridden.Node(r).VHosts {
		for _, c := range v.Contexts {
			if c.Status == fsm.Enabled && was.Context("", c.Path) == nil && is.Context("", c.Path) == nil {
				commands = append(commands, fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: r, Aliases: v.Aliases, Contexts: []fsm.Path{c.Path}})
			}
		}
	}
	return commands
}

// Override returns a table that reflects a command that could not be committed. The override lasts
// until an entry changes the same worker or Agreed is called, except that a new context lasts until
// an entry has it. Successive overrides of a worker accumulate.
//
// An fsm.OpExpire overrides the expiry that the next Apply or Reset brings: the worker stays in the
// table until it has registered again, a conflicting worker has registered, or Agreed is called.
// The CONFIG of a worker that is not registered adds it to the table on the same terms, and can take
// over the route or the address of the workers in c.Gone.
func (u *Updater) Override(t *Table, c fsm.Command) (*Table, []fsm.JVMRoute) {
	if c.Op == fsm.OpExpire {
		return u.keepExpired(t, c.Route)
	}
	if p := u.provisional[c.Route]; p != nil {
		return u.overrideProvisional(t, p, c)
	}
	stored := t.State().Node(c.Route)
	if c.Op == fsm.OpConfig && (stored == nil || stored.Removed != 0 || slices.Contains(c.Gone, c.Route)) {
		return u.admitWorker(t, c)
	}
	if c.Op == fsm.OpConfig {
		if u.reregistered == nil {
			u.reregistered = map[fsm.JVMRoute]bool{}
		}
		u.reregistered[c.Route] = true
	}
	before, ok := u.overrides[c.Route]
	if !ok {
		before = t.State()
	}
	returns := ok && c.Op == fsm.OpConfig && before.Node(c.Route).Removed != 0
	if returns {
		// The worker keeps its committed registration, because only the cluster can number a new one.
		before = withoutContexts(t.State(), c.Route)
	}
	after, result := fsm.Preview(before, c)
	if result.Code != fsm.OK || !result.Changed && !returns {
		return nil, nil
	}
	n := after.Node(c.Route)
	if n == nil {
		return nil, nil
	}
	if u.overrides == nil {
		u.overrides = map[fsm.JVMRoute]*fsm.State{}
	}
	u.overrides[c.Route] = after
	return t.WithNode(n), []fsm.JVMRoute{c.Route}
}

// withoutContexts returns s as if a registered worker had undeployed all of its applications.
func withoutContexts(s *fsm.State, r fsm.JVMRoute) *fsm.State {
	for _, v := range s.Node(r).VHosts {
		c := fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: r, Aliases: v.Aliases[:1]}
		for _, x := range v.Contexts {
			c.Contexts = append(c.Contexts, x.Path)
		}
		s, _ = fsm.Preview(s, c)
	}
	return s
}

// Agreed returns a table without the overrides of one worker. Call it once that worker's commands
// can be committed again. Apply alone is not enough to end the overrides, because a command that
// changes nothing produces no entry.
func (u *Updater) Agreed(t *Table, r fsm.JVMRoute) (*Table, []fsm.JVMRoute) {
	delete(u.reregistered, r)
	if u.overrides[r] == nil && u.provisional[r] == nil {
		return nil, nil
	}
	routes := []fsm.JVMRoute{r}
	var hosts []RememberedHost
	if p := u.provisional[r]; p != nil {
		routes, hosts = p.routes(), t.RememberedHosts()
	}
	delete(u.overrides, r)
	delete(u.provisional, r)
	t, unused := u.withoutUnusedBalancers(t)
	t = t.Update(t.State(), routes, unused, false).withHosts(hosts)
	for _, p := range u.provisional { // the override of a worker that is replaced can end first
		if slices.Contains(p.routes(), r) {
			t = p.addTo(t)
		}
	}
	return t, routes
}
