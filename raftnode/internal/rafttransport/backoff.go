package rafttransport

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// backoffTransport works around two flaws in how hashicorp/raft retries replication.
//
// First, Raft doubles its backoff after each failed AppendEntries request, up to 10 s, and a
// successful heartbeat does not reset it. A follower that comes back could therefore wait 10 s for
// its next entry. Meanwhile it would route requests to stopped workers and be unable to acknowledge
// any MCMP message. backoffTransport withholds the error until a heartbeat to that follower
// succeeds, and then sends the request once more, because Raft would wait for up to twice its
// CommitTimeout. However long the outage, Raft sees at most a single failure.
//
// Second, Raft treats every rejection as a log mismatch and decrements nextIndex, even if the
// follower merely failed to write, as on a full disk. Once nextIndex reached the start of the
// follower's log, Raft would repeatedly send a snapshot that is older than the follower's state. A
// follower sets NoRetryBackoff only for a real mismatch, so after any other rejection
// backoffTransport resends the same request every rejectionRetryDelay.
type backoffTransport struct {
	Transport
	replicatesTo func(to raft.ServerID, term uint64) bool // see Config

	mu            sync.Mutex
	lastHeartbeat map[raft.ServerID]time.Time // time of each follower's last heartbeat response
}

const (
	rejectionRetryDelay  = 250 * time.Millisecond
	maxRejectionAttempts = 40 // after this many attempts, the rejection is returned to Raft
)

// heartbeatPollInterval is how often awaitHeartbeat polls.
const heartbeatPollInterval = 50 * time.Millisecond

// AppendEntries sends a large request in parts, each with its own timeout and retries. Raft sees
// success only if the follower has accepted all of them.
func (t *backoffTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	for _, part := range splitAppend(q) {
		*a = raft.AppendEntriesResponse{}
		err := t.appendWithRetries(id, to, part, a)
		if err != nil || !a.Success {
			return err
		}
	}
	return nil
}

func (t *backoffTransport) appendWithRetries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	heartbeat := IsHeartbeat(q)
	q, err := guardOutgoing(q)
	if err != nil {
		return err
	}
	for tries := 1; ; tries++ {
		err := t.Transport.AppendEntries(id, to, q, a)
		switch {
		case heartbeat && err == nil:
			t.mu.Lock()
			t.lastHeartbeat[id] = time.Now()
			t.mu.Unlock()
		case heartbeat:
		case err != nil:
			t.awaitHeartbeat(id, q.Term)
			if tries == 1 && t.replicatesTo(id, q.Term) {
				*a = raft.AppendEntriesResponse{}
				continue
			}
		case !a.Success && !a.NoRetryBackoff && a.Term <= q.Term:
			time.Sleep(rejectionRetryDelay)
			if tries < maxRejectionAttempts && t.replicatesTo(id, q.Term) {
				*a = raft.AppendEntriesResponse{}
				continue
			}
			a.NoRetryBackoff = true
		}
		return err
	}
}

func (t *backoffTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.Transport.InstallSnapshot(id, to, q, a, data)
	if err != nil {
		t.awaitHeartbeat(id, q.Term)
	}
	return err
}

// awaitHeartbeat blocks until the follower responds to a heartbeat, or until this replica no longer
// replicates to it in the given term.
func (t *backoffTransport) awaitHeartbeat(id raft.ServerID, term uint64) {
	for failed := time.Now(); t.replicatesTo(id, term); time.Sleep(heartbeatPollInterval) {
		t.mu.Lock()
		back := t.lastHeartbeat[id].After(failed)
		t.mu.Unlock()
		if back {
			return
		}
	}
}
