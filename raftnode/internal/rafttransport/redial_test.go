package rafttransport

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A stalePool is a transport whose first vote requests fail.
type stalePool struct {
	Transport
	failures, sent int
	delay          time.Duration
}

func (p *stalePool) RequestPreVote(raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error {
	return p.send()
}

func (p *stalePool) RequestVote(raft.ServerID, raft.ServerAddress, *raft.RequestVoteRequest, *raft.RequestVoteResponse) error {
	return p.send()
}

func (p *stalePool) send() error {
	time.Sleep(p.delay)
	p.sent++
	if p.sent <= p.failures {
		return io.EOF
	}
	return nil
}

func TestVoteRequestsGetPastClosedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			pool stalePool
			sent int
			err  error
		}{
			"open connection":    {stalePool{}, 1, nil},
			"all are closed":     {stalePool{failures: PooledConns}, PooledConns + 1, nil},
			"the peer is down":   {stalePool{failures: 100}, PooledConns + 1, io.EOF},
			"the peer is silent": {stalePool{failures: 100, delay: time.Second}, 1, io.EOF},
		} {
			preVotes, votes := c.pool, c.pool
			err := redialTransport{&preVotes, time.Second}.RequestPreVote("", "", nil, nil)
			if err != c.err || preVotes.sent != c.sent {
				t.Errorf("%s: error %v after %d pre-vote requests", name, err, preVotes.sent)
			}
			err = redialTransport{&votes, time.Second}.RequestVote("", "", nil, nil)
			if err != c.err || votes.sent != c.sent {
				t.Errorf("%s: error %v after %d vote requests", name, err, votes.sent)
			}
		}
	})
}
