package fsm

import (
	"cmp"
	"slices"
)

// OpACME stores an ACMERecord. See ACMERecord.WriteCommand.
const OpACME Op = 21

// EventACME is the name of OpACME and of its events.
const EventACME = "ACME"

var acmeOp = operation{
	name:        EventACME,
	description: "ACME",
	since:       4,
	tooNew:      needsUpgrade("acme"),
	validate:    (*State).validateACME,
	apply:       applier.applyACME,
	payload: &payloadOf[ACMERecord]{
		fields:   acmeRecordFields,
		field:    func(c *Command) **ACMERecord { return &c.ACME },
		estimate: (*ACMERecord).Size,
		redacted: (*ACMERecord).redacted,
	},
	hasFixedReason: true,
}

// WriteCommand returns the command that stores r. The command is rejected if the record has been
// written since r was read. The event, if any, appears in the history and must contain no names.
func (r ACMERecord) WriteCommand(event string) Command {
	return Command{Op: OpACME, ACME: &r, Reason: event}
}

func (*State) validateACME(c *Command) string {
	if c.ACME == nil {
		return "No ACME record"
	}
	return ""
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
