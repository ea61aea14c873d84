package rafttransport

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// An announcementRig is the leader's side of a commitTransport, with a follower that records the announcements.
type announcementRig struct {
	Transport
	transport *commitTransport
	commit    atomic.Uint64
	deposed   atomic.Bool
	rejects   bool   // the follower rejects entries
	onRead    func() // called when the commit index is read; can be nil

	mu        sync.Mutex
	announced []string
}

func runAnnouncements(t *testing.T, test func(*announcementRig)) {
	synctest.Test(t, func(*testing.T) {
		r := new(announcementRig)
		r.transport = newCommitTransport(r, func() uint64 {
			if r.onRead != nil {
				r.onRead()
			}
			return r.commit.Load()
		}, func(raft.ServerID, uint64) bool { return !r.deposed.Load() })
		defer r.transport.Close()
		test(r)
	})
}

func (r *announcementRig) Close() error { return nil }

func (r *announcementRig) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a.Success = !r.rejects
	if len(q.Entries) == 0 {
		r.announced = append(r.announced, fmt.Sprintf("%d at %d/%d", q.LeaderCommitIndex, q.PrevLogEntry, q.PrevLogTerm))
	}
	return nil
}

// replicate sends the entry with the given index in term 2.
func (r *announcementRig) replicate(index uint64) {
	q := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: index - 1, PrevLogTerm: 1, LeaderCommitIndex: r.commit.Load(),
		Entries: []*raft.Log{{Index: index, Term: 2}}}
	_ = r.transport.AppendEntries("follower", "", q, new(raft.AppendEntriesResponse))
}

func (r *announcementRig) wantAfter(t *testing.T, d time.Duration, want ...string) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.announced, want) {
		t.Errorf("announced %q, want %q", r.announced, want)
	}
	r.announced = nil
}

func TestCommitIsAnnouncedOnceAndOnlyAsFarAsAcknowledged(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		r.commit.Store(3)
		r.replicate(5)
		r.wantAfter(t, time.Second)
		r.commit.Store(4)
		r.wantAfter(t, maxAnnounceDelay, "4 at 5/2")
		r.commit.Store(9)
		r.wantAfter(t, maxAnnounceDelay, "5 at 5/2")
		r.wantAfter(t, time.Minute)

		r.replicate(10)
		r.commit.Store(10)
		r.wantAfter(t, minAnnounceDelay, "10 at 10/2")
	})
}

func TestCommitOfRejectedEntriesIsNotAnnounced(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		r.rejects = true
		r.replicate(5)
		r.commit.Store(5)
		r.wantAfter(t, time.Second)
	})
}

func TestBusyLeaderAnnouncesOnlyItsLastCommit(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		for index := uint64(1); index <= 100; index++ {
			r.replicate(index)
			r.commit.Store(index)
			time.Sleep(minAnnounceDelay / 3)
		}
		r.wantAfter(t, time.Second, "100 at 100/2")
	})
}

func TestCommitOfALaterTermIsNotAnnounced(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		r.onRead = func() { // another leader commits its own entry 5
			r.deposed.Store(true)
			r.commit.Store(5)
		}
		r.replicate(5)
		r.wantAfter(t, time.Second)
	})
}

func TestRejectionConfirmsNothingAndEndsTheAnnouncements(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		r.replicate(5)
		r.rejects = true
		r.commit.Store(4)
		r.wantAfter(t, time.Second, "4 at 5/2")
		r.commit.Store(5)
		r.wantAfter(t, time.Second)
		confirmed := new(Confirmations)
		if err := appendFifthEntry(confirmingTransport{r, confirmed}); err != nil || len(confirmed.latest) > 0 {
			t.Errorf("got %v, and the confirmations %v", err, confirmed.latest)
		}
	})
}

func TestHeartbeatDoesNotCancelAnAnnouncement(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		r.replicate(5)
		_ = r.transport.AppendEntries("follower", "", &raft.AppendEntriesRequest{Term: 2}, new(raft.AppendEntriesResponse))
		r.commit.Store(5)
		r.wantAfter(t, time.Second, "0 at 0/0", "5 at 5/2")
	})
}

func TestAnnouncerRunsOnlyWhileItIsNeeded(t *testing.T) {
	runAnnouncements(t, func(r *announcementRig) {
		wantNone := func(when string) {
			r.transport.mu.Lock()
			defer r.transport.mu.Unlock()
			if len(r.transport.behind) > 0 {
				t.Errorf("an announcer runs %s", when)
			}
		}
		r.commit.Store(5)
		r.replicate(5)
		wantNone("for a committed entry")
		r.replicate(6)
		_ = r.transport.Close()
		wantNone("after Close")
		r.replicate(7)
		wantNone("for an entry that follows Close")
	})
}
