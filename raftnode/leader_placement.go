package raftnode

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/problem"
)

// betterLeaderDelay is how long a voter must be better connected than the leader before it takes
// over. It also spaces the transfers, because each term and each failed attempt restarts it.
const betterLeaderDelay = 10 * time.Second

// A betterLeader is the voter to which leadership will move if it stays better connected.
type betterLeader struct {
	id    string
	since time.Time
}

// yieldToBetterLeader transfers leadership if broken links separate this replica from members that
// another voter reaches. Those members receive no entries while this replica is the leader.
func (l *leadership) yieldToBetterLeader(now time.Time) {
	r := l.r
	candidates := slices.DeleteFunc(r.picture(now).BetterLeaders(r.id), func(id string) bool { return !r.isFitToLead(id, now) })
	switch {
	case len(candidates) == 0:
		l.better = betterLeader{}
		return
	case !slices.Contains(candidates, l.better.id):
		l.better = betterLeader{id: candidates[0], since: now}
		return
	case now.Sub(l.better.since) < betterLeaderDelay:
		return
	}
	id := l.better.id
	l.better = betterLeader{}
	r.log.Info("transferring leadership to a better-connected voter", "name", r.peers.nameOf(id), "id", id)
	ctx, cancel := context.WithTimeout(l.ctx, 2*r.raftTimeout())
	defer cancel()
	err := l.transferTo(ctx, id)
	if err != nil && l.ctx.Err() == nil {
		r.log.Warn("failed to transfer leadership", "name", r.peers.nameOf(id), "error", err)
	}
}

// isFitToLead reports whether a peer is up to date, has a working disk and accepts leadership.
func (r *Replica) isFitToLead(id string, now time.Time) bool {
	peer, _ := r.peers.snapshotOf(id)
	return isUpToDate(peer, r.fsm.Committed(), now) && !peer.report.Resigned && !peer.report.hasDiskTrouble()
}

func (r *Report) hasDiskTrouble() bool {
	return slices.ContainsFunc(r.Trouble, func(p Problem) bool { return problem.Of(p.Code).Degrades })
}
