package http2

import (
	"bytes"
	"slices"
	"time"
)

// priority determines the order in which waiting streams send (RFC 9218).
type priority struct {
	urgency uint8 // 0 is the most urgent, 7 the least
	// sequential is set for a non-incremental stream. Such streams are sent one after another, in
	// order of stream ID. Streams without a priority signal are interleaved instead, because the
	// client may be a proxy that multiplexes many clients.
	sequential bool
}

var defaultPriority = priority{urgency: 3}

// parse sets o from the value of a Priority field, ignoring malformed parameters.
func (o *priority) parse(value []byte) {
	*o = priority{3, true}
	for item := range bytes.SplitSeq(value, []byte(",")) {
		item = bytes.TrimSpace(item)
		switch {
		case len(item) == 3 && item[0] == 'u' && item[1] == '=' && '0' <= item[2] && item[2] <= '7':
			o.urgency = item[2] - '0'
		case string(item) == "i", string(item) == "i=?1":
			o.sequential = false
		}
	}
}

// hasPriorityOver reports whether s should send before t, which has been waiting longer.
func (s *Stream) hasPriorityOver(t *Stream) bool {
	a, b := s.priority, t.priority
	if a.urgency != b.urgency {
		return a.urgency < b.urgency
	}
	return a.sequential && b.sequential && s.id < t.id
}

// awaitTurn waits until s is chosen to send, is aborted, or times out. The hungry argument means
// that s has only DATA to send, and so needs an open flow-control window. The patience argument is
// the timeout; 0 means none.
//
// awaitTurn returns false on a timeout. A timeout does not count if s was only waiting behind other
// streams, that is, if they sent data in the meantime and s was not blocked by its own window. c.mu
// must be held, and is released during the wait.
func (c *Conn) awaitTurn(s *Stream, hungry bool, patience time.Duration) bool {
	var until time.Time
	if patience > 0 {
		until = time.Now().Add(patience)
	}
	s.needsWindow = hungry
	sent := c.sent
	c.endTurn(s) // if s has the turn, it cannot use it, so release it
	c.waiting = append(c.waiting, s)
	c.giveTurn()
	c.mu.Unlock()
	rang := s.writable.wait(until)
	c.mu.Lock()
	if i := slices.Index(c.waiting, s); i >= 0 { // still queued, so s was aborted or timed out
		c.waiting = slices.Delete(c.waiting, i, i+1)
	}
	othersFirst := c.sent > sent && (!hungry || s.window > 0)
	return rang || c.turn == s || othersFirst
}

// fairTurnInterval prevents starvation: once in this many turns, the stream that has waited longest
// sends, regardless of its priority. Otherwise two long downloads could block all streams of lower
// priority.
const fairTurnInterval = 12

// giveTurn chooses the next stream to send from the waiting streams that are not blocked by flow
// control, and wakes it. c.mu must be held.
func (c *Conn) giveTurn() {
	if len(c.waiting) == 0 || c.turn != nil || c.queuedBytes() >= maxQueuedOutput {
		return
	}
	best := -1
	for i, s := range c.waiting {
		if s.needsWindow && (s.window <= 0 || c.window <= 0) {
			continue
		}
		if best < 0 || s.hasPriorityOver(c.waiting[best]) {
			best = i
		}
		if c.turns%fairTurnInterval == fairTurnInterval-1 {
			break
		}
	}
	if best >= 0 {
		c.turns++
		c.turn = c.waiting[best]
		c.waiting = slices.Delete(c.waiting, best, best+1)
		c.turn.writable.notify()
	}
}

// endTurn gives up the right of s to send next, if s holds it. c.mu must be held.
func (c *Conn) endTurn(s *Stream) {
	if c.turn == s {
		c.turn = nil
	}
}
