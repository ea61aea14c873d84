package check

import "fmt"

// order compares the log with the clock. All times in a history are from the same clock.
func order(f *facts) Verdict {
	looked := 0
	var findings []string
	for _, c := range f.Copies {
		var latest told // of the messages so far, the one that was sent last
		var entry uint64
		for _, e := range c.Entries {
			now := latest // commands of one entry have an order, too, but they were under way together
			for _, cmd := range e.Commands {
				s := f.sent[cmd.told]
				if s == nil || !s.once || !cmd.Changed {
					continue
				}
				looked++
				if l := f.sent[latest]; l != nil && s.acked != nil && s.acked.Ended.Before(l.first) {
					findings = append(findings, fmt.Sprintf("%s committed %s (entry %d) after %s (entry %d), although the former was acknowledged before the latter was sent",
						c.Replica, cmd.told, e.Index, latest, entry))
				}
				if l := f.sent[now]; l == nil || s.first.After(l.first) {
					now = cmd.told
				}
			}
			if now != latest {
				latest, entry = now, e.Index
			}
		}
	}
	return verdict(looked, "positions in the archives", findings)
}
