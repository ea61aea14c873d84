package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
)

func checkConvergence(f *analysis) Verdict {
	var findings []string
	// At the end of a run the replicas stop one by one, and the remaining ones may still append
	// system entries. Every archive therefore needs to extend only to the last entry with a
	// non-system command.
	last := uint64(0)
	for _, e := range f.Log {
		if slices.ContainsFunc(e.Commands, func(c Command) bool { return c.Origin != fsm.FromSystem }) {
			last = e.Index
		}
		if e.Skipped != 0 {
			findings = append(findings, fmt.Sprintf("a replica applied entry %d without entry %d", e.Index, e.Skipped))
		}
	}
	for _, c := range f.Copies {
		for _, d := range c.Damage {
			findings = append(findings, c.Replica+": "+d)
		}
		for _, d := range c.Verdict.Findings {
			findings = append(findings, c.Replica+": "+d.String())
		}
		if !f.finished || !f.isFinalMember(c.Replica) {
			continue // ignore gaps, because only a running replica fills the gaps in its archive
		}
		for _, g := range c.Verdict.Gaps {
			findings = append(findings, fmt.Sprintf("%s is missing entries %d to %d", c.Replica, g.From, g.To))
		}
		if n := len(c.Entries); n == 0 {
			findings = append(findings, c.Replica+" has no archive")
		} else if c.Entries[n-1].Index < last {
			findings = append(findings, fmt.Sprintf("%s is missing entries %d to %d", c.Replica, c.Entries[n-1].Index+1, last))
		}
	}
	for _, d := range f.Differ {
		findings = append(findings, fmt.Sprintf("the states diverge at entry %d: %v", d.Index, d.Hash))
	}
	return newVerdict(f.Common, "entries compared between replicas", findings)
}
