package raftnode

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// patientTransport lets a replica that was down get entries as soon as it is back.
//
// Whenever entries cannot be sent to a replica, Raft doubles the time until it tries again, up to
// 10 s. A heartbeat that gets through changes nothing about that. So a replica that comes back would
// be 10 s behind the others: it would send requests to workers that have stopped, and could
// acknowledge no message. Here such a failure is told to Raft only when a heartbeat gets through
// again. However long the replica was down, Raft has then seen one failure, and waits 10 ms.
//
// A replica that answers that it cannot write, as on a full disk, is sent the same again after refusedPause.
// Raft would begin one entry earlier each time. If it got to where the other log begins, it would send a
// snapshot that is older than the other replica's state, again and again.
type patientTransport struct {
	peerTransport
	sends func(to raft.ServerID, term uint64) bool // this replica still leads that term, and the other one is a member

	mu    sync.Mutex
	heard map[raft.ServerID]time.Time // when it last answered a heartbeat
}

const (
	refusedPause = 250 * time.Millisecond
	refusedTries = 40 // then Raft hears of it
)

// heartbeatPause is how often await looks. Raft sends a heartbeat that often.
const heartbeatPause = 50 * time.Millisecond

func (t *patientTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	heartbeat := isHeartbeat(q)
	q, err := guardOutgoing(q)
	if err != nil {
		return err
	}
	for tries := 1; ; tries++ {
		err := t.peerTransport.AppendEntries(id, to, q, a)
		switch {
		case heartbeat && err == nil:
			t.mu.Lock()
			t.heard[id] = time.Now()
			t.mu.Unlock()
		case heartbeat:
		case err != nil:
			t.await(id, q.Term)
		case !a.Success && !a.NoRetryBackoff && a.Term <= q.Term:
			time.Sleep(refusedPause)
			if tries < refusedTries && t.sends(id, q.Term) {
				*a = raft.AppendEntriesResponse{}
				continue
			}
			a.NoRetryBackoff = true
		}
		return err
	}
}

func (t *patientTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.peerTransport.InstallSnapshot(id, to, q, a, data)
	if err != nil {
		t.await(id, q.Term)
	}
	return err
}

// await returns when a replica answers heartbeats, or when there is nothing to send to it any more.
func (t *patientTransport) await(id raft.ServerID, term uint64) {
	for failed := time.Now(); t.sends(id, term); time.Sleep(heartbeatPause) {
		t.mu.Lock()
		back := t.heard[id].After(failed)
		t.mu.Unlock()
		if back {
			return
		}
	}
}

// sendsEntries says whether Raft has entries for another replica in a term.
func (r *Replica) sendsEntries(to raft.ServerID, term uint64) bool {
	isMember := slices.ContainsFunc(r.servers(), func(s raft.Server) bool { return s.ID == to })
	return isMember && r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term
}
