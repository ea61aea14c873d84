package server

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// notReady returns the reasons why this replica should not receive traffic, or nil if it is ready.
func (s *Server) notReady() []string {
	if frozen := s.frozenReadiness.Load(); frozen != nil {
		return *frozen
	}
	var reasons []string
	if s.stopping.Load() {
		reasons = append(reasons, "stopping")
	}
	if !s.accepting.Load() {
		reasons = append(reasons, "starting")
	}
	if s.replica.ClusterID() == "" {
		reasons = append(reasons, "cluster not formed")
	} else if s.isBelowMinSchema() {
		reasons = append(reasons, "log schema not raised yet")
	} else if !s.hasState.Load() {
		reasons = append(reasons, "workers not known yet")
	} else if !s.catchUp.isDone() || (!s.cfg.Standalone() && s.replica.Pauses() != int(s.handledPauses.Load())) {
		reasons = append(reasons, "catching up")
	} else if s.proxy.Table().State().ClusterID() == "" { // the table follows the cluster's first entry with a delay
		reasons = append(reasons, "workers not known yet")
	} else if s.catchUp.checking.Load() {
		reasons = append(reasons, "checking applications")
	} else if s.behind.Load() {
		reasons = append(reasons, "behind the other replicas")
	}
	if s.catchUp.learning.Load() {
		reasons = append(reasons, endpoint.AwaitingWorkers)
	}
	if s.cutOff.Load() {
		reasons = append(reasons, "reaches no worker, other replicas do")
	}
	if s.replica.IsRemoved() {
		reasons = append(reasons, "removed from the cluster: delete the data directory to bring it back")
	}
	return append(reasons, s.successorReasons()...)
}

// notReadyForClients is like notReady, except while a predecessor still serves the clients.
func (s *Server) notReadyForClients() []string {
	if reasons := s.predecessorReadiness.Load(); reasons != nil {
		return *reasons
	}
	return s.notReady()
}

// isLastReplica reports whether no other replica is ready to take this one's traffic.
func (s *Server) isLastReplica() bool {
	return !slices.ContainsFunc(s.replica.Members(), isServingPeer)
}

// isServingPeer reports whether m is another replica that is reachable and ready for traffic.
func isServingPeer(m raftnode.Member) bool {
	acceptsTraffic := m.Report.Ready && len(m.Report.Addresses.Traffic) > 0
	return !m.Self && m.Reachable && acceptsTraffic
}

// watchReadiness checks every second whether this replica lags behind or is cut off from the
// workers, and so should leave its traffic to other replicas. It starts after the initial catch-up
// and runs until ctx is canceled.
func (s *Server) watchReadiness(ctx context.Context) error {
	select {
	case <-s.catchUp.done:
	case <-ctx.Done():
	}
	for reaches := time.Now(); syncutil.Sleep(ctx, time.Second) == nil; {
		peers, unreachable := s.replica.Peers(), s.proxy.Unreachable()
		s.compareReach(unreachable)
		s.proxy.DoubtWorkers(func(r fsm.JVMRoute) bool {
			return slices.ContainsFunc(peers, func(m raftnode.Member) bool { return m.Reachable && m.Report.IsUnreachable(r) })
		})
		s.setBehind(s.replica.Lags() && peerHasNewerState(s.replica.State().Index, peers))
		isWitness := len(s.cfg.Traffic.Listeners) == 0
		if isWitness || len(unreachable) == 0 || !isCutOff(len(unreachable), len(s.proxy.Table().Nodes()), peers) {
			reaches = time.Now()
		}
		s.setCutOff(time.Since(reaches) >= cutOffAfter)
	}
	return nil
}

// cutOffAfter is how long a replica must be cut off from all workers before it reports not ready.
// Without the delay, a failure of all workers would look like a local network problem to the
// replica that notices it a few seconds before the others.
const cutOffAfter = 10 * time.Second

// isCutOff reports whether this replica reaches no worker while another replica that serves traffic
// reaches at least one. If there is no such replica, moving traffic would not help.
func isCutOff(unreachable, workers int, members []raftnode.Member) bool {
	return workers > 0 && unreachable >= workers && slices.ContainsFunc(members, func(m raftnode.Member) bool {
		return isServingPeer(m) && len(m.Report.Unreachable) < workers
	})
}

// setCutOff records whether this replica is cut off from all workers, and logs transitions.
func (s *Server) setCutOff(off bool) {
	switch was := s.cutOff.Swap(off); {
	case off && !was:
		s.log.Warn("no worker reachable from here", "advice", "this replica reports not ready so that traffic goes to the other replicas; check network routes and firewalls")
	case was && !off:
		s.log.Info("workers reachable again")
	}
}

// setBehind records whether this replica lags behind the others, and logs transitions.
func (s *Server) setBehind(behind bool) {
	switch was := s.behind.Swap(behind); {
	case behind && !was:
		s.log.Warn("behind the other replicas", "index", s.replica.State().Index, "advice", "this replica reports not ready so that traffic goes to the other replicas")
	case was && !behind:
		s.log.Info("caught up with the other replicas", "index", s.replica.State().Index)
	}
}

// peerHasNewerState reports whether another replica serves traffic with a state newer than index.
// If none does, moving traffic would not help.
func peerHasNewerState(index uint64, members []raftnode.Member) bool {
	return slices.ContainsFunc(members, func(m raftnode.Member) bool {
		return isServingPeer(m) && !m.Report.Boot && m.Report.AppliedIndex > index
	})
}
