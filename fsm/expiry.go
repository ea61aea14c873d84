package fsm

import "slices"

// Retention periods in milliseconds of leader time: for the tombstone that records a removed node's
// domain, and for lingering contexts. The removed node itself is retained for Settings.RemoveDelay.
const (
	tombstoneMillis = 5 * 60_000
	lingerMillis    = 30_000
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
	_, at := s.removed.First()
	soonest(at, s.removeDelay())
	_, at = s.lingering.First()
	soonest(at, 0)
	_, at = s.tombstonesByTime.First()
	soonest(at, tombstoneMillis)
	_, at = s.firstExpiringToken()
	soonest(at, expiredTokenMillis)
	return due
}

// expire deletes the records that are due. Apart from the tokens, it visits no others, so its cost
// does not grow with the size of the state.
func (s *State) expire(r *Result) {
	now := s.Time()
	for name, at := s.removed.First(); at != 0 && at+s.removeDelay() <= now; name, at = s.removed.First() {
		s.purgeNode(s.Node(JVMRoute(name)), r)
	}
	for name, at := s.lingering.First(); at != 0 && at <= now; name, at = s.lingering.First() {
		s.expireLingering(s.Node(JVMRoute(name)), r)
	}
	for name, at := s.tombstonesByTime.First(); at != 0 && at+tombstoneMillis <= now; name, at = s.tombstonesByTime.First() {
		s.dropTombstone(JVMRoute(name))
		r.nodeChanged(JVMRoute(name))
	}
	s.dropExpiredTokens(now - expiredTokenMillis)
	for o := s.dedupe.oldest(); o != nil && o.Time+dedupeMillis <= now; o = s.dedupe.oldest() {
		s.dropOldestOutcome()
	}
}

// purgeNode deletes a removed node, and its balancer if that has no other nodes. The worker's
// Intent is retained.
func (s *State) purgeNode(n *Node, r *Result) {
	s.leaveDomain(n, r)
	s.dropNode(n)
	s.dropBalancerIfEmpty(n.Config.Balancer, r)
	if old := s.Intent(n.Route); old != nil {
		i := *old
		i.Left, i.Placement = s.timestamp(), s.placementToRemember(n)
		if len(i.rolloutHolds()) > 0 || slices.ContainsFunc(i.Contexts, func(h ContextHold) bool { return h.Alias != "" }) {
			s.rememberBalancer(&i, n.Config.Balancer)
		}
		s.putIntent(&i)
		s.trimIntents(r)
	}
	r.nodeChanged(n.Route)
	r.Events = append(r.Events, Event{Op: EventPurge, Route: n.Route, Detail: n.Config.URL()})
}

// dropBalancerIfEmpty deletes a balancer that has no nodes.
func (s *State) dropBalancerIfEmpty(name string, r *Result) {
	if count, _ := s.members.Get(name); count == 0 && s.Balancer(name) != nil {
		s.dropBalancer(name)
		r.balancerChanged(name)
	}
}

func (s *State) expireLingering(n *Node, r *Result) {
	next := *n
	next.Linger = nil
	for _, l := range n.Linger {
		if l.Until > s.Time() {
			next.Linger = append(next.Linger, l)
		}
	}
	next.Modified = s.Time()
	s.putNode(&next)
	r.nodeChanged(n.Route)
}

// The trim functions limit each kind of record about departed workers to Settings.MaxWorkers,
// deleting the oldest first.

func (s *State) trimRemoved(r *Result) {
	for s.exceedsMaxWorkers(s.removed.Size) {
		name, _ := s.removed.First()
		s.purgeNode(s.Node(JVMRoute(name)), r)
	}
}

func (s *State) trimTombstones(r *Result) {
	for s.exceedsMaxWorkers(s.tombstones.Size) {
		name, _ := s.tombstonesByTime.First()
		s.dropTombstone(JVMRoute(name))
		r.nodeChanged(JVMRoute(name))
	}
}

func (s *State) trimIntents(r *Result) {
	for s.exceedsMaxWorkers(s.orphanedIntents.Size) {
		i := s.intentToEvict()
		s.dropIntent(i)
		if s.Schema() >= derivedSchema && i.isByOperator() {
			r.Events = append(r.Events, Event{Op: EventRelease, Route: i.Route, Detail: "more absent workers than shared.limits.workers have a drain, hold or weight"})
		}
	}
}

// intentToEvict returns the oldest Intent of an absent worker. Those of rollouts precede those of operators.
func (s *State) intentToEvict() *Intent {
	if s.Schema() >= derivedSchema {
		for name := range s.orphanedIntents.All() {
			if i := s.Intent(JVMRoute(name)); !i.isByOperator() {
				return i
			}
		}
	}
	name, _ := s.orphanedIntents.First()
	return s.Intent(JVMRoute(name))
}

// exceedsMaxWorkers reports whether n exceeds Settings.MaxWorkers, where 0 means unlimited.
func (s *State) exceedsMaxWorkers(n int) bool { return exceedsLimit(n, s.Settings().MaxWorkers) }

func exceedsLimit(n, limit int) bool { return limit > 0 && n > limit }
