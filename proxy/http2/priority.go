package http2

import (
	"bytes"
	"slices"
	"time"
)

// order is the place of a stream among others that want to send (RFC 9218).
type order struct {
	urgency  uint8 // 0 comes first, 7 last
	oneByOne bool  // of several such streams the first one is sent to its end. A client that says nothing may be a proxy with many users, so its streams take turns
}

var usual = order{urgency: 3}

// read reads the value of a priority field. What is malformed is ignored.
func (o *order) read(value []byte) {
	*o = order{3, true}
	for item := range bytes.SplitSeq(value, []byte(",")) {
		item = bytes.TrimSpace(item)
		switch {
		case len(item) == 3 && item[0] == 'u' && item[1] == '=' && '0' <= item[2] && item[2] <= '7':
			o.urgency = item[2] - '0'
		case string(item) == "i", string(item) == "i=?1":
			o.oneByOne = false
		}
	}
}

// before says whether s comes before t, which has waited for longer.
func (s *Stream) before(t *Stream) bool {
	a, b := s.order, t.order
	return a.urgency < b.urgency || a.urgency == b.urgency && a.oneByOne && b.oneByOne && s.id < t.id
}

// awaitTurn waits for a turn, or returns earlier. c.mu is held, but not meanwhile. hungry: s has nothing to send but data.
// false: the client has taken nothing for so long.
func (c *Conn) awaitTurn(s *Stream, hungry bool, patience time.Duration) bool {
	var until time.Time
	if patience > 0 {
		until = time.Now().Add(patience)
	}
	s.hungry = hungry
	sent := c.sent
	c.endTurn(s) // it could not use it
	c.waiting = append(c.waiting, s)
	c.giveTurn()
	c.mu.Unlock()
	rang := s.room.wait(until)
	c.mu.Lock()
	if i := slices.Index(c.waiting, s); i >= 0 { // not its turn: the stream has ended, or the time is over
		c.waiting = slices.Delete(c.waiting, i, i+1)
	}
	othersFirst := c.sent > sent && (!hungry || s.window > 0)
	return rang || c.turn == s || othersFirst
}

// One turn in so many is for the stream that has waited for longest. Otherwise two long downloads would stop all that
// comes after them in the order.
const lastOf = 12

// giveTurn gives the turn to one of the streams that wait, if one of them can send something. c.mu is held.
func (c *Conn) giveTurn() {
	if len(c.waiting) == 0 || c.turn != nil || c.queued() >= outMost {
		return
	}
	best := -1
	for i, s := range c.waiting {
		if s.hungry && (s.window <= 0 || c.window <= 0) {
			continue
		}
		if best < 0 || s.before(c.waiting[best]) {
			best = i
		}
		if c.turns%lastOf == lastOf-1 {
			break
		}
	}
	if best >= 0 {
		c.turns++
		c.turn = c.waiting[best]
		c.waiting = slices.Delete(c.waiting, best, best+1)
		c.turn.room.ring()
	}
}

// endTurn ends the turn of s, if it has it. c.mu is held.
func (c *Conn) endTurn(s *Stream) {
	if c.turn == s {
		c.turn = nil
	}
}
