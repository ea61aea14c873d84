package raftnode

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/rafttransport"
)

// raftTimeout returns Raft's heartbeat timeout, election timeout and leader lease. It must cover a round
// trip, the pause between two heartbeats, and TCP's retransmission of lost packets. A follower notices
// the loss of its leader after one to three timeouts. See docs/decisions/0067-raft-timing.md.
func (r *Replica) raftTimeout() time.Duration {
	return time.Duration(r.cfg.Multiplier) * time.Second
}

// skipElectionWait makes a follower that has never heard from a leader start an election now. Raft has
// no call for that, but checks for a leader whenever its heartbeat timeout is lowered.
func (r *Replica) skipElectionWait() error {
	normal := r.raft.ReloadableConfig()
	raised := normal
	raised.HeartbeatTimeout++
	raised.ElectionTimeout++
	return errors.Join(r.raft.ReloadConfig(raised), r.raft.ReloadConfig(normal))
}

func (r *Replica) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.id)
	c.HeartbeatTimeout = r.raftTimeout()
	c.ElectionTimeout = r.raftTimeout()
	c.LeaderLeaseTimeout = r.raftTimeout()
	// An idle leader repeats its commit index after one to two CommitTimeouts, which also renews its lease
	// while TCP retransmits a heartbeat. A new index does not wait for that; see rafttransport.
	c.CommitTimeout = 250 * time.Millisecond
	c.MaxAppendEntries = 256
	c.ShutdownOnRemove = false
	c.SnapshotThreshold = r.cfg.SnapshotThreshold
	c.SnapshotInterval = snapshotInterval
	c.TrailingLogs = r.cfg.TrailingLogs
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLogger(r.log)
	return c
}

// raftTransport returns the transport that Raft uses to reach the other replicas.
func (r *Replica) raftTransport() rafttransport.Transport {
	if r.standalone {
		_, t := raft.NewInmemTransport(raft.ServerAddress(r.id))
		return t
	}
	t := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  r.port.Raft(),
		MaxPool: rafttransport.PooledConns,
		// Disable pipelining. If a follower rejects an entry, hashicorp/raft v1.8.0 can block in
		// the pipeline indefinitely (hashicorp/raft#612): the follower then receives only
		// heartbeats, and Shutdown never returns. Commands are batched, so this costs little
		// throughput. See docs/decisions/0027-no-pipeline.md.
		MaxRPCsInFlight:         1,
		Timeout:                 5 * r.raftTimeout(),
		Logger:                  newTransportLogger(r.log),
		MsgpackUseNewTimeFormat: true,
	})
	return rafttransport.Wrap(t, rafttransport.Config{
		ElectionTimeout: r.raftTimeout(),
		Store:           r.store,
		Confirmations:   &r.confirmations,
		CommitIndex:     func() uint64 { return r.raft.CommitIndex() },
		Servers:         r.servers,
		ReplicatesTo:    r.replicatesTo,
		Follows:         r.followsIn,
		Intercept:       r.interceptRPCs,
	})
}

// replicatesTo reports whether this replica is the leader in the given term and the given server is
// a member.
func (r *Replica) replicatesTo(to raft.ServerID, term uint64) bool {
	isMember := slices.ContainsFunc(r.servers(), func(s raft.Server) bool { return s.ID == to })
	return isMember && r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term
}

// followsIn reports whether a heartbeat of this term can bypass Raft's main loop.
func (r *Replica) followsIn(term uint64) bool {
	select {
	case <-r.ready:
		return isSettledFollower(r.raft, term, r.raftTimeout())
	default:
		return false // Raft is still starting
	}
}

// isSettledFollower reports whether node is a follower in term and is not about to start an election.
//
// The main loop keeps running between this check and the handling of the heartbeat, so the state must
// also hold for a while afterwards. A follower becomes a candidate on its own only after a full timeout
// without contact. Requiring contact within half of the timeout leaves the other half for the handler.
func isSettledFollower(node *raft.Raft, term uint64, timeout time.Duration) bool {
	return node.State() == raft.Follower && node.CurrentTerm() == term && time.Since(node.LastContact()) < timeout/2
}
