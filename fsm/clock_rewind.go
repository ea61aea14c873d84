package fsm

import (
	"fmt"
	"iter"
	"slices"
)

// minRewindMillis is how much older than the state an entry must be to set the state's time back. A
// smaller difference is treated as clock skew between leaders: the time stands still until the new
// leader's clock catches up.
const turnBackFrom = 1000

// rewindClock sets the time back to now, because an earlier leader's clock was ahead. Timestamps
// that now lie in the future are clamped to now, so that their records expire after the usual delay
// and show roughly the right date.
func (s *State) turnBack(now int64, r *Result) {
	r.Changed = true
	r.Events = append(r.Events, Event{Op: "CLOCK", Detail: "set back by " + hours(s.Time()-now)})
	s.putTime(now)
	for _, n := range s.Nodes() {
		if n := n.clone(); n.turnBack(now) {
			s.putNode(n)
			r.node(n.Route)
		}
	}
	for i := range wholeOf(&s.intents) {
		i.Contexts = slices.Clone(i.Contexts)
		back := notAfter(now, &i.Hold.Since, &i.Left)
		for k := range i.Contexts {
			back = notAfter(now, &i.Contexts[k].Hold.Since) || back
		}
		if back {
			s.putIntent(&i)
		}
	}
	if list := slices.Clone(s.AppHolds()); len(list) > 0 {
		for i := range list {
			notAfter(now, &list[i].Hold.Since)
		}
		s.putApps(list)
	}
	for m := range wholeOf(&s.memories) {
		if notAfter(now, &m.Since) {
			s.putMemory(&m)
		}
	}
	was := s.seen
	s.seen = window{}
	for o := range was.all() {
		next := *o
		notAfter(now, &next.Time)
		s.seen.push(next)
		s.sum = s.sum.sub(s.digestSeen(o)).add(s.digestSeen(&next))
	}
}

// rewindClock clamps the timestamps of n, which must be a copy, and reports whether any changed.
func (n *Node) turnBack(now int64) bool {
	back := notAfter(now, &n.Removed, &n.Hold.Since, &n.Since, &n.Modified)
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			back = notAfter(now, &n.VHosts[i].Contexts[k].Hold.Since) || back
		}
	}
	for i := range n.Linger {
		back = notAfter(now+lingerFor, &n.Linger[i].Until) || back
	}
	for i := range n.Missing {
		back = notAfter(now, &n.Missing[i].Since) || back
	}
	return back
}

// clampTimes lowers each of times to at most limit and reports whether any changed.
func notAfter(moment int64, times ...*int64) (later bool) {
	for _, t := range times {
		if *t > moment {
			*t, later = moment, true
		}
	}
	return later
}

// recordCopies yields a copy of each record of t. The caller can modify t during the iteration.
func wholeOf[T any](t *tree[record[T]]) iter.Seq[T] {
	list := slices.Collect(t.all())
	return func(yield func(T) bool) {
		for _, r := range list {
			if !yield(*r.value) {
				return
			}
		}
	}
}

// formatMillis formats a duration in milliseconds, for example as 2h0m5s.
func hours(ms int64) string {
	s := ms / 1000
	return fmt.Sprintf("%dh%dm%ds", s/3600, s/60%60, s%60)
}
