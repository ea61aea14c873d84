package clusterstatus

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/proxy/route"
)

// Stopping is the impact of stopping a replica. Lower values are more severe.
type Stopping int

const (
	Unforeseen   Stopping = iota // there is no leader, so the impact is unknown
	NoReplica                    // there is no other replica
	NoOtherReady                 // no other replica is ready to serve traffic
	NoQuorum                     // the remaining replicas would not form a quorum
	FewerWorkers                 // some remaining replicas cannot reach every worker
	Harmless
)

// StoppingOf returns the impact of stopping the running replica r now.
func StoppingOf(s *api.Status, r *api.Replica) Stopping {
	othersReady := slices.ContainsFunc(s.Replicas, func(o api.Replica) bool {
		return o.ID != r.ID && o.Ready && len(o.Addresses.Traffic) > 0
	})
	switch {
	case s.Cluster.Leader == "":
		return Unforeseen
	case len(s.Replicas) == 1:
		return NoReplica
	case !othersReady && len(r.Addresses.Traffic) > 0:
		return NoOtherReady
	case r.Voter && s.Cluster.FailureTolerance == 0:
		return NoQuorum
	case slices.ContainsFunc(s.Workers.Trouble, func(w api.WorkerTrouble) bool { return w.Status == route.StatusSuspect }):
		return FewerWorkers
	}
	return Harmless
}

// Harmful reports whether clients or workers would be affected.
func (x Stopping) Harmful() bool { return x < FewerWorkers }

// String describes the impact, or returns "" if it is unknown.
func (x Stopping) String() string {
	return [...]string{
		NoReplica:    "there is no other replica, so all traffic would fail",
		NoOtherReady: "no other replica is ready to serve traffic",
		NoQuorum:     "the cluster would lose quorum; traffic would continue, but registrations and changes would fail",
		FewerWorkers: "the other replicas keep quorum, but some of them cannot reach every worker",
		Harmless:     "the other replicas keep quorum, and no worker would become unreachable",
	}[x]
}
