package wiring

import "github.com/quorate/quorate/raftnode"

// FindSuccessor returns the name of a member that `quorate recover` has turned into a new cluster,
// or "". Only a recovery gives a replica another cluster ID while it keeps its own ID, so gossip shows
// such a member with a foreign cluster ID. The peers function returns the other members, and is called
// only if gossip has a replica of another cluster.
//
// A member that has responded since this replica started does not count. This replica has then been
// serving clients throughout a partition, and is no more outdated than the recovered one.
func FindSuccessor(clusterID string, hints []raftnode.Hint, peers func() []raftnode.Member) string {
	for _, h := range hints {
		if clusterID == "" || h.ClusterID == "" || h.ClusterID == clusterID {
			continue
		}
		for _, m := range peers() {
			if m.ID == h.ID && m.LastContact < 0 {
				return h.Name
			}
		}
	}
	return ""
}
