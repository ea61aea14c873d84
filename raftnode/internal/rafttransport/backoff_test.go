package rafttransport

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// A truncatingFollower accepts requests, but its first responses break off after the field Success.
type truncatingFollower struct {
	Transport
	failures, requests int
}

func (f *truncatingFollower) Close() error { return nil }

func (f *truncatingFollower) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	a.Success = true
	f.requests++
	if f.requests <= f.failures {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func alwaysReplicates(raft.ServerID, uint64) bool { return true }

func appendFifthEntry(t Transport) error {
	q := &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 4, Entries: []*raft.Log{{Index: 5, Term: 2}}}
	return t.AppendEntries("lb2", "lb2", q, new(raft.AppendEntriesResponse))
}

func TestFailedAppendIsRetriedOnceAfterAHeartbeat(t *testing.T) {
	for failures, want := range map[int]error{1: nil, 2: io.ErrUnexpectedEOF} {
		follower := &truncatingFollower{failures: failures}
		leader := &backoffTransport{Transport: follower, replicatesTo: alwaysReplicates,
			lastHeartbeat: map[raft.ServerID]time.Time{"lb2": time.Now().Add(time.Hour)}}
		if err := appendFifthEntry(leader); err != want || follower.requests != 2 {
			t.Errorf("%d failures: got %v after %d requests", failures, err, follower.requests)
		}
	}
}

func TestTruncatedResponseAcknowledgesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		follower, confirmed := &truncatingFollower{failures: 2}, new(Confirmations)
		leader := newCommitTransport(confirmingTransport{follower, confirmed}, func() uint64 { return 5 }, alwaysReplicates)
		defer leader.Close()
		if err := appendFifthEntry(leader); err != io.ErrUnexpectedEOF || len(confirmed.latest) > 0 {
			t.Errorf("got %v, and the confirmations %v", err, confirmed.latest)
		}
		if !leader.announceOnce("lb2", "lb2", &raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 9}) {
			t.Error("the announcements continue after a failure")
		}
	})
}

func TestDeposedLeaderDoesNotRetryAnAppend(t *testing.T) {
	follower := &truncatingFollower{failures: 1}
	leader := &backoffTransport{Transport: follower, replicatesTo: func(raft.ServerID, uint64) bool { return false }}
	if err := appendFifthEntry(leader); err != io.ErrUnexpectedEOF || follower.requests != 1 {
		t.Errorf("got %v after %d requests", err, follower.requests)
	}
}
