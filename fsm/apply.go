package fsm

import "slices"

// Apply returns the state that results from applying e to s, and one Result per command of e. It
// depends on nothing but its arguments. It does not modify s, so readers of s need no lock.
//
// Before it runs the commands, Apply advances the state to the entry's time and deletes expired
// records. Those changes are reported in the first Result, so an entry without commands still has
// one Result.
//
// A rejected command is not an error; it is reported in its Result. The only error is ErrSchema,
// for an entry that this binary does not support. The replica must then stop, because its state
// would diverge if it skipped the entry.
func Apply(s *State, e Entry) (*State, []Result, error) {
	if err := checkSchemaSupported(&e); err != nil {
		return nil, nil, err
	}
	next := *s
	results := next.applyInPlace(&e)
	return next.freeze(), results, nil
}

// applyInPlace applies e by modifying s, which must not be visible to readers yet.
func (s *State) applyInPlace(e *Entry) []Result {
	results := make([]Result, max(1, len(e.Commands)))
	previous := s.Time()
	switch back := previous - e.Time; {
	case back < 0:
		s.putTime(e.Time)
		s.expireDepartures(previous)
	case back >= minRewindMillis && e.Time > 0 && s.Schema() >= 2:
		s.rewindClock(e.Time, &results[0])
	}
	s.expire(&results[0])
	for i := range e.Commands {
		s.applyDeduped(&e.Commands[i], &results[i])
	}
	return results
}

// Preview returns the state and result that c would produce at the time of s, bypassing the dedupe
// window.
func Preview(s *State, c Command) (*State, Result) {
	next := *s
	var r Result
	next.applyCommand(&c, &r)
	return next.freeze(), r
}

// Idle reports whether c would leave s unchanged and, if so, returns the result of c. The leader
// does not append such commands to the log.
func Idle(s *State, c Command) (r Result, idle bool) {
	if s.certainlyChanges(&c) {
		return r, false
	}
	_, r = Preview(s, c)
	return r, !r.Changed
}

// certainlyChanges is the fast path of Idle. It reports whether c is one of the frequent worker
// messages and carries new information: a different load factor or context status. A false result
// is inconclusive.
func (s *State) certainlyChanges(c *Command) bool {
	op := c.Op.definition()
	if op.certainlyChanges == nil {
		return false
	}
	n := applier{State: s, c: c}.liveNode()
	return n != nil && op.certainlyChanges(s, c, n) && s.validateCommand(c) == ""
}

// applyDeduped applies c unless its ID is in the dedupe window, in which case it copies the
// recorded outcome to r.
func (s *State) applyDeduped(c *Command, r *Result) {
	if c.ID == (CommandID{}) {
		s.applyCommand(c, r)
		return
	}
	if o := s.dedupe.get(c.ID); o != nil {
		r.Code, r.Mess = o.Code, o.Mess
		return
	}
	s.applyCommand(c, r)
	s.putOutcome(&outcome{ID: c.ID, Code: r.Code, Mess: r.Mess, Time: s.Time()})
}

// timestamp returns the current leader time, but at least 1, for fields in which 0 means "not set".
func (s *State) timestamp() int64 { return max(s.Time(), 1) }

// An applier applies the command c to a state and reports the outcome in r.
type applier struct {
	*State
	c *Command
	r *Result
}

func (s *State) applyCommand(c *Command, r *Result) {
	t := applier{s, c, r}
	if mess := s.validateCommand(c); mess != "" {
		t.reject(mess)
		return
	}
	c.Op.definition().apply(t)
}

func (t applier) reject(mess string) { t.r.Code, t.r.Mess = Mem, mess }

func (t applier) rejectUnknownNode() {
	t.reject(`Can't read node with "` + string(t.c.Route) + `" JVMRoute`)
}

// liveNode returns the command's node, or nil if the node is unknown or removed. It also returns
// nil if a worker's message addresses a static worker, because only operators can change static
// workers.
func (t applier) liveNode() *Node {
	n := t.Node(t.c.Route)
	if n == nil || n.Removed != 0 {
		return nil
	}
	if n.Config.Fixed && t.c.Origin == FromWorker {
		return nil
	}
	return n
}

// saveNode stores a modified node and lists it in the result. The node can be in the form of AsRegistered.
func (t applier) saveNode(n *Node) {
	if n.registered == nil {
		t.resolveSites(n, t.Node(n.Route))
	}
	n.Modified = t.Time()
	t.startRamps(n)
	t.rememberHostsOf(n)
	t.recordDepartures(n)
	t.putNode(n)
	t.r.nodeChanged(n.Route)
}

// nodeChanged adds a route to r.Nodes. One command or expiry can change every node, so only the last
// routes are checked for a duplicate.
func (r *Result) nodeChanged(route JVMRoute) {
	const checked = 16
	r.Changed = true
	if !slices.Contains(r.Nodes[max(0, len(r.Nodes)-checked):], route) {
		r.Nodes = append(r.Nodes, route)
	}
}

func (r *Result) balancerChanged(name string) {
	r.Changed = true
	if !slices.Contains(r.Balancers, name) {
		r.Balancers = append(r.Balancers, name)
	}
}

// addEvent adds a history event to the result. The event's Op defaults to that of the command.
func (t applier) addEvent(e Event) {
	if e.Op == "" {
		e.Op = t.c.Op.String()
	}
	t.r.Changed = true
	t.r.Events = append(t.r.Events, e)
}

// PreviewAll is like Preview for several commands, and returns only the state.
func (s *State) PreviewAll(commands []Command) *State {
	for _, c := range commands {
		s, _ = Preview(s, c)
	}
	return s
}
