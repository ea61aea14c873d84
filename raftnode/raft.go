package raftnode

import (
	"time"

	"github.com/hashicorp/raft"
)

// timing holds Raft's timeouts, scaled by Config.Multiplier.
type timing struct {
	heartbeat, election, lease time.Duration
}

func timingOf(multiplier int) timing {
	m := time.Duration(multiplier)
	return timing{heartbeat: 500 * time.Millisecond * m, election: 500 * time.Millisecond * m, lease: 250 * time.Millisecond * m}
}

func (r *Replica) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id)
	c.HeartbeatTimeout = r.timing.heartbeat
	c.ElectionTimeout = r.timing.election
	c.LeaderLeaseTimeout = r.timing.lease
	// An idle leader repeats its commit index every CommitTimeout. A new index does not wait for that;
	// see commitTransport.
	c.CommitTimeout = 500 * time.Millisecond
	c.MaxAppendEntries = 256
	c.ShutdownOnRemove = false
	c.SnapshotThreshold = r.cfg.SnapshotThreshold
	// SnapshotInterval is how often Raft checks SnapshotThreshold. At 30 s, a replica in a crash
	// loop never took a snapshot, and each restart had more entries to replay.
	c.SnapshotInterval = 2 * time.Second
	c.TrailingLogs = r.cfg.TrailingLogs
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLogger(r.log)
	return c
}

// peerTransport is a Raft transport with the optional interfaces that Raft detects at run time. A
// wrapper that hides WithPreVote would turn pre-votes off.
type peerTransport interface {
	raft.Transport
	raft.WithClose
	raft.WithPreVote
}

// raftTransport returns the transport that Raft uses to reach the other replicas.
func (r *Replica) raftTransport() peerTransport {
	if r.standalone {
		_, t := raft.NewInmemTransport(raft.ServerAddress(r.id))
		return t
	}
	var t peerTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  r.port.Raft(),
		MaxPool: 5, // for replication, commit announcements, and heartbeats with their repetitions
		// Disable pipelining. If a follower rejects an entry, hashicorp/raft v1.8.0 can block in
		// the pipeline indefinitely (hashicorp/raft#612): the follower then receives only
		// heartbeats, and Shutdown never returns. Commands are batched, so this costs little
		// throughput. See docs/decisions/0027-no-pipeline.md.
		MaxRPCsInFlight:         1,
		Timeout:                 5 * time.Second * time.Duration(r.cfg.Multiplier),
		Logger:                  newTransportLogger(r.log),
		MsgpackUseNewTimeFormat: true,
	})
	t = &hedgingTransport{peerTransport: t, delay: r.timing.lease / 5}
	if r.cfg.RaftRPCs != nil {
		t = interceptedTransport{t, r.cfg.RaftRPCs}
	}
	t = confirmingTransport{t, &r.confirmations}
	t = newCommitTransport(t, func() uint64 { return r.raft.CommitIndex() }, r.replicatesTo)
	patient := &backoffTransport{peerTransport: t, replicatesTo: r.replicatesTo, lastHeartbeat: map[raft.ServerID]time.Time{}}
	return newVotingTransport(patient, r.servers, r.followsIn, followerGuard{r.store})
}
