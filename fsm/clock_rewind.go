package fsm

import (
	"fmt"
	"iter"
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// minRewindMillis is how much older than the state an entry must be to set the state's time back. A
// smaller difference is treated as clock skew between leaders: the time stands still until the new
// leader's clock catches up.
const minRewindMillis = 1000

// rewindClock sets the state's time back to the now argument, because an earlier leader's clock was
// ahead. Later timestamps are lowered to that time, so that their records expire after the usual
// delay and show roughly the right date.
func (s *State) rewindClock(now int64, r *Result) {
	r.Changed = true
	r.Events = append(r.Events, Event{Op: EventClock, Detail: "set back by " + formatMillis(s.Time()-now)})
	s.putTime(now)
	for _, n := range s.Nodes() {
		if n := n.clone(); n.rewindClock(now) {
			s.putNode(n)
			r.nodeChanged(n.Route)
		}
	}
	for i := range recordCopies(&s.intents) {
		i.Contexts = slices.Clone(i.Contexts)
		back := clampTimes(now, &i.Hold.Since, &i.Weight.Since, &i.Left)
		for k := range i.Contexts {
			back = clampTimes(now, &i.Contexts[k].Hold.Since) || back
		}
		if back {
			s.putIntent(&i)
		}
	}
	if list := slices.Clone(s.AppHolds()); len(list) > 0 {
		for i := range list {
			clampTimes(now, &list[i].Hold.Since)
		}
		s.putApps(list)
	}
	outages := s.editOutages(func(o *Outage) { clampTimes(now, &o.Since) })
	s.dropOutages(s.Outages())
	s.putOutages(outages...)
	for _, old := range s.rollouts {
		if r := *old; clampTimes(now, &r.Since) {
			s.putRollout(&r)
		}
	}
	for _, old := range s.liveVersions {
		if v := *old; clampTimes(now, &v.Since) {
			s.putLiveVersion(&v)
		}
	}
	for _, old := range s.lostDomains {
		if d := *old; clampTimes(now, &d.since) {
			s.putLostDomain(&d)
		}
	}
	for _, old := range s.rolls {
		if r := *old; clampTimes(now, &r.Since) {
			s.putRoll(&r)
		}
	}
	for m := range recordCopies(&s.tombstones) {
		if clampTimes(now, &m.Since) {
			s.putTombstone(&m)
		}
	}
	s.editDepartures(func(_ *Departure, c DepartedContext) (DepartedContext, bool) {
		c.Since = min(c.Since, now)
		return c, true
	})
	was := s.dedupe
	s.dedupe = dedupeWindow{}
	for o := range was.all() {
		next := *o
		clampTimes(now, &next.Time)
		s.dedupe.push(next)
		s.sum = s.sum.sub(s.digestOutcome(o)).add(s.digestOutcome(&next))
	}
}

// rewindClock clamps the timestamps of n, which must be a copy, and reports whether any changed.
func (n *Node) rewindClock(now int64) bool {
	back := clampTimes(now, &n.Removed, &n.Hold.Since, &n.Since, &n.Modified)
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			back = clampTimes(now, &n.VHosts[i].Contexts[k].Hold.Since) || back
			back = n.VHosts[i].Contexts[k].Ramp.rewindClock(now) || back
		}
	}
	for i := range n.Linger {
		back = clampTimes(now+lingerMillis, &n.Linger[i].Until) || back
	}
	for i := range n.Missing {
		back = clampTimes(now, &n.Missing[i].Since) || back
	}
	return back
}

// clampTimes lowers every timestamp that is later than the moment argument to that value, and
// reports whether any timestamp changed.
func clampTimes(moment int64, times ...*int64) (later bool) {
	for _, t := range times {
		if *t > moment {
			*t, later = moment, true
		}
	}
	return later
}

// recordCopies yields a copy of each record of t. The caller can modify t during the iteration.
func recordCopies[T any](t *cow.Tree[record[T]]) iter.Seq[T] {
	list := slices.Collect(t.All())
	return func(yield func(T) bool) {
		for _, r := range list {
			if !yield(*r.value) {
				return
			}
		}
	}
}

// formatMillis formats a duration in milliseconds, for example as 2h0m5s.
func formatMillis(ms int64) string {
	s := ms / 1000
	return fmt.Sprintf("%dh%dm%ds", s/3600, s/60%60, s%60)
}
