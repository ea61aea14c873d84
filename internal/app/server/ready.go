package server

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// notReady lists the reasons why this replica should get no traffic; none if it is ready.
func (s *Server) notReady() []string {
	var reasons []string
	if s.stopping.Load() {
		reasons = append(reasons, "stopping")
	}
	if !s.accepting.Load() {
		reasons = append(reasons, "starting")
	}
	if s.replica.ClusterID() == "" {
		reasons = append(reasons, "cluster not formed")
	} else if !s.knows.Load() {
		reasons = append(reasons, "workers not known yet")
	} else if !s.learning.over() || !s.conf.Standalone() && s.replica.Pauses() != int(s.overslept.Load()) {
		reasons = append(reasons, "catching up")
	} else if s.behind.Load() {
		reasons = append(reasons, "behind the other replicas")
	}
	if s.cutOff.Load() {
		reasons = append(reasons, "reaches no worker, other replicas do")
	}
	if s.replica.IsRemoved() {
		reasons = append(reasons, "removed from the cluster: delete the data directory to bring it back")
	}
	return reasons
}

// isLastReplica reports whether no other replica is ready to take this one's traffic.
func (s *Server) isLastReplica() bool {
	return !slices.ContainsFunc(s.replica.Members(), func(m raftnode.Member) bool {
		return !m.Self && m.Reachable && m.Report.Ready && len(m.Report.Addresses.Traffic) > 0
	})
}

// compare looks each second whether users should go to other replicas. It begins when this one has what its
// cluster had decided, and ends with ctx.
func (s *Server) compare(ctx context.Context) error {
	select {
	case <-s.learning.done:
	case <-ctx.Done():
	}
	for reaches := time.Now(); syncutil.Sleep(ctx, time.Second) == nil; {
		members := s.replica.Members()
		s.watch(members)
		s.lookBehind(s.replica.Lags() && overtaken(s.replica.State().Index, members))
		if !cutOff(len(s.proxy.Unreachable()), len(s.proxy.Table().Nodes()), members) {
			reaches = time.Now()
		}
		s.lookCutOff(time.Since(reaches) >= cutOffAfter)
	}
	return nil
}

// cutOffAfter is for how long a replica may reach no worker while others do, before users should go to them.
// If all workers have died, the replicas notice that within some seconds of each other.
const cutOffAfter = 10 * time.Second

// cutOff says whether this replica reaches none of the workers while another one that serves users reaches
// some. If none does, this one is as good as any.
func cutOff(unreachable, workers int, members []raftnode.Member) bool {
	return workers > 0 && unreachable >= workers && slices.ContainsFunc(members, func(m raftnode.Member) bool {
		r := &m.Report
		return !m.Self && m.Reachable && r.Ready && len(r.Unreachable) < workers && len(r.Addresses.Traffic) > 0
	})
}

// lookCutOff notes whether users should go to other replicas, because this one reaches no worker.
func (s *Server) lookCutOff(off bool) {
	switch was := s.cutOff.Swap(off); {
	case off && !was:
		s.log.Warn("no worker reachable from here", "advice", "this replica reports not ready so that traffic goes to the other replicas; check network routes and firewalls")
	case was && !off:
		s.log.Info("workers reachable again")
	}
}

// lookBehind notes whether users should go to other replicas, because this one cannot follow the log.
func (s *Server) lookBehind(behind bool) {
	switch was := s.behind.Swap(behind); {
	case behind && !was:
		s.log.Warn("behind the other replicas", "index", s.replica.State().Index, "advice", "this replica reports not ready so that traffic goes to the other replicas")
	case was && !behind:
		s.log.Info("caught up with the other replicas", "index", s.replica.State().Index)
	}
}

// overtaken says whether another replica serves users by a newer state than that of index. If none
// does, this one is as good as any.
func overtaken(index uint64, members []raftnode.Member) bool {
	return slices.ContainsFunc(members, func(m raftnode.Member) bool {
		r := &m.Report
		return !m.Self && m.Reachable && r.Ready && !r.Boot && r.AppliedIndex > index && len(r.Addresses.Traffic) > 0
	})
}
