package server

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// maxRestartSilence is how long a peer that restarts in place keeps its slots without responding.
const maxRestartSilence = 30 * time.Second

// claims is the response to topicClaims.
type claims struct {
	overload.Report
	IsRestarting bool `json:"restarting,omitempty"` // it will go on serving clients while it cannot respond

	received time.Time
}

func (s *Server) ownClaims() claims {
	return claims{Report: s.concurrency.Report(), IsRestarting: s.restarts.Last().State == api.RestartRunning}
}

// announceRestartToPeers waits until the peers have queried the claims, and so know of the restart.
func (s *Server) announceRestartToPeers(ctx context.Context) {
	if !s.concurrency.IsEmpty() && len(s.replica.Peers()) > 0 {
		_ = syncutil.Sleep(ctx, 2*overload.Round) // the caller notices a cancellation
	}
}

// shareLimits divides the applications' concurrency limits with the other replicas until ctx is done.
func (s *Server) shareLimits(ctx context.Context) error {
	var reports map[string]claims
	for {
		began, interval := time.Now(), time.Second
		var responses map[string]json.RawMessage
		if !s.concurrency.IsEmpty() && len(s.addresses.Traffic) > 0 {
			responses = s.replica.QueryPeers(ctx, topicClaims)
			interval = overload.Round
		}
		reports = s.endRound(responses, reports)
		if syncutil.Sleep(ctx, interval-time.Since(began)) != nil {
			return nil
		}
	}
}

// endRound passes the peers' responses to s.concurrency. It takes and returns each peer's latest report.
func (s *Server) endRound(responses map[string]json.RawMessage, earlier map[string]claims) map[string]claims {
	peers, latest := sharingPeers(s.replica.Peers(), s.replica.HasLeader(), responses, earlier)
	s.concurrency.Share(s.replica.ID(), 1+len(latest), peers)
	return latest
}

// sharingPeers returns the peers that keep their slots, and the latest report of each that may be serving traffic.
func sharingPeers(members []raftnode.Member, hasLeader bool, responses map[string]json.RawMessage, earlier map[string]claims) (
	peers []overload.Peer, latest map[string]claims) {
	latest = map[string]claims{}
	for _, m := range members {
		c := claims{received: time.Now()}
		isSilent := json.Unmarshal(responses[m.ID], &c) != nil
		if isSilent {
			c = earlier[m.ID]
		}
		isRestarting := c.IsRestarting && time.Since(c.received) < maxRestartSilence
		if m.IsWitness() || (m.Stopped && !isRestarting) {
			continue
		}
		latest[m.ID] = c
		// Only the side of a partition that has the leader redistributes the slots of the other side.
		if !isSilent || isRestarting || m.Reachable || !hasLeader {
			peers = append(peers, overload.Peer{ID: m.ID, Report: c.Report, Silent: isSilent && !isRestarting})
		}
	}
	return peers, latest
}

// activeQueues lists this replica's applications with limits that are in use.
func (s *Server) activeQueues() []overload.Usage {
	return slices.DeleteFunc(s.concurrency.Usage(), func(u overload.Usage) bool {
		return u.InFlight+u.Queued == 0 && u.LongestWait == 0 && !u.IsOverloaded()
	})
}
