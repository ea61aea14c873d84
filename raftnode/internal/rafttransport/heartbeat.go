package rafttransport

import "github.com/hashicorp/raft"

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

// IsHeartbeat reports whether q carries no log position. Raft's transport uses the same test.
func IsHeartbeat(q *raft.AppendEntriesRequest) bool {
	return len(q.Entries) == 0 && q.PrevLogEntry == 0 && q.LeaderCommitIndex == 0
}
