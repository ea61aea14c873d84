package rafttransport

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

// recordingFollower records requests, and rejects those after the first few.
type recordingFollower struct {
	Transport
	accepts  int
	requests []string
}

func (f *recordingFollower) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	f.requests = append(f.requests, fmt.Sprintf("%d after %d:%d, commit %d", len(q.Entries), q.PrevLogEntry, q.PrevLogTerm, q.LeaderCommitIndex))
	a.Success, a.NoRetryBackoff = len(f.requests) <= f.accepts, true
	return nil
}

func TestLargeAppendIsSentInParts(t *testing.T) {
	q := raft.AppendEntriesRequest{Term: 9, PrevLogEntry: 10, PrevLogTerm: 1, LeaderCommitIndex: 14}
	for i, size := range []int{maxAppendBytes / 2, maxAppendBytes / 2, 2 * maxAppendBytes, 1, 1} {
		q.Entries = append(q.Entries, &raft.Log{Index: uint64(11 + i), Term: uint64(2 + i), Data: make([]byte, size)})
	}
	parts := []string{"2 after 10:1, commit 12", "1 after 12:3, commit 13", "2 after 13:4, commit 14"}
	for accepts := range len(parts) + 1 {
		follower := &recordingFollower{accepts: accepts}
		leader := backoffTransport{Transport: follower}
		var a raft.AppendEntriesResponse
		err := leader.AppendEntries("lb2", "lb2", &q, &a)
		want := parts[:min(accepts+1, len(parts))]
		if err != nil || a.Success != (accepts == len(parts)) || !slices.Equal(follower.requests, want) {
			t.Errorf("%d accepted: success %t, error %v, sent %q; want %q", accepts, a.Success, err, follower.requests, want)
		}
	}
}
