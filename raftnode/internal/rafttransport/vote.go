package rafttransport

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// votingTransport passes incoming RPCs to Raft and corrects vote requests on the way.
//
// Invariant: a vote depends only on the terms and logs, not on the voter's view of the membership
// (section 4.1 of Ongaro's dissertation).
//
// hashicorp/raft also rejects a candidate that is not a voter in the recipient's configuration,
// although that configuration may be older than the candidate's. Suppose that leader A promotes C
// and fails permanently before B receives the entry. B cannot win an election, because C's log is
// longer. C cannot win, because B considers it a non-voter. The cluster has a quorum but never
// elects a leader.
//
// votingTransport therefore replaces the ID of such a candidate with that of a known voter. This is
// safe because Raft uses the ID only for the membership check; it records the vote by the
// candidate's address, which is unchanged.
//
// See docs/decisions/0057-votes.md.
type votingTransport struct {
	*backoffTransport
	servers func() []raft.Server   // returns the local Raft configuration
	follows func(term uint64) bool // whether a heartbeat can take the fast path; see SetHeartbeatHandler

	guard FollowerGuard

	requests chan raft.RPC // consumed by Raft's main loop
	open     context.Context
	cancel   context.CancelFunc
	relaying sync.WaitGroup
}

func newVotingTransport(t *backoffTransport, servers func() []raft.Server, follows func(term uint64) bool, guard FollowerGuard) *votingTransport {
	v := &votingTransport{backoffTransport: t, servers: servers, follows: follows, guard: guard, requests: make(chan raft.RPC)}
	v.open, v.cancel = context.WithCancel(context.Background())
	v.relaying.Go(v.relayRPCs)
	return v
}

// Consumer implements raft.Transport.
func (t *votingTransport) Consumer() <-chan raft.RPC { return t.requests }

// Close implements raft.WithClose. It is idempotent, because both Raft and the Replica call it.
func (t *votingTransport) Close() error {
	t.cancel()
	t.relaying.Wait()
	return t.backoffTransport.Close()
}

// relayRPCs corrects incoming RPCs and passes them to Raft until the transport is closed.
func (t *votingTransport) relayRPCs() {
	for {
		select {
		case q := <-t.backoffTransport.Consumer():
			switch c := q.Command.(type) {
			case *raft.RequestPreVoteRequest:
				c.ID = t.asVoter(c.ID)
			case *raft.RequestVoteRequest:
				c.ID = t.asVoter(c.ID)
			}
			t.guard.DeliverRPC(t.open, q, t.requests)
		case <-t.open.Done():
			return
		}
	}
}

// asVoter returns the candidate's ID if the candidate is a voter in the local configuration, and
// otherwise the ID of any voter.
func (t *votingTransport) asVoter(candidate []byte) []byte {
	voters := slices.DeleteFunc(slices.Clone(t.servers()), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if len(voters) == 0 || slices.ContainsFunc(voters, func(s raft.Server) bool { return string(s.ID) == string(candidate) }) {
		return candidate
	}
	return []byte(voters[0].ID)
}
