// Package localstate holds the copy of the state to which a replica applies the workers' messages that it
// cannot commit. docs/decisions/0024-without-a-leader.md lists the states and transitions.
package localstate

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A Copy is the stored state with the local records of some workers. Without such records, it is the stored
// state itself. The zero value is ready to use, but not by several goroutines at once.
type Copy struct {
	state   *fsm.State // nil while nothing differs from the stored state
	records map[fsm.JVMRoute]record

	// A message can also change other workers and balancers. They all differ from the stored state.
	changedNodes     []fsm.JVMRoute
	changedBalancers []string
}

// A record marks a worker for which the copy takes precedence over the log.
type record struct {
	awaitsExpiry bool // the next stored state has expired the worker, which this replica still reaches
}

// An Update is the state to route by, with what may differ from the previous one. The zero value means
// that nothing has changed.
type Update struct {
	State     *fsm.State
	Nodes     []fsm.JVMRoute
	Balancers []string
}

func (u *Update) add(results ...fsm.Result) {
	for i := range results {
		u.Nodes = append(u.Nodes, results[i].Nodes...)
		u.Balancers = append(u.Balancers, results[i].Balancers...)
	}
}

// Apply applies a worker's message. A replica that has no cluster's state yet admits no worker, because it
// would serve it without the rules.
func (l *Copy) Apply(stored *fsm.State, c fsm.Command, now time.Time) (u Update) {
	if c.Op == fsm.OpConfig && stored.ClusterID() == "" {
		return u
	}
	before := l.current(stored)
	c.ID = fsm.CommandID{}
	entry := fsm.Entry{Schema: before.Schema(), Time: max(before.Time(), now.UnixMilli()), Commands: []fsm.Command{{Op: fsm.OpTick}, c}}
	after, results, err := fsm.Apply(before, entry)
	if err != nil {
		return u
	}
	tick, message := results[0], results[1]
	hasCopyAged := l.state != nil && tick.Changed
	if !message.Changed && !hasCopyAged {
		return u
	}
	l.state = after
	// A routine load factor need not outlast the copy. Every worker would otherwise have a record.
	was := Live(before, c.Route)
	isRoutine := c.Op == fsm.OpStatus && c.Load > 0 && was != nil && was.Load > 0
	if message.Changed && !isRoutine {
		l.setRecord(c.Route, l.records[c.Route])
	}
	u.add(results...)
	return l.noteChanges(u)
}

// KeepExpired makes a worker outlast its removal by the next stored state.
func (l *Copy) KeepExpired(stored *fsm.State, r fsm.JVMRoute) {
	if s := l.current(stored); Live(s, r) != nil {
		l.state = s
		l.setRecord(r, record{awaitsExpiry: true})
	}
}

// End deletes the local record of a worker.
func (l *Copy) End(stored *fsm.State, r fsm.JVMRoute) Update {
	_, isLocal := l.records[r]
	hasOnlyOthers := !isLocal && len(l.records) > 0
	if l.state == nil || hasOnlyOthers {
		return Update{}
	}
	delete(l.records, r)
	return l.rebuild(stored, Update{})
}

// Follow advances from the stored state old to next. The results list what differs between them.
func (l *Copy) Follow(old, next *fsm.State, results []fsm.Result) Update {
	u := Update{State: next}
	u.add(results...)
	if l.state == nil {
		return u
	}
	// Most of the entries that a replica has missed are load factors of the other side's workers.
	needsRebuild := slices.ContainsFunc(results, func(r fsm.Result) bool { return !l.isRoutineStatus(old, next, &r) })
	if !needsRebuild {
		for _, r := range u.Nodes {
			l.state = l.state.PreviewAll(messagesBetween(old.Node(r), next.Node(r)))
		}
		return l.noteChanges(u)
	}
	for _, r := range slices.Compact(slices.Sorted(slices.Values(u.Nodes))) {
		l.followWorker(r, old, next)
	}
	return l.rebuild(next, u)
}

