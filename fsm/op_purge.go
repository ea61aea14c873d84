package fsm

import "strings"

// OpPurge invalidates cached responses on all replicas. See PurgeCommand.
const OpPurge Op = 29

// EventCachePurge is the name of OpPurge and of its events.
const EventCachePurge = "PURGE"

var purgeOp = operation{
	name:        EventCachePurge,
	description: "cache purged",
	since:       cacheSchema,
	tooNew:      "purging the cache is new: " + upgradeAdvice,
	validate:    (*State).validatePurge,
	apply:       applier.applyPurge,
	payload:     &purgePayload,
}

var purgePayload = payloadOf[Purge]{fields: purgeFields}

// PurgeCommand returns the command that adds p to State.Purges. The caller adds By and Reason.
func PurgeCommand(p Purge) Command { return Command{Op: OpPurge, payload: &p} }

// Purge returns the argument of PurgeCommand, or nil. The caller must not modify it.
func (c *Command) Purge() *Purge { return purgePayload.get(c) }

func (*State) validatePurge(c *Command) string {
	if c.Purge() == nil {
		return "No URL prefix"
	}
	return purgeFields.check(c.Purge())
}

// applyPurge applies OpPurge. It changes the state even if the previous purge was the same, because
// the caches can have stored responses since then.
func (t applier) applyPurge() {
	p := *t.c.Purge()
	t.putPurges(t.Purges().with(p))
	t.addEvent(Event{Alias: p.Host, Detail: strings.TrimSpace(p.String() + " " + quoteReason(t.c.Reason))})
}
