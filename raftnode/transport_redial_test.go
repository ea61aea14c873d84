package raftnode

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
)

// A stalePool is a transport whose first vote requests fail.
type stalePool struct {
	peerTransport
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
			"all are closed":     {stalePool{failures: pooledConns}, pooledConns + 1, nil},
			"the peer is down":   {stalePool{failures: 100}, pooledConns + 1, io.EOF},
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

// A former leader's connections were reset while they were idle. None of its vote requests is lost to them.
func TestFormerLeaderCampaignsOverResetConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSiteCluster(t, nil)
		former, others := c.awaitLeader(c.startTrio())
		if _, err := former.Transfer(t.Context(), others[0].name); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, other := range others {
			c.net.Reset(memnet.Between(hostOfReplica(former.name), hostOfReplica(other.name), 0)...)
		}
		time.Sleep(5 * time.Second)

		began := time.Now()
		if _, err := others[0].Transfer(t.Context(), former.name); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took >= former.raftTimeout() {
			t.Errorf("the election took %s, want less than one timeout", took)
		}
	})
}
