package fsm

// Retention periods in milliseconds of leader time: for the tombstone that records a removed node's
// domain, and for lingering contexts. The removed node itself is retained for Settings.RemoveDelay.
const (
	rememberFor = 5 * 60_000
	lingerFor   = 30_000
)

// removeDelay returns Settings.RemoveDelay, but at least 1 ms. Expiry runs once per entry, so with
// a zero delay, commands with the same time would behave differently in one entry than in several.
func (s *State) removeDelay() int64 { return max(s.Settings().RemoveDelay, 1) }

// Due returns the leader time at which the next record expires, or 0 if none will. The leader
// proposes OpTick at that time. The dedupe window is ignored, because readers cannot see it and its
// expired IDs are evicted before every lookup.
func (s *State) Due() int64 {
	due := int64(0)
	soonest := func(at, after int64) {
		if at != 0 && (due == 0 || at+after < due) {
			due = at + after
		}
	}
	_, at := s.removed.first()
	soonest(at, s.removeDelay())
	_, at = s.lingering.first()
	soonest(at, 0)
	_, at = s.remembers.first()
	soonest(at, rememberFor)
	return due
}

// expire deletes the records that are due. It visits no others, so its cost does not grow with the
// size of the state.
func (s *State) age(r *Result) {
	now := s.Time()
	for name, at := s.removed.first(); at != 0 && at+s.removeDelay() <= now; name, at = s.removed.first() {
		s.forget(s.Node(JVMRoute(name)), r)
	}
	for name, at := s.lingering.first(); at != 0 && at <= now; name, at = s.lingering.first() {
		s.endLinger(s.Node(JVMRoute(name)), r)
	}
	for name, at := s.remembers.first(); at != 0 && at+rememberFor <= now; name, at = s.remembers.first() {
		s.dropMemory(JVMRoute(name))
		r.node(JVMRoute(name))
	}
	for o := s.seen.oldest(); o != nil && o.Time+seenFor <= now; o = s.seen.oldest() {
		s.dropOldestSeen()
	}
}

// purgeNode deletes a removed node, and its balancer if that has no other nodes. The worker's
// Intent is retained.
func (s *State) forget(n *Node, r *Result) {
	s.dropNode(n)
	s.dropEmpty(n.Config.Balancer, r)
	if old := s.Intent(n.Route); old != nil {
		i := *old
		i.Left = s.mark()
		s.putIntent(&i)
		s.limitIntents()
	}
	r.node(n.Route)
	r.Events = append(r.Events, Event{Op: "FORGET", Route: n.Route, Detail: n.Config.URL()})
}

// dropBalancerIfEmpty deletes a balancer that has no nodes.
func (s *State) dropEmpty(name string, r *Result) {
	if count, _ := s.members.get(name); count == 0 && s.Balancer(name) != nil {
		s.dropBalancer(name)
		r.balancer(name)
	}
}

func (s *State) endLinger(n *Node, r *Result) {
	next := *n
	next.Linger = nil
	for _, l := range n.Linger {
		if l.Until > s.Time() {
			next.Linger = append(next.Linger, l)
		}
	}
	next.Modified = s.Time()
	s.putNode(&next)
	r.node(n.Route)
}

// The trim functions limit each kind of record about departed workers to Settings.MaxWorkers,
// deleting the oldest first.

func (s *State) limitRemoved(r *Result) {
	for s.over(s.removed.size) {
		name, _ := s.removed.first()
		s.forget(s.Node(JVMRoute(name)), r)
	}
}

func (s *State) limitMemories(r *Result) {
	for s.over(s.memories.size) {
		name, _ := s.remembers.first()
		s.dropMemory(JVMRoute(name))
		r.node(JVMRoute(name))
	}
}

func (s *State) limitIntents() {
	for s.over(s.left.size) {
		name, _ := s.left.first()
		s.dropIntent(s.Intent(JVMRoute(name)))
	}
}

// exceedsMaxWorkers reports whether n exceeds Settings.MaxWorkers, where 0 means unlimited.
func (s *State) over(n int) bool { return over(n, s.Settings().MaxWorkers) }

func over(n, limit int) bool { return limit > 0 && n > limit }
