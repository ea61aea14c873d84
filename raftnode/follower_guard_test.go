package raftnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/rafttransport"
	"github.com/quorate/quorate/test/testenv"
)

// A follower installs a snapshot while its log has uncommitted entries that extend past the
// snapshot. The next requests to the follower are lost, and the leader commits a command during its
// retry backoff. The leader then sends the new commit index without any entries. No message is
// forged or modified.
func TestCommitOverPlaceholders(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		trio := newBareCluster(t, 1, "a", "b", "c")
		acked := trio.commit("before", 10)
		old := trio.diverge(60)
		acked = append(acked, trio.commit("later", 15)...)
		trio.converge()
		trio.snapshot(trio.live()...)

		const losses = 8 // this many lost requests make the leader back off for 640 ms
		var installed atomic.Bool
		var lost atomic.Int32
		trio.intercept(func(kind RPCKind, to string, send func() error) error {
			if to == old.id && kind == RPCAppend && installed.Load() && lost.Add(1) <= losses {
				return io.ErrUnexpectedEOF
			}
			err := send()
			if to == old.id && kind == RPCSnapshot && err == nil {
				installed.Store(true)
			}
			return err
		})
		trio.heal()
		eventually(t, "lost requests after a snapshot install", func() bool { return lost.Load() >= losses })
		time.Sleep(50 * time.Millisecond) // the start of the backoff cannot be observed; the result must hold for any timing
		acked = append(acked, trio.commit("meanwhile", 1)...)
		eventually(t, "a request that arrives", func() bool { return lost.Load() > losses })
		acked = append(acked, trio.commit("again", 3)...)
		trio.converge()
		for _, m := range trio.members {
			if n := countMissing(m.machine.Committed().State, acked); n != 0 {
				t.Errorf("%s: %d of %d acknowledged workers are missing", m.id, n, len(acked))
			}
		}
	})
}

// scriptedLeader sends hand-built RPCs to a real follower. The follower is a non-voter, so it never
// starts an election.
type scriptedLeader struct {
	t        *testing.T
	cluster  *bareCluster
	follower *bareMember
	trans    *raft.InmemTransport
	term     uint64
	log      []*raft.Log // log[i] has index i+1
}

var scriptedHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("leader"), Addr: []byte("leader")}

// newScriptedLeader returns a leader whose log has one configuration entry and nine commands.
func newScriptedLeader(t *testing.T) *scriptedLeader {
	t.Parallel()
	c := &bareCluster{t: t, dir: t.TempDir(), trail: 1}
	t.Cleanup(func() { c.stop(c.members...) })
	l := &scriptedLeader{t: t, cluster: c, follower: c.add("follower"), term: 1}
	_, l.trans = raft.NewInmemTransportWithTimeout("leader", testTimeout)
	l.restartFollower()
	l.addConfiguration()
	l.addCommands(9)
	return l
}

func (l *scriptedLeader) restartFollower() {
	l.cluster.stop(l.follower)
	l.cluster.start(l.follower)
	l.trans.Connect("follower", l.follower.trans)
}

func (l *scriptedLeader) add(kind raft.LogType, data []byte) {
	l.log = append(l.log, &raft.Log{Index: uint64(len(l.log) + 1), Term: l.term, Type: kind, Data: data})
}

