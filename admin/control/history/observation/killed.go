package observation

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
)

// A replica that is killed cannot record its end, so its last record counts for one more grace. The
// other replicas often know better.

// spanOf returns the period of a stretch of own. Its grace ends when another replica reports a new leader or the loss
// of its replica, unless the same process continues in the next file.
func (r *Reader) spanOf(own *contents, s stretch) Span {
	if !s.To.After(s.lastRecord) {
		return s.Span
	}
	span := s.Span
	for _, f := range r.filesIn(s.lastRecord, s.To) {
		c := r.contentsOf(f)
		if c.replica == s.Replica {
			if c.continues(s) {
				return s.Span
			}
			continue
		}
		for _, e := range c.eventsIn(s.lastRecord.Add(time.Millisecond), span.To) {
			if followsFromOutage(&e, s.Replica) && !own.knowsLeader(s, &e) {
				span.To = e.Time.Add(-time.Millisecond)
				break
			}
		}
	}
	return span
}

// followsFromOutage reports whether e is what the others observe when a replica fails.
func followsFromOutage(e *api.Event, replica string) bool {
	return e.Op == Leader || (e.Op == Lost && e.Peer == replica)
}

// knowsLeader reports whether e names the leader with which a stretch ends.
func (c *contents) knowsLeader(s stretch, e *api.Event) bool {
	if e.Op != Leader {
		return false
	}
	known := c.conditionsAt(&s, s.lastRecord).Find(*e)
	return known != nil && known.Peer == e.Peer
}

// continues reports whether c takes over from s without a start of its replica.
func (c *contents) continues(s stretch) bool {
	return slices.ContainsFunc(c.stretches, func(next stretch) bool {
		isStart := slices.ContainsFunc(c.eventsIn(next.From, next.From), func(e api.Event) bool { return e.Op == Start })
		return next.From.After(s.From) && s.Contains(next.From) && !isStart
	})
}

// eventsIn returns the events of a period, including its ends.
func (c *contents) eventsIn(from, to time.Time) []api.Event {
	compare := func(e api.Event, t time.Time) int { return e.Time.Compare(t) }
	first, _ := slices.BinarySearchFunc(c.events, from, compare)
	end, _ := slices.BinarySearchFunc(c.events, to.Add(time.Nanosecond), compare)
	return c.events[first:max(first, end)]
}
