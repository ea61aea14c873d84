package rafttransport

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/quorate/quorate/internal/syncutil"
)

// commitTransport tells a follower promptly that its last entries are committed.
//
// hashicorp/raft passes the commit index only with the next AppendEntries request, which an idle leader
// sends every CommitTimeout, whether or not the index has changed. A short timeout keeps an idle cluster
// busy, and a long one delays every command on the followers. With this transport, the timeout can be long.
//
// The announcement is an ordinary AppendEntries request without entries, at the position that the follower
// has acknowledged in this term. Raft never sees the response.
type commitTransport struct {
	Transport
	commitIndex  func() uint64
	replicatesTo func(to raft.ServerID, term uint64) bool // see Config

	open       context.Context
	cancel     context.CancelFunc
	announcers sync.WaitGroup

	mu sync.Mutex
	// behind has an announcement for each follower with a running announcer. Its commit index is the one
	// that the follower already has.
	behind map[raft.ServerID]*raft.AppendEntriesRequest
}

// An announcer looks for a new commit index at an interval that doubles between these limits.
const minAnnounceDelay, maxAnnounceDelay = time.Millisecond, 10 * time.Millisecond

func newCommitTransport(t Transport, commitIndex func() uint64, replicatesTo func(raft.ServerID, uint64) bool) *commitTransport {
	c := &commitTransport{Transport: t, commitIndex: commitIndex, replicatesTo: replicatesTo, behind: map[raft.ServerID]*raft.AppendEntriesRequest{}}
	c.open, c.cancel = context.WithCancel(context.Background())
	return c
}

// Close implements raft.WithClose.
func (t *commitTransport) Close() error {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	defer t.announcers.Wait()
	return t.Transport.Close()
}

func (t *commitTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	err := t.Transport.AppendEntries(id, to, q, a)
	if err != nil || !a.Success || IsHeartbeat(q) {
		return err
	}
	next := *q
	if n := len(q.Entries); n > 0 {
		last := q.Entries[n-1]
		next.Entries = nil
		next.PrevLogEntry = last.Index
		next.PrevLogTerm = last.Term
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	_, isRunning := t.behind[id]
	if isRunning {
		t.behind[id] = &next
	} else if next.LeaderCommitIndex < next.PrevLogEntry && t.open.Err() == nil {
		t.behind[id] = &next
		t.announcers.Go(func() { t.announce(id, to, &next) })
	}
	return nil
}

// announce sends new commit indexes to a follower until it knows that all its entries are committed. It gives
// up after a failure, because Raft's own next request carries the index too.
func (t *commitTransport) announce(id raft.ServerID, to raft.ServerAddress, seen *raft.AppendEntriesRequest) {
	q, delay := *seen, minAnnounceDelay
	for isDone := false; ; {
		isDone = isDone || syncutil.Sleep(t.open, delay) != nil
		latest := t.latestOrLeave(id, seen, isDone)
		switch {
		case latest == nil:
			return
		case latest != seen: // Raft is replicating, so wait for a pause
			seen = latest
			q = *latest
			delay = minAnnounceDelay
			isDone = false
		default:
			isDone = t.announceOnce(id, to, &q)
			delay = min(2*delay, maxAnnounceDelay)
		}
	}
}

// latestOrLeave returns the follower's current announcement. If the announcer is done with that one, it
// returns nil, and the announcer must exit.
func (t *commitTransport) latestOrLeave(id raft.ServerID, seen *raft.AppendEntriesRequest, isDone bool) *raft.AppendEntriesRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	if isDone && (t.behind[id] == seen || t.open.Err() != nil) {
		delete(t.behind, id)
	}
	return t.behind[id]
}

// announceOnce sends q if the commit index has advanced, and reports whether there is nothing more to do.
func (t *commitTransport) announceOnce(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest) (isDone bool) {
	// Read the index before checking the term. An index from a later term can refer to other entries
	// than those that the follower has acknowledged.
	index := min(t.commitIndex(), q.PrevLogEntry)
	if !t.replicatesTo(id, q.Term) {
		return true
	}
	if index > q.LeaderCommitIndex {
		q.LeaderCommitIndex = index
		sent, a := *q, raft.AppendEntriesResponse{}
		if t.Transport.AppendEntries(id, to, &sent, &a) != nil || !a.Success {
			return true
		}
	}
	return q.LeaderCommitIndex >= q.PrevLogEntry
}
