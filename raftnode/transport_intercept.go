package raftnode

import (
	"io"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/rafttransport"
)

// RPCKind identifies a Raft RPC for Config.RaftRPCs.
type RPCKind string

// The kinds of RPC that can be intercepted.
const (
	RPCHeartbeat RPCKind = "heartbeat"
	RPCAppend    RPCKind = "append" // AppendEntries with entries, or with only a commit index
	RPCSnapshot  RPCKind = "snapshot"
	RPCVote      RPCKind = "vote" // vote and pre-vote requests
)

// interceptRPCs returns t, with Config.RaftRPCs in front of it if that is set.
func (r *Replica) interceptRPCs(t rafttransport.Transport) rafttransport.Transport {
	if r.cfg.RaftRPCs == nil {
		return t
	}
	return interceptedTransport{t, r.cfg.RaftRPCs}
}

// interceptedTransport passes outgoing RPCs to Config.RaftRPCs, so that simulations can drop
// individual messages. A simulated network cannot do that, because the connections are encrypted.
type interceptedTransport struct {
	rafttransport.Transport
	intercept func(kind RPCKind, to string, send func() error) error
}

func (t interceptedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	kind := RPCAppend
	if rafttransport.IsHeartbeat(q) {
		kind = RPCHeartbeat
	}
	return t.intercept(kind, string(id), func() error { return t.Transport.AppendEntries(id, to, q, a) })
}

func (t interceptedTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.intercept(RPCSnapshot, string(id), func() error { return t.Transport.InstallSnapshot(id, to, q, a, data) })
}

func (t interceptedTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return t.intercept(RPCVote, string(id), func() error { return t.Transport.RequestVote(id, to, q, a) })
}

func (t interceptedTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	return t.intercept(RPCVote, string(id), func() error { return t.Transport.RequestPreVote(id, to, q, a) })
}
