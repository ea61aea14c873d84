package server

import "github.com/quorate/quorate/cmd/quorate/app/wiring"

// successorReasons returns the reason why this replica is not ready if its cluster has been replaced
// by `quorate recover`, or nil. The finding lasts until the process exits, so that a restart of the
// successor does not bring the old cluster back into service.
func (s *Server) successorReasons() []string {
	if !s.replaced.Load() {
		successor := wiring.FindSuccessor(s.replica.ClusterID(), s.gossipHints(), s.replica.Peers)
		if successor == "" {
			return nil
		}
		if !s.replaced.Swap(true) {
			s.log.Warn("cluster replaced by a recovery", "successor", successor, "advice", "this replica reports not ready; restart it with an empty data directory")
		}
	}
	return []string{"replaced by a recovered cluster: delete the data directory to join it"}
}
