package query

import (
	"cmp"
	"context"

	"github.com/quorate/quorate/raftnode"
)

// UnconfirmedPurges waits briefly until the routing tables of all replicas include the first count
// purges, and returns the names of the replicas that have not confirmed that.
//
// Unconfirmed is not sufficient, because a replica reports an entry as applied shortly before its
// routing table has it.
func (s *Service) UnconfirmedPurges(ctx context.Context, count uint64) (names []string) {
	s.pollPeers(ctx, func(members []raftnode.Member) bool {
		names = membersLackingPurges(members, count)
		return len(names) == 0
	})
	return names
}

// membersLackingPurges returns the names of the members that are not known to obey the first count
// purges. A boot state proves nothing, because it can contain purges that were never committed.
func membersLackingPurges(members []raftnode.Member, count uint64) (names []string) {
	for _, m := range members {
		if !m.Reachable || m.Report.Boot || m.Report.Purges < count {
			names = append(names, cmp.Or(m.Name, m.ID))
		}
	}
	return names
}
