package fsm

import (
	"fmt"
	"iter"
	"slices"
)

// turnBackFrom is by how many ms an entry must be older than the state to turn time back. The clocks of two
// leaders may differ by less. Time waits then.
const turnBackFrom = 1000

// turnBack sets the time back, because the leader's clock was ahead. What was marked meanwhile has a time that is
// still to come. It counts as marked now: so it ages as usual, and its date is nearly right.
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

// turnBack is for a copy of a node. It reports whether something changed.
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

// notAfter makes times no later than a moment. It reports whether one was.
func notAfter(moment int64, times ...*int64) (later bool) {
	for _, t := range times {
		if *t > moment {
			*t, later = moment, true
		}
	}
	return later
}

// wholeOf returns copies of all records of a tree, which may change meanwhile.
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

// hours prints ms as people read them: 2h0m5s.
func hours(ms int64) string {
	s := ms / 1000
	return fmt.Sprintf("%dh%dm%ds", s/3600, s/60%60, s%60)
}
