package route

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// An Updater derives each routing table of a replica from the previous one. It compiles the committed
// state, or a local copy of it while there are workers' commands that could not be committed.
//
// Each method takes the current table and returns the next table and the workers that may have
// changed. The table is nil if nothing changed. An Updater is not safe for concurrent use.
type Updater struct {
	local localstate.Copy
}

// Reset returns the table for s, which can be any state, not only the successor of the previous
// state. Nodes that remain keep their counters.
func (u *Updater) Reset(t *Table, s *fsm.State) (*Table, []fsm.JVMRoute) {
	all := fsm.Result{Settings: true}
	for _, from := range []*fsm.State{t.stored, s} {
		for _, n := range from.Nodes() {
			all.Nodes = append(all.Nodes, n.Route)
		}
		for _, b := range from.Balancers() {
			all.Balancers = append(all.Balancers, b.Name)
		}
	}
	return u.Apply(t, s, []fsm.Result{all})
}

// Apply returns the table for s, the state after an entry that produced the given results.
func (u *Updater) Apply(t *Table, s *fsm.State, results []fsm.Result) (*Table, []fsm.JVMRoute) {
	settings := slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Settings })
	return t.compileUpdate(s, u.local.Follow(t.stored, s, results), settings)
}

// Override returns a table that reflects a worker's command that could not be committed. Successive
// overrides accumulate, and so do later entries for the worker. They last until the log has the same
// contexts or another registration of the route, or until Agreed is called.
//
// An fsm.OpExpire overrides the expiry that the next Apply or Reset brings.
func (u *Updater) Override(t *Table, c fsm.Command) (*Table, []fsm.JVMRoute) {
	if c.Op == fsm.OpExpire {
		u.local.KeepExpired(t.stored, c.Route)
		return nil, nil
	}
	return t.compileUpdate(t.stored, u.local.Apply(t.stored, c, time.Now()), false)
}

// Agreed returns a table without the overrides of one worker. Call it once that worker's commands
// can be committed again. Apply alone is not enough to end the overrides, because a command that
// changes nothing produces no entry.
func (u *Updater) Agreed(t *Table, r fsm.JVMRoute) (*Table, []fsm.JVMRoute) {
	return t.compileUpdate(t.stored, u.local.End(t.stored, r), false)
}

func (t *Table) compileUpdate(stored *fsm.State, u localstate.Update, settings bool) (*Table, []fsm.JVMRoute) {
	if u.State == nil {
		return nil, nil
	}
	next := t.Update(u.State, u.Nodes, u.Balancers, settings)
	next.stored = stored
	return next, u.Nodes
}

// IsProvisional reports whether this replica routes to n although the cluster has not stored this
// registration of the worker.
func (t *Table) IsProvisional(n *Node) bool {
	if t.state == t.stored {
		return false
	}
	local := localstate.Live(t.state, fsm.JVMRoute(n.Route))
	return local != nil && localstate.IsProvisional(t.stored, local)
}
