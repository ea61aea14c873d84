package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
)

func messages(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	logged := map[told]uint64{} // the entry of each message that is to be there once
	for i := range f.Log {
		for _, c := range f.Log[i].Commands {
			if s := f.sent[c.told]; s != nil && s.once && c.Changed {
				logged[c.told] = f.Log[i].Index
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
		findings = append(findings, f.copied(&f.Copies[i], logged)...)
	}
	slices.Sort(findings)
	return verdict(acked*len(f.Copies), fmt.Sprintf("copies of %d acknowledged messages in %d archives", acked, len(f.Copies)), findings)
}

// copied compares the archive of one replica with what was sent.
func (f *facts) copied(c *Copy, logged map[told]uint64) (findings []string) {
	say := func(format string, args ...any) {
		findings = append(findings, c.Replica+" "+fmt.Sprintf(format, args...))
	}
	at := map[told]uint64{} // the entry in which it changed something
	ran := map[fsm.CommandID]uint64{}
	for _, e := range c.Entries {
		for i := range e.Commands {
			cmd := &e.Commands[i]
			if cmd.Origin != fsm.FromWorker {
				continue
			}
			s := f.sent[cmd.told]
			if s == nil {
				say("has %s in entry %d, which was never sent", cmd.told, e.Index)
			}
			if !cmd.Changed {
				continue
			}
			if first := ran[cmd.ID]; first != 0 && cmd.ID != (fsm.CommandID{}) {
				say("applied the command %s twice, in entries %d and %d", cmd.told, first, e.Index)
			} else if first := at[cmd.told]; first != 0 && s != nil && s.once {
				say("has %s more than once, in entries %d and %d", cmd.told, first, e.Index)
			}
			ran[cmd.ID], at[cmd.told] = e.Index, e.Index
		}
	}
	if len(c.Entries) == 0 || !f.member(c.Replica) {
		return findings
	}
	for key, s := range f.sent {
		// A replica that began with an empty disk has no entries from before.
		if !s.once || s.acked == nil || at[key] != 0 || logged[key] < c.Entries[0].Index {
			continue
		}
		say("has lost an acknowledged message: %s", s.acked)
	}
	return findings
}
