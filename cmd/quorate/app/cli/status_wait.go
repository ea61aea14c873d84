package cli

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
)

// pendingCondition returns what `status --wait` is waiting for, or "" if a rolling upgrade can
// continue.
//
// The absence of problems is not sufficient. A replica that is catching up after a restart, or that
// has not been contacted yet, is not reported as a problem, yet it is unsafe to stop another
// replica. Once this function returns "", printReplicaStopAdvice advises against stopping a replica
// only if the cluster is configured without redundancy, which waiting cannot change.
func pendingCondition(s *api.Status) string {
	if s.Cluster.ID == "" || s.Cluster.Leader == "" || statusline.HasClusterProblem(s) {
		return "the cluster to be sound"
	}
	if name := firstUnready(s); name != "" {
		return name + " to be ready"
	}
	if s.Cluster.Voters >= 3 && s.Cluster.FailureTolerance == 0 {
		return "all voters to be reachable"
	}
	// Until then, it is not known whether the quorum survives without a zone.
	hasZone := func(r api.Replica) bool { return r.Zone != "" }
	if s.Cluster.Voters > s.Cluster.WantedVoters && slices.ContainsFunc(s.Replicas, hasZone) {
		return "the surplus voters to be demoted"
	}
	return ""
}

// firstUnready returns the name of a replica that is not ready for traffic, or "" if all are ready.
func firstUnready(s *api.Status) string {
	for _, r := range s.Replicas {
		if !r.Ready {
			return r.Name
		}
	}
	return ""
}
