package raftnode

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode/internal/rafttransport"
)

// betterLeaderDelay is how long a voter must be the better leader before it takes
// over. It also spaces the transfers, because each term and each failed attempt restarts it.
const betterLeaderDelay = 10 * time.Second

// A betterLeader is the voter to which leadership will move if it stays the better leader.
type betterLeader struct {
	id    string
	since time.Time
}

// yieldToBetterLeader transfers leadership to a voter that has been among the betterLeaders for
// betterLeaderDelay.
func (l *leadership) yieldToBetterLeader(now time.Time) {
	r := l.r
	candidates, why := r.betterLeaders(now)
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
	r.log.Info("transferring leadership to a better voter", "name", r.peers.nameOf(id), "id", id, "why", why)
	ctx, cancel := context.WithTimeout(l.ctx, diskIsolateAfter+2*r.raftTimeout()) // Raft first completes its current write
	defer cancel()
	err := l.transferTo(ctx, id)
	if err != nil && l.ctx.Err() == nil {
		r.log.Warn("failed to transfer leadership", "name", r.peers.nameOf(id), "error", err)
	}
}

// betterLeaders returns the IDs of the voters that should replace this replica as the leader, and why.
func (r *Replica) betterLeaders(now time.Time) (ids []string, why string) {
	picture := r.picture(now)
	// A member that a broken link separates from the leader receives no entries.
	ids = slices.DeleteFunc(picture.BetterLeaders(r.id), func(id string) bool { return !r.isFitToLead(id, now) })
	if len(ids) > 0 {
		return ids, "it reaches more members"
	}
	return slices.DeleteFunc(r.fasterVoters(now), picture.HasBrokenLink), "its disk is faster"
}

// fasterVoters returns the voters that are fit to lead and have fast disks, if this replica's disk is
// slow and they are a quorum. Otherwise the election and every commit would still wait for a slow disk.
func (r *Replica) fasterVoters(now time.Time) (ids []string) {
	if r.recentWrites.median(now) < slowWriteTime {
		return nil
	}
	servers := r.servers()
	for _, s := range servers {
		peer, _ := r.peers.snapshotOf(string(s.ID))
		if s.Suffrage == raft.Voter && peer.report.hasFastDisk() && r.isFitToLead(peer.id, now) {
			ids = append(ids, peer.id)
		}
	}
	if !rafttransport.IsQuorum(servers, func(id raft.ServerID) bool { return slices.Contains(ids, string(id)) }) {
		return nil
	}
	return ids
}

// hasFastDisk reports whether the disk is known to be far from slow. The margin keeps leadership from
// moving between similar disks, and lets the three writes of a vote fit into an election timeout.
func (r *Report) hasFastDisk() bool {
	return r.WriteTime > 0 && r.WriteTime <= slowWriteTime.Milliseconds()/4
}

// isFitToLead reports whether a peer is up to date, has a working disk and accepts leadership.
func (r *Replica) isFitToLead(id string, now time.Time) bool {
	peer, _ := r.peers.snapshotOf(id)
	return isUpToDate(peer, r.fsm.Committed(), now) && !peer.report.Resigned && !peer.report.hasDiskTrouble()
}

func (r *Report) hasDiskTrouble() bool {
	return slices.ContainsFunc(r.Trouble, func(p Problem) bool { return problem.Hinders(p.Code) })
}
