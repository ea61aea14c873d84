package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
)

func checkMessages(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	logged := map[messageKey]uint64{} // for each exactly-once message, the index of its log entry
	for i := range f.Log {
		for _, c := range f.Log[i].Commands {
			if s := f.sent[c.messageKey]; s != nil && s.once && c.Changed {
				logged[c.messageKey] = f.Log[i].Index
			}
		}
	}
	var findings []string
	acked := 0
	for key, s := range f.sent {
		if s.once && s.acked != nil {
			acked++
			if logged[key] == 0 {
				findings = append(findings, fmt.Sprintf("all replicas have lost an acknowledged message: %s", s.acked))
			}
		}
	}
	for i := range f.Copies {
		findings = append(findings, f.checkCopy(&f.Copies[i], logged)...)
	}
	slices.Sort(findings)
	return newVerdict(acked*len(f.Copies), fmt.Sprintf("copies of %d acknowledged messages in %d archives", acked, len(f.Copies)), findings)
}

// checkCopy compares one replica's archive with the messages that were sent.
func (f *analysis) checkCopy(c *Copy, logged map[messageKey]uint64) (findings []string) {
	say := func(format string, args ...any) {
		findings = append(findings, c.Replica+" "+fmt.Sprintf(format, args...))
	}
	at := map[messageKey]uint64{} // for each message, the index of the entry in which it took effect
	ran := map[fsm.CommandID]uint64{}
	for _, e := range c.Entries {
		for i := range e.Commands {
			cmd := &e.Commands[i]
			if cmd.Origin != fsm.FromWorker {
				continue
			}
			s := f.sent[cmd.messageKey]
			if s == nil {
				say("has %s in entry %d, which was never sent", cmd.messageKey, e.Index)
			}
			if !cmd.Changed {
				continue
			}
			if first := ran[cmd.ID]; first != 0 && cmd.ID != (fsm.CommandID{}) {
				say("applied the command %s twice, in entries %d and %d", cmd.messageKey, first, e.Index)
			} else if first := at[cmd.messageKey]; first != 0 && s != nil && s.once {
				say("has %s more than once, in entries %d and %d", cmd.messageKey, first, e.Index)
			}
			ran[cmd.ID], at[cmd.messageKey] = e.Index, e.Index
		}
	}
	if len(c.Entries) == 0 || !f.isFinalMember(c.Replica) {
		return findings
	}
	for key, s := range f.sent {
		// A replica that started with an empty disk lacks the earlier entries.
		if !s.once || s.acked == nil || at[key] != 0 || logged[key] < c.Entries[0].Index {
			continue
		}
		say("has lost an acknowledged message: %s", s.acked)
	}
	return findings
}
