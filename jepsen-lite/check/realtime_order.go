package check

import "fmt"

// checkRealTimeOrder verifies that the log order is consistent with real time. All timestamps in a
// history come from the same clock.
func checkRealTimeOrder(f *analysis) Verdict {
	checked := 0
	var findings []string
	for _, c := range f.Copies {
		var latest messageKey // the most recently sent message among the entries so far
		var entry uint64
		for _, e := range c.Entries {
			// Update latest only after the whole entry. The commands within one entry were
			// concurrent, so they must not be compared with each other.
			now := latest
			for _, cmd := range e.Commands {
				s := f.sent[cmd.messageKey]
				if s == nil || !s.once || !cmd.Changed {
					continue
				}
				checked++
				if l := f.sent[latest]; l != nil && s.acked != nil && s.acked.Ended.Before(l.first) {
					findings = append(findings, fmt.Sprintf("%s committed %s (entry %d) after %s (entry %d), although the former was acknowledged before the latter was sent",
						c.Replica, cmd.messageKey, e.Index, latest, entry))
				}
				if l := f.sent[now]; l == nil || s.first.After(l.first) {
					now = cmd.messageKey
				}
			}
			if now != latest {
				latest, entry = now, e.Index
			}
		}
	}
	return newVerdict(checked, "positions in the archives", findings)
}
