package server

import (
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/proxy/route"
)

// Stopping is what follows if one more replica is stopped. The worst comes first.
type Stopping int

const (
	Unforeseen   Stopping = iota // no replica leads
	NoReplica                    // there is no other one
	NoOtherReady                 // no other one is ready for users
	NoQuorum                     // the others are no majority
	FewerWorkers                 // some of the others do not reach all workers
	Harmless
)

// StoppingOf says what follows if a replica that runs is stopped now.
func StoppingOf(s *admin.Status, r *admin.Replica) Stopping {
	othersReady := slices.ContainsFunc(s.Replicas, func(o admin.Replica) bool {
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
	case slices.ContainsFunc(s.Workers.Trouble, func(w admin.WorkerTrouble) bool { return w.Status == route.StatusSuspect }):
		return FewerWorkers
	}
	return Harmless
}

// Harmful says that users or workers would notice.
func (x Stopping) Harmful() bool { return x < FewerWorkers }

// String is what users and workers would notice; "" if nobody knows.
func (x Stopping) String() string {
	return [...]string{
		NoReplica:    "there is no other replica, so all traffic would fail",
		NoOtherReady: "no other replica is ready to serve traffic",
		NoQuorum:     "the cluster would lose quorum; traffic would continue, but registrations and changes would fail",
		FewerWorkers: "the other replicas keep quorum, but some of them cannot reach every worker",
		Harmless:     "the other replicas keep quorum, and no worker would become unreachable",
	}[x]
}