// isRoutineStatus reports whether a command has changed only the load factor of a serving worker that has
// no local record.
func (l *Copy) isRoutineStatus(old, next *fsm.State, r *fsm.Result) bool {
	if len(r.Events) != 1 || len(r.Nodes) != 1 || r.Events[0].Op != fsm.EventStatus {
		return false
	}
	_, isLocal := l.records[r.Nodes[0]]
	was := Live(old, r.Nodes[0])
	wasServing := was != nil && was.Load > 0 && !was.Resync
	return !isLocal && wasServing && Live(next, was.Route) != nil
}

// followWorker merges a change of a stored registration into the local records, or ends them.
func (l *Copy) followWorker(r fsm.JVMRoute, old, next *fsm.State) {
	was, is := Live(old, r), Live(next, r)
	hasArrived := is != nil && !SameInstance(was, is)
	if hasArrived {
		for _, rival := range l.state.NodesAt(is.Config.Host, is.Config.Port) {
			if rival.Route != r {
				delete(l.records, rival.Route)
			}
		}
	}
	own, isLocal := l.records[r]
	if !isLocal {
		return
	}
	l.records[r] = record{}
	local := Live(l.state, r)
	var ends bool
	switch {
	case is == nil:
		hasLeft := SameInstance(local, was) && !own.awaitsExpiry && !mustStartOver(local, was)
		ends = local == nil || hasLeft
	case hasArrived && !SameInstance(local, is):
		ends = true
	case local == nil: // the worker has left, unless the log has news of it
		ends = was.Number != is.Number || len(messagesBetween(was, is)) > 0
	case !SameInstance(local, is): // the change concerns the instance that this replica has replaced
	case hasArrived || was.Number != is.Number:
		ends = !is.New // a worker reports its load factor after its contexts
	default:
		l.state = l.state.PreviewAll(append(skippedRemovals(r, old, next), messagesBetween(was, is)...))
		hasRegistered := was.New && !is.New
		ends = hasRegistered || len(messagesBetween(l.state.Node(r), is)) == 0
	}
	if ends {
		delete(l.records, r)
	}
}

// rebuild moves the local records to a new copy of the stored state, and adds the differences to u.
func (l *Copy) rebuild(stored *fsm.State, u Update) Update {
	u.add(fsm.Result{Nodes: l.changedNodes, Balancers: l.changedBalancers})
	if len(l.records) == 0 {
		*l = Copy{}
		u.State = stored
		return u.withoutRepetitions()
	}
	var nodes []*fsm.Node
	for _, r := range slices.Sorted(maps.Keys(l.records)) {
		n := l.state.Node(r)
		if n == nil {
			n = &fsm.Node{Route: r, Removed: 1}
		}
		nodes = append(nodes, n)
	}
	state, changes := stored.LocalCopy(nodes)
	l.state, l.changedNodes, l.changedBalancers = state, nil, nil
	l.noteChanges(Update{Nodes: changes.Nodes, Balancers: changes.Balancers})
	u.State = state
	u.add(changes)
	return u.withoutRepetitions()
}

func (u Update) withoutRepetitions() Update {
	return Update{u.State, insertAll(nil, u.Nodes), insertAll(nil, u.Balancers)}
}

// noteChanges records the differences in u, and returns u with the state of the copy.
func (l *Copy) noteChanges(u Update) Update {
	l.changedNodes, l.changedBalancers = insertAll(l.changedNodes, u.Nodes), insertAll(l.changedBalancers, u.Balancers)
	u.State = l.state
	return u
}

// insertAll adds names to a sorted set.
func insertAll[S ~string](set, names []S) []S {
	for _, name := range names {
		if i, found := slices.BinarySearch(set, name); !found {
			set = slices.Insert(set, i, name)
		}
	}
	return set
}

// current returns the state of the copy, or a new copy if there is none.
func (l *Copy) current(stored *fsm.State) *fsm.State {
	if l.state != nil {
		return l.state
	}
	state, _ := stored.LocalCopy(nil)
	return state
}

func (l *Copy) setRecord(r fsm.JVMRoute, x record) {
	if l.records == nil {
		l.records = map[fsm.JVMRoute]record{}
	}
	l.records[r] = x
}
