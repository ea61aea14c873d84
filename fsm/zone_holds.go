package fsm

import "slices"

// The release of a zone ends only the drains and holds that were set for the zone. A worker that is out of
// service for a reason of its own stays so.

// zoneHoldsSchema is the schema version from which a hold records that it was set for a zone.
const zoneHoldsSchema = 8

// SetForZone marks c, the drain, hold or release of a worker or its context, as part of the maintenance of its
// zone. The mark requires schema version 8.
func (c *Command) SetForZone() { c.marks.isForZone = true }

func (t applier) isForZone() bool { return t.c.marks.isForZone && t.c.Route != "" }

// endsOwnHold reports whether the change from old to next ends a drain or hold that an operator has set for
// a reason other than the zone.
func endsOwnHold(old, next *Intent) bool {
	if old.Hold != next.Hold {
		return old.Hold.owner != ownerZone
	}
	return slices.ContainsFunc(old.Contexts, func(h ContextHold) bool {
		_, remains := next.find(h.Alias, h.Path)
		return !remains && h.Hold.owner == ownerOperator
	})
}

// mergeZoneHold returns the hold that results if the command sets want in place of old.
func (t applier) mergeZoneHold(old, want Hold) Hold {
	switch {
	case t.isRestoring() || old.Mode == HoldNone:
	case want.owner == ownerZone && old.owner != ownerZone:
		old.Mode = max(old.Mode, want.Mode)
		if old.Mode == want.Mode {
			old.Idle = want.Idle
		}
		return old
	case old.owner == ownerZone && old.Mode == want.Mode && old.Reason == want.Reason:
		want.owner = ownerZone // the command only waits for the zone's drain
	}
	return want
}
