package route

import "github.com/quorate/quorate/fsm"

// Follower makes each table of a replica out of the one before. It follows the log, and also the
// commands of workers that the cluster could not agree on.
//
// Its methods get the table that routes now. They return the next one and the workers that may
// have changed, or nil if nothing has. They must be called one at a time.
type Follower struct {
	overrides map[fsm.JVMRoute]*fsm.State // the state with those of a worker
}

// Reset returns the table of s, whatever was before. Nodes that stay keep their counters.
func (f *Follower) Reset(t *Table, s *fsm.State) (*Table, []fsm.JVMRoute) {
	clear(f.overrides)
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
	return t.Update(s, routes, balancers, true), routes
}

// Apply returns the table of s, the state after an entry with these results.
func (f *Follower) Apply(t *Table, s *fsm.State, results []fsm.Result) (*Table, []fsm.JVMRoute) {
	var routes []fsm.JVMRoute
	var balancers []string
	settings := false
	for i := range results {
		r := &results[i]
		routes = append(routes, r.Nodes...)
		balancers = append(balancers, r.Balancers...)
		settings = settings || r.Settings
	}
	for _, r := range routes {
		delete(f.overrides, r)
	}
	return t.Update(s, routes, balancers, settings), routes
}

// Override returns a table that honours a command that the cluster could not agree on. It does so
// until an entry for the same worker is applied, or Agreed is called. Later overrides of the worker
// build on earlier ones.
func (f *Follower) Override(t *Table, c fsm.Command) (*Table, []fsm.JVMRoute) {
	before, ok := f.overrides[c.Route]
	if !ok {
		before = t.State()
	}
	after, result := fsm.Preview(before, c)
	if result.Code != fsm.OK || !result.Changed {
		return nil, nil
	}
	n := after.Node(c.Route)
	if n == nil {
		return nil, nil
	}
	if f.overrides == nil {
		f.overrides = map[fsm.JVMRoute]*fsm.State{}
	}
	f.overrides[c.Route] = after
	return t.WithNode(n), []fsm.JVMRoute{c.Route}
}

// Agreed returns a table without the overrides of a worker: what that one says is committed again.
// An entry that changes the worker ends them, too, but a command that changes nothing makes no entry.
func (f *Follower) Agreed(t *Table, r fsm.JVMRoute) (*Table, []fsm.JVMRoute) {
	if _, ok := f.overrides[r]; !ok {
		return nil, nil
	}
	delete(f.overrides, r)
	routes := []fsm.JVMRoute{r}
	return t.Update(t.State(), routes, nil, false), routes
}
