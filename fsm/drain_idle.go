package fsm

import (
	"strconv"
	"strings"
)

// A drain stores the idle time that its operator has chosen, so that everyone who waits for it agrees on its end.

// drainIdleSchema is the schema version from which a drain has an idle time.
const drainIdleSchema = 10

// SetIdle sets the time without requests, in ms, after which the drain c is complete. It requires schema
// version 10. With 0, the session timeouts of the applications apply.
func (c *Command) SetIdle(ms int64) { c.marks.idle = ms }

// HoldReplacedBy returns the stored drain or hold that has the same target as c, or the zero Hold.
func (s *State) HoldReplacedBy(c *Command) Hold {
	if s.targetsAllWorkers(c) {
		if at, ok := findAppHold(s.AppHolds(), s.AppHoldAlias(Lower(c.Alias), c.Context), c.Context); ok {
			return s.AppHolds()[at].Hold
		}
		return Hold{}
	}
	i := s.copyIntent(c.Route)
	if c.Context == "" {
		return i.Hold
	}
	if at, ok := i.find(c.Alias, c.Context); ok {
		return i.Contexts[at].Hold
	}
	return Hold{}
}

func (c *Command) hasValidIdle() bool {
	return c.marks.idle == 0 || (c.marks.idle > 0 && c.Op == OpDrain)
}

// holdDetail returns the detail of the event of a drain, hold or release.
func (c *Command) holdDetail() string {
	if c.marks.idle == 0 {
		return quoteReason(c.Reason)
	}
	return strings.TrimSpace(quoteReason(c.Reason) + " until idle for " + strconv.FormatInt(c.marks.idle/1000, 10) + "s")
}
