package check

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
)

func states(f *facts) Verdict {
	var findings []string
	// At the end the replicas stop one after the other. Those that are left may still add entries of their own.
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
		if !f.finished || !f.member(c.Replica) {
			continue // a replica fills its gaps while it runs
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
	return verdict(f.Common, "entries compared between replicas", findings)
}
