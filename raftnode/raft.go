package raftnode

import (
	"time"

	"github.com/hashicorp/raft"
)

// timing is Raft's, after the multiplier.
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
	// Followers learn of a commit with the leader's next message. With raft's default of 50 ms a
	// command that was sent to a follower took 76 ms.
	c.CommitTimeout = 10 * time.Millisecond
	c.MaxAppendEntries = 256
	c.ShutdownOnRemove = false
	c.SnapshotThreshold = r.c.SnapshotThreshold
	// How often raft looks whether there are enough entries for a snapshot. At 30 s a replica
	// that was killed again and again never took one, and each start had more to read.
	c.SnapshotInterval = 2 * time.Second
	c.TrailingLogs = r.c.TrailingLogs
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
	if r.alone {
		_, t := raft.NewInmemTransport(raft.ServerAddress(r.id))
		return t
	}
	var t peerTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  r.port.Raft(),
		MaxPool: 3,
		// No pipeline: when a follower refuses an entry, raft v1.8.0 may wait in the pipeline
		// for ever (hashicorp/raft#612). The follower then gets heartbeats and nothing else, and
		// Shutdown does not return. Entries hold up to 256 commands, so nothing is lost by it.
		MaxRPCsInFlight:         1,
		Timeout:                 5 * time.Second * time.Duration(r.c.Multiplier),
		Logger:                  newTransportLogger(r.log),
		MsgpackUseNewTimeFormat: true,
	})
	if r.c.RaftRPCs != nil {
		t = interceptedTransport{t, r.c.RaftRPCs}
	}
	patient := &patientTransport{peerTransport: t, sends: r.sendsEntries, heard: map[raft.ServerID]time.Time{}}
	return newVotingTransport(patient, r.servers, r.followsIn, followerGuard{r.store})
}
