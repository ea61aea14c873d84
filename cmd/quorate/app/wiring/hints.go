package wiring

import (
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/raftnode"
)

// Hints returns the replicas known through gossip, except this replica, whose ID is the "self"
// argument.
func Hints(members []gossip.Member, self string) []raftnode.Hint {
	var hints []raftnode.Hint
	for _, m := range members {
		if m.ID != self {
			hints = append(hints, raftnode.Hint{ID: m.ID, Name: m.Name, Address: m.ClusterAddress, ClusterID: m.ClusterID, Ready: m.Ready})
		}
	}
	return hints
}
