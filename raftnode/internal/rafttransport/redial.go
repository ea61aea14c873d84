package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// PooledConns is the number of idle connections to each peer: for replication, commit announcements and heartbeats.
const PooledConns = 3

// redialTransport repeats a vote request that fails quickly, until it has used a new connection.
//
// A former leader's pooled connections stay idle until the next election, and may have been closed by then.
// Raft sends only one request for each election timeout, so each of them would delay the election by that much.
// A voter responds to a repeated request as it did to the first.
type redialTransport struct {
	Transport
	electionTimeout time.Duration // after it, Raft repeats the request itself
}

// RequestPreVote implements raft.WithPreVote.
func (t redialTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	return t.repeat(func() error { return t.Transport.RequestPreVote(id, to, q, a) })
}

// RequestVote implements raft.Transport.
func (t redialTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return t.repeat(func() error { return t.Transport.RequestVote(id, to, q, a) })
}

func (t redialTransport) repeat(send func() error) error {
	began := time.Now()
	for retries := 0; ; retries++ {
		err := send()
		if err == nil || retries == PooledConns || time.Since(began) >= t.electionTimeout {
			return err
		}
	}
}
