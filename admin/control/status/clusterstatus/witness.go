package clusterstatus

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// isIgnored reports whether a member's view of the workers is ignored. That applies to a witness,
// unless only witnesses respond.
func isIgnored(m *raftnode.Member, members []raftnode.Member) bool {
	return m.IsWitness() && slices.ContainsFunc(members, func(other raftnode.Member) bool {
		return other.Reachable && !other.IsWitness()
	})
}

// localStanding returns the status of a worker on this replica. On a witness, the status does not
// depend on whether the witness can reach the worker.
func (w View) localStanding(r fsm.JVMRoute) route.Standing {
	if w.isSelfIgnored() {
		return w.Table.StandingIfReachable(r, w.Now.UnixMilli())
	}
	return w.Table.Standing(r, w.Now.UnixMilli())
}

func (w View) isSelfIgnored() bool {
	for i := range w.Members {
		if m := &w.Members[i]; m.Self {
			return isIgnored(m, w.Members)
		}
	}
	return false
}
