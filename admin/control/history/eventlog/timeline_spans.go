package eventlog

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
)

// leaderSpans returns the leadership periods in the given time range. The "seen" argument holds
// this replica's observations, oldest first.
func leaderSpans(seen []api.Event, from, to time.Time) []api.Span {
	list := []api.Span{}
	var term uint64 // of the last span
	for _, v := range seen {
		endsObserving := v.Op == observation.Shutdown || v.Op == observation.Unobserved
		n := len(list)
		isLastOpen := n > 0 && list[n-1].To == nil
		isKnown := isLastOpen && v.Op == "LEADER" && v.Term == term && v.Peer == list[n-1].Name
		if isKnown { // a replica that has started reports what another has observed before
			continue
		}
		if isLastOpen && (v.Op == "LEADER" || endsObserving) {
			list[n-1].To = new(v.Time)
		}
		if v.Op != "LEADER" {
			continue
		}
		list = append(list, api.Span{Name: v.Peer, Detail: v.Detail, From: v.Time})
		term = v.Term
	}
	return overlappingSpans(list, from, to)
}

// unreachableSpans returns the periods in the given time range in which workers and replicas were
// unreachable from this replica. The "news" argument holds events from the Raft log; they are
// needed to end the period of a worker that was removed without recovering.
func unreachableSpans(seen, news []api.Event, from, to time.Time) []api.Span {
	list := []api.Span{}
	open := map[string]int{} // each ongoing period's position in the list, by worker or replica name
	hasRecovered := map[int]bool{}
	for _, v := range seen {
		name := v.Route + v.Peer // an event has either a worker name or a replica name, never both
		i, isOpen := open[name]
		switch {
		case v.Op == "LOST" && !isOpen: // a flapping worker is reported again
			open[name] = len(list)
			list = append(list, api.Span{Name: name, Detail: v.Detail, From: v.Time})
		case v.Op == "BACK" && isOpen:
			list[i].To, hasRecovered[i] = new(v.Time), true
			delete(open, name)
		case observation.IsOfObserver(&v): // after a start, a replica reports all that it cannot reach
			for _, i := range open {
				list[i].To = new(v.Time)
			}
			clear(open)
		}
	}
	removed := map[string][]time.Time{}
	for i := range news {
		if e := &news[i]; e.Context == "" && slices.Contains(outageEndingOps, e.Op) {
			removed[e.Route] = append(removed[e.Route], e.Time)
		}
	}
	for i := range list {
		s := &list[i]
		after := func(t time.Time) bool { return t.After(s.From) }
		at := slices.IndexFunc(removed[s.Name], after)
		if hasRecovered[i] || at < 0 {
			continue
		}
		if s.To == nil || removed[s.Name][at].Before(*s.To) {
			s.To = &removed[s.Name][at]
		}
	}
	return overlappingSpans(list, from, to)
}

// outageEndingOps are the operations that end a worker's unreachable period.
var outageEndingOps = []string{fsm.EventRemove, fsm.EventDrop, fsm.EventExpire, fsm.EventEvict, fsm.EventConfig}

// overlappingSpans returns the spans that overlap the given time range.
func overlappingSpans(list []api.Span, from, to time.Time) []api.Span {
	return slices.DeleteFunc(list, func(s api.Span) bool { return s.From.After(to) || (s.To != nil && s.To.Before(from)) })
}