func (l *scriptedLeader) addConfiguration(voters ...string) {
	servers := []raft.Server{{ID: "leader", Address: "leader"}, {Suffrage: raft.Nonvoter, ID: "follower", Address: "follower"}}
	for _, id := range voters {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	l.add(raft.LogConfiguration, raft.EncodeConfiguration(raft.Configuration{Servers: servers}))
}

func (l *scriptedLeader) addCommands(n int) {
	for range n {
		l.add(raft.LogCommand, l.cluster.entry(fsm.JVMRoute(fmt.Sprintf("w%d-%d", l.term, len(l.log)+1))))
	}
}

// newTerm starts a new term and truncates the leader's log to the given number of entries.
func (l *scriptedLeader) newTerm(keep int) { l.term, l.log = l.term+1, l.log[:keep:keep] }

// tryAppend sends the entries in the range (prev, last], and reports whether the follower accepted
// them.
func (l *scriptedLeader) tryAppend(prev, last, commit uint64) bool {
	l.t.Helper()
	q := raft.AppendEntriesRequest{RPCHeader: scriptedHeader, Term: l.term, PrevLogEntry: prev, Entries: l.log[prev:last], LeaderCommitIndex: commit}
	if prev > 0 {
		q.PrevLogTerm = l.log[prev-1].Term
	}
	var a raft.AppendEntriesResponse
	if err := l.trans.AppendEntries("follower", "follower", &q, &a); err != nil {
		l.t.Fatal(err)
	}
	return a.Success
}

func (l *scriptedLeader) append(prev, last, commit uint64) {
	l.t.Helper()
	if !l.tryAppend(prev, last, commit) {
		l.t.Fatalf("the follower rejected entries %d to %d", prev+1, last)
	}
}

// stateAt returns the state after the leader's entries up to index.
func (l *scriptedLeader) stateAt(index uint64) Applied {
	a := Applied{State: fsm.New()}
	for _, entry := range l.log[:index] {
		if entry.Type != raft.LogCommand {
			continue
		}
		e, err := decodeLog(entry)
		if err == nil {
			a, _, err = a.applyEntry(entry.Index, entry.Term, e)
		}
		if err != nil {
			l.t.Fatal(err)
		}
	}
	return a
}

// trySnapshot sends a snapshot up to index with the first configuration, and reports whether the
// follower acknowledged it.
func (l *scriptedLeader) trySnapshot(index uint64) bool {
	l.t.Helper()
	var data bytes.Buffer
	if err := l.stateAt(index).Write(&data); err != nil {
		l.t.Fatal(err)
	}
	q := raft.InstallSnapshotRequest{RPCHeader: scriptedHeader, SnapshotVersion: raft.SnapshotVersionMax, Term: l.term,
		LastLogIndex: index, LastLogTerm: l.log[index-1].Term, Configuration: l.log[0].Data, ConfigurationIndex: 1, Size: int64(data.Len())}
	var a raft.InstallSnapshotResponse
	if err := l.trans.InstallSnapshot("follower", "follower", &q, &a, &data); err != nil {
		l.t.Fatal(err)
	}
	return a.Success
}

func (l *scriptedLeader) snapshot(index uint64) {
	l.t.Helper()
	if !l.trySnapshot(index) {
		l.t.Fatalf("the follower rejected the snapshot at %d", index)
	}
}

// wantApplied checks that the follower has applied exactly the leader's entries up to index.
func (l *scriptedLeader) wantApplied(index uint64) {
	l.t.Helper()
	if got := l.follower.raft.AppliedIndex(); got != index {
		l.t.Fatalf("applied index %d, want %d", got, index)
	}
	eventually(l.t, "the state machine to catch up", func() bool { return l.follower.machine.Committed().Index == index })
	if l.follower.machine.Committed().State.Hash() != l.stateAt(index).State.Hash() {
		l.t.Fatalf("the follower's state differs from the leader's at index %d", index)
	}
}

func TestFollowerCommitsOnlyVerifiedEntries(t *testing.T) {
	for name, reachIndex6 := range map[string]func(*scriptedLeader){
		"placeholders follow":               func(l *scriptedLeader) { l.newTerm(4); l.addCommands(4); l.snapshot(6) },
		"a deposed leader's entries follow": func(l *scriptedLeader) { l.newTerm(6); l.addCommands(2) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newScriptedLeader(t)
			l.append(0, 10, 4)
			reachIndex6(l)
			l.append(6, 6, 8)
			l.wantApplied(6)
			l.append(6, 8, 8)
			l.wantApplied(8)
		})
	}
}

// Raft keeps the term of the follower's old last entry, 10, after a snapshot has replaced the log.
func TestReplicationContinuesAfterSnapshotAtOldLastIndex(t *testing.T) {
	for name, snapshots := range map[string][]uint64{"first snapshot": {10}, "second snapshot": {6, 10}} {
		t.Run(name, func(t *testing.T) {
			l := newScriptedLeader(t)
			l.append(0, 10, 4)
			l.newTerm(4)
			l.addCommands(8)
			for _, index := range snapshots {
				l.snapshot(index)
			}
			l.append(10, 12, 12)
			l.wantApplied(12)
		})
	}
}

