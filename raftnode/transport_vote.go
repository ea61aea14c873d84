package raftnode

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// votingTransport has this replica vote by the logs alone: for any candidate whose log reaches as far as
// its own, as plain Raft does.
//
// hashicorp/raft also refuses a candidate that the voter's own configuration does not have as a voter. But
// that configuration may be older than the candidate's. Say that the leader makes a replica a voter, and is
// then lost with its disk. Only the new voter has the entry that says so. It needs the votes of the others,
// who cannot lead without that entry: there would be no leader any more, although a majority is there.
//
// So a request from such a candidate gets the id of a voter before Raft sees it. Raft uses the id for this
// check only. It answers, and remembers whom it voted for, by the address.
//
// See docs/decisions/0057-votes.md.
type votingTransport struct {
	*patientTransport
	servers func() []raft.Server   // this replica's configuration
	follows func(term uint64) bool // it is a follower in this term already; see heartbeats.go

	guard followerGuard

	requests chan raft.RPC // for Raft
	open     context.Context
	shut     context.CancelFunc
	passing  sync.WaitGroup
}

func newVotingTransport(t *patientTransport, servers func() []raft.Server, follows func(term uint64) bool, guard followerGuard) *votingTransport {
	v := &votingTransport{patientTransport: t, servers: servers, follows: follows, guard: guard, requests: make(chan raft.RPC)}
	v.open, v.shut = context.WithCancel(context.Background())
	v.passing.Go(v.pass)
	return v
}

// Consumer implements raft.Transport.
func (t *votingTransport) Consumer() <-chan raft.RPC { return t.requests }

// Close implements raft.WithClose. Raft calls it, too.
func (t *votingTransport) Close() error {
	t.shut()
	t.passing.Wait()
	return t.patientTransport.Close()
}

// pass gives Raft what the other replicas send.
func (t *votingTransport) pass() {
	for {
		select {
		case q := <-t.patientTransport.Consumer():
			switch c := q.Command.(type) {
			case *raft.RequestPreVoteRequest:
				c.ID = t.asVoter(c.ID)
			case *raft.RequestVoteRequest:
				c.ID = t.asVoter(c.ID)
			}
			t.guard.deliver(t.open, q, t.requests)
		case <-t.open.Done():
			return
		}
	}
}

// asVoter returns the id of a voter: the candidate's if it is one here.
func (t *votingTransport) asVoter(candidate []byte) []byte {
	voters := slices.DeleteFunc(slices.Clone(t.servers()), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	if len(voters) == 0 || slices.ContainsFunc(voters, func(s raft.Server) bool { return string(s.ID) == string(candidate) }) {
		return candidate
	}
	return []byte(voters[0].ID)
}
