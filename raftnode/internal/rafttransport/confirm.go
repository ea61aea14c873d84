package rafttransport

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
	Transport
	confirmations *Confirmations
}

func (t confirmingTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	sent := Verification{term: q.Term, round: t.confirmations.round.Load()}
	err := t.Transport.AppendEntries(id, to, q, a)
	if err == nil && a.Success {
		t.confirmations.record(id, sent)
	}
	return err
}

// A Verification identifies one check that this replica is the leader of a term.
type Verification struct{ term, round uint64 }

// Confirmations holds the latest verification that each follower has confirmed.
type Confirmations struct {
	round atomic.Uint64 // the number of verifications that have begun

	mu     sync.Mutex
	latest map[raft.ServerID]Verification
}

// Begin starts a verification, which replaces the previous one.
func (c *Confirmations) Begin(term uint64) Verification {
	return Verification{term: term, round: c.round.Add(1)}
}

func (c *Confirmations) record(id raft.ServerID, v Verification) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = make(map[raft.ServerID]Verification)
	}
	if v.round >= c.latest[id].round { // responses on different connections can overtake each other
		c.latest[id] = v
	}
}

// HasQuorum reports whether the leader and the followers that have confirmed v are a quorum.
func (c *Confirmations) HasQuorum(v Verification, leader raft.ServerID, servers []raft.Server) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return IsQuorum(servers, func(id raft.ServerID) bool { return id == leader || c.latest[id] == v })
}

// IsQuorum reports whether the predicate holds for a majority of the voters.
func IsQuorum(servers []raft.Server, counts func(raft.ServerID) bool) bool {
	voters, counted := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if counts(s.ID) {
			counted++
		}
	}
	return counted > voters/2
}