func TestMatchingSnapshotKeepsLaterMembership(t *testing.T) {
	l := newScriptedLeader(t)
	l.addConfiguration("new")
	l.append(0, 11, 4) // the leader misses the response, and compacts its log
	l.snapshot(8)
	l.wantApplied(8)
	l.append(8, 11, 11)
	if servers := l.follower.raft.GetConfiguration().Configuration().Servers; len(servers) != 3 {
		t.Errorf("the follower has lost a membership change: %v", servers)
	}
}

func TestStaleRequestsDoNotRollBackFollower(t *testing.T) {
	compact := func(l *scriptedLeader) {
		l.append(0, 10, 10)
		l.wantApplied(10)
		l.cluster.snapshot(l.follower)
	}
	for name, reachIndex10 := range map[string]func(*scriptedLeader){
		"complete log":            func(l *scriptedLeader) { l.append(0, 10, 10) },
		"compacted log":           compact,
		"compacted and restarted": func(l *scriptedLeader) { compact(l); l.restartFollower() },
		"installed snapshot":      func(l *scriptedLeader) { l.snapshot(10) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newScriptedLeader(t)
			reachIndex10(l)
			for _, index := range []uint64{5, 8, 9, 10} {
				l.snapshot(index)
				l.wantApplied(10)
			}
			l.addCommands(2)
			l.append(0, 3, 12)
			l.append(3, 6, 12)
			l.wantApplied(10)
			l.append(6, 12, 12)
			l.wantApplied(12)
		})
	}
}

func TestGuardKeepsRaftsOwnChecks(t *testing.T) {
	l := newScriptedLeader(t)
	l.term = 2
	l.snapshot(10)
	l.term = 1
	if l.trySnapshot(8) || l.tryAppend(3, 6, 6) {
		t.Error("the follower accepted a request from a deposed leader")
	}
	l.term = 2
	l.newTerm(4) // a history that contradicts the snapshot
	l.addCommands(8)
	if l.tryAppend(3, 6, 6) || l.tryAppend(3, 12, 12) {
		t.Error("the follower accepted entries that contradict its snapshot")
	}
}

func TestLeaderSendsOnlyRealEntriesAndVerifiedCommitIndex(t *testing.T) {
	l := newScriptedLeader(t)
	l.snapshot(10)
	var placeholder raft.Log
	if err := l.follower.store.GetLog(10, &placeholder); err != nil {
		t.Fatal(err)
	}
	_, receiver := raft.NewInmemTransport("old") // a follower without FollowerGuard
	l.trans.Connect("old", receiver)
	go func() {
		rpc := <-receiver.Consumer()
		commit := rpc.Command.(*raft.AppendEntriesRequest).LeaderCommitIndex
		rpc.Respond(&raft.AppendEntriesResponse{Success: true, LastLog: commit}, nil)
	}()
	sender := rafttransport.Wrap(l.trans, rafttransport.Config{Intercept: new(Replica).interceptRPCs, Confirmations: new(rafttransport.Confirmations)})
	defer sender.Close()
	var a raft.AppendEntriesResponse
	q := raft.AppendEntriesRequest{PrevLogEntry: 3, Entries: l.log[3:5], LeaderCommitIndex: 9}
	if err := sender.AppendEntries("old", "old", &q, &a); err != nil || a.LastLog != 5 {
		t.Errorf("sent commit index %d, want 5; error %v", a.LastLog, err)
	}
	q = raft.AppendEntriesRequest{PrevLogEntry: 9, Entries: []*raft.Log{&placeholder}}
	if err := sender.AppendEntries("old", "old", &q, &a); !errors.Is(err, rafttransport.ErrEntryCompacted) {
		t.Errorf("sending a placeholder: %v", err)
	}
	h := archiver{r: &Replica{store: l.follower.store}}
	if records, err := h.readFromLog(9, 10); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("refilling the archive from a placeholder: %v, %v", records, err)
	}
}

// The store delays writing a vote's term until Raft writes the candidate. This relies on the key
// names and the write order of hashicorp/raft, so check that the term is still stored.
func TestRaftStoresVoteTerm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		leader := newBareCluster(t, 1, "a").leader()
		if term, err := leader.store.GetUint64([]byte("LastVoteTerm")); err != nil || term != leader.raft.CurrentTerm() {
			t.Errorf("stored vote of term %d, want %d; error %v", term, leader.raft.CurrentTerm(), err)
		}
	})
}
