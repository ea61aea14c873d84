package clusterstatus

import (
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// unreachableFor returns the longest time for which any replica has been unable to reach a worker,
// or 0 if none reports it. atLeast is set if the outage may be longer, because that replica noticed
// it just after starting.
func unreachableFor(r fsm.JVMRoute, members []raftnode.Member) (longest time.Duration, atLeast bool) {
	for _, m := range members {
		ms, lost := m.Report.LostFor[r]
		age := time.Duration(ms)*time.Millisecond + m.ReportAge
		isWitness := lost && m.Reachable && !isIgnored(&m, members)
		if !isWitness || age <= longest {
			continue
		}
		running := time.UnixMilli(m.Report.Clock).Sub(m.Report.StartedAt) + m.ReportAge
		longest, atLeast = age, running-age < observation.DetectionDelay
	}
	return longest, atLeast
}

// describeOutage formats the result of unreachableFor as a phrase such as " for 3m12s". It returns
// "" if the duration is unknown.
func describeOutage(r fsm.JVMRoute, members []raftnode.Member) string {
	longest, atLeast := unreachableFor(r, members)
	switch {
	case longest == 0:
		return ""
	case atLeast:
		return " for at least " + textfmt.Duration(longest)
	}
	return " for " + textfmt.Duration(longest)
}
