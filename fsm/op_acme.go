package fsm

import (
	"cmp"
	"slices"
)

// WriteCommand returns the command that stores r. The command is rejected if the record has been
// written since r was read. The event, if any, appears in the history and must contain no names.
func (r ACMERecord) WriteCommand(event string) Command {
	return Command{Op: OpACME, ACME: &r, Reason: event}
}

// applyACME applies OpACME.
func (t applier) applyACME() {
	r := *t.c.ACME
	switch {
	case r.Host != "" && !slices.Contains(t.Settings().ACME.Hosts, r.Host):
		t.reject("The host is not in shared.acme.hosts")
	case r.Revision != t.ACMERecord(r.Host).Revision:
		t.reject("The record has changed in the meantime")
	default:
		r.Revision++
		t.putACMERecord(&r)
		t.r.Changed = true
		if t.c.Reason != "" {
			t.addEvent(Event{Detail: cmp.Or(r.Host, "account") + ": " + t.c.Reason})
		}
	}
}
