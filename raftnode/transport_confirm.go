package raftnode

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// confirmingTransport records which followers have accepted this replica as their leader.
//
// Invariant: leadership is confirmed only by responses to requests that were sent after the
// verification began (section 6.4 of Ongaro's dissertation).
//
// VerifyLeader in hashicorp/raft also counts responses to earlier requests. If the network or a process
// pause has delayed them, they can confirm a leader that has been replaced in the meantime.
type confirmingTransport struct {
	peerTransport
	confirmations *confirmations
}

func (t confirmingTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	sent := verification{term: q.Term, round: t.confirmations.round.Load()}
	err := t.peerTransport.AppendEntries(id, to, q, a)
	if err == nil && a.Success {
		t.confirmations.record(id, sent)
	}
	return err
}

// A verification identifies one check that this replica is the leader of a term.
type verification struct{ term, round uint64 }

// confirmations holds the latest verification that each follower has confirmed.
type confirmations struct {
	round atomic.Uint64 // the number of verifications that have begun

	mu     sync.Mutex
	latest map[raft.ServerID]verification
}

// begin starts a verification, which replaces the previous one.
func (c *confirmations) begin(term uint64) verification {
	return verification{term: term, round: c.round.Add(1)}
}

func (c *confirmations) record(id raft.ServerID, v verification) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = make(map[raft.ServerID]verification)
	}
	if v.round >= c.latest[id].round { // responses on different connections can overtake each other
		c.latest[id] = v
	}
}

// hasQuorum reports whether the leader and the followers that have confirmed v are a quorum.
func (c *confirmations) hasQuorum(v verification, leader raft.ServerID, servers []raft.Server) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return isQuorum(servers, func(id raft.ServerID) bool { return id == leader || c.latest[id] == v })
}
