package raftnode

import (
	"time"

	"github.com/hashicorp/raft"
)

// SetHeartbeatHandler implements raft.Transport.
//
// Invariant: only Raft's main loop changes the term and the role.
//
// hashicorp/raft v1.8.0 handles heartbeats on the transport's goroutine, so that a slow disk does
// not delay them. That fast path can also update the term and the role. If the main loop starts an
// election concurrently, the older term can be stored last. The replica is then the leader of one
// term while it believes itself to be in another: it accepts no commands, and its heartbeats
// prevent a new election.
//
// A heartbeat therefore takes the fast path only if it changes neither the term nor the role. All
// others are queued for the main loop.
func (t *votingTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	if handle == nil {
		t.backoffTransport.SetHeartbeatHandler(nil)
		return
	}
	t.backoffTransport.SetHeartbeatHandler(func(q raft.RPC) {
		if beat, ok := q.Command.(*raft.AppendEntriesRequest); ok && t.follows(beat.Term) {
			handle(q)
			return
		}
		select {
		case t.requests <- q:
		case <-t.open.Done():
			q.Respond(nil, raft.ErrTransportShutdown)
		}
	})
}

// isHeartbeat reports whether q carries no log position. Raft's transport uses the same test.
func isHeartbeat(q *raft.AppendEntriesRequest) bool {
	return len(q.Entries) == 0 && q.PrevLogEntry == 0 && q.LeaderCommitIndex == 0
}

// followsIn reports whether a heartbeat of this term can bypass Raft's main loop.
func (r *Replica) followsIn(term uint64) bool {
	select {
	case <-r.ready:
		return isSettledFollower(r.raft, term, r.raftTimeout())
	default:
		return false // Raft is still starting
	}
}

// isSettledFollower reports whether node is a follower in term and is not about to start an election.
//
// The main loop keeps running between this check and the handling of the heartbeat, so the state must
// also hold for a while afterwards. A follower becomes a candidate on its own only after a full timeout
// without contact. Requiring contact within half of the timeout leaves the other half for the handler.
func isSettledFollower(node *raft.Raft, term uint64, timeout time.Duration) bool {
	return node.State() == raft.Follower && node.CurrentTerm() == term && time.Since(node.LastContact()) < timeout/2
}
