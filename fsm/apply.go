package fsm

import (
	"fmt"
	"slices"
)

// Apply returns the state after e, and for each command of e what it did. It reads its arguments
// and nothing else. s does not change, so its readers can keep it.
//
// First the state ages to the entry's time. What that changed is in the first Result, so an entry
// without commands has one Result.
//
// The only error is ErrSchema, for an entry that this program cannot understand. The replica must
// stop then.
func Apply(s *State, e Entry) (*State, []Result, error) {
	if err := understood(&e); err != nil {
		return nil, nil, err
	}
	next := *s
	results := next.apply(&e)
	return next.freeze(), results, nil
}

func understood(e *Entry) error {
	if !known(e.Schema) {
		return fmt.Errorf("apply entry with schema version %d (this binary supports up to %d): %w", e.Schema, SchemaVersion, ErrSchema)
	}
	for i := range e.Commands {
		if c := &e.Commands[i]; c.Op == OpSchema && c.Version > SchemaVersion {
			return fmt.Errorf("raise the schema to version %d (this binary supports up to %d): %w", c.Version, SchemaVersion, ErrSchema)
		}
	}
	return nil
}

// apply changes s itself.
func (s *State) apply(e *Entry) []Result {
	results := make([]Result, max(1, len(e.Commands)))
	switch back := s.Time() - e.Time; {
	case back < 0:
		s.putTime(e.Time)
	case back >= turnBackFrom && e.Time > 0 && s.Schema() >= 2:
		s.turnBack(e.Time, &results[0])
	}
	s.age(&results[0])
	for i := range e.Commands {
		s.once(&e.Commands[i], &results[i])
	}
	return results
}

// Preview returns what c would do now, at the time of s and without the dedupe window. A replica
// without a leader uses it to stop traffic to a worker that asks for that.
func Preview(s *State, c Command) (*State, Result) {
	next := *s
	var r Result
	next.run(&c, &r)
	return next.freeze(), r
}

// Idle says whether c would change nothing now, and what it would return then. The leader leaves out such commands.
func Idle(s *State, c Command) (r Result, idle bool) {
	if s.changes(&c) {
		return r, false
	}
	_, r = Preview(s, c)
	return r, !r.Changed
}

// changes finds out for little whether one of the usual messages of workers has something new: another load, or an
// application when a worker registers. false: it may change s all the same.
func (s *State) changes(c *Command) bool {
	n := step{State: s, c: c}.live()
	if n == nil {
		return false
	}
	switch c.Op {
	case OpStatus:
		return c.Load != n.Load && s.check(c) == ""
	case OpEnable, OpDisable, OpStop:
		if c.Whole || len(c.Aliases) == 0 || s.Schema() < 2 || len(n.Missing) > 0 { // what is over a limit would be new each time
			return false
		}
		v := n.at(c.Aliases[:1])
		return slices.ContainsFunc(c.Contexts, func(p Path) bool { return v.status(p) != c.Op.status() }) && s.check(c) == ""
	}
	return false
}

// once runs c, unless it ran before: then r gets the earlier result.
func (s *State) once(c *Command, r *Result) {
	if c.ID == (CommandID{}) {
		s.run(c, r)
		return
	}
	if o := s.seen.get(c.ID); o != nil {
		r.Code, r.Mess = o.Code, o.Mess
		return
	}
	s.run(c, r)
	s.putSeen(&outcome{ID: c.ID, Code: r.Code, Mess: r.Mess, Time: s.Time()})
}

// mark is the present time for a record in which 0 means "not marked".
func (s *State) mark() int64 { return max(s.Time(), 1) }

// step applies one command.
type step struct {
	*State
	c *Command
	r *Result
}

func (s *State) run(c *Command, r *Result) {
	t := step{s, c, r}
	if mess := s.check(c); mess != "" {
		t.refuse(mess)
		return
	}
	switch c.Op {
	case OpConfig:
		t.config()
	case OpEnable, OpDisable, OpStop, OpRemove:
		t.app()
	case OpStatus:
		t.status()
	case OpDrain, OpHold:
		t.hold()
	case OpRelease:
		t.release()
	case OpDrop, OpExpire:
		t.remove()
	case OpForm:
		t.form()
	case OpSettings:
		t.change()
	case OpSchema:
		t.schema()
	case OpBar:
		t.bar()
	case OpTick: // the time has passed already, see age
	}
}

func (t step) refuse(mess string) { t.r.Code, t.r.Mess = Mem, mess }

func (t step) unknown() { t.refuse(`Can't read node with "` + string(t.c.Route) + `" JVMRoute`) }

// live returns the command's node, or nil if it is unknown or removed. A worker that calls itself like a fixed one
// has no say in that.
func (t step) live() *Node {
	n := t.Node(t.c.Route)
	if n == nil || n.Removed != 0 || n.Config.Fixed && t.c.Origin == FromWorker {
		return nil
	}
	return n
}

// keep stores a changed node and notes that it changed.
func (t step) keep(n *Node) {
	n.Modified = t.Time()
	t.putNode(n)
	t.r.node(n.Route)
}

func (r *Result) node(route JVMRoute) {
	r.Changed = true
	if !slices.Contains(r.Nodes, route) {
		r.Nodes = append(r.Nodes, route)
	}
}

func (r *Result) balancer(name string) {
	r.Changed = true
	if !slices.Contains(r.Balancers, name) {
		r.Balancers = append(r.Balancers, name)
	}
}

// event notes what the command did, for the history.
func (t step) event(e Event) {
	if e.Op == "" {
		e.Op = t.c.Op.String()
	}
	t.r.Changed = true
	t.r.Events = append(t.r.Events, e)
}
