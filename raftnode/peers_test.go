package raftnode

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
)

func TestPeerReachability(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for _, test := range []struct {
		name string
		c    peerState
		want bool
	}{
		{"never asked", peerState{}, false},
		{"answered", peerState{lastSuccess: ago(time.Hour)}, true},
		{"missed once", peerState{lastSuccess: ago(time.Second), firstFailure: now, err: "x"}, true},
		{"missed for long", peerState{lastSuccess: ago(unreachableAfter), firstFailure: now, err: "x"}, false},
		{"never answered", peerState{firstFailure: now, err: "x"}, false},
		{"said it goes, and is gone", peerState{lastSuccess: ago(time.Millisecond), firstFailure: now, err: "x", report: Report{Stopping: true}}, false},
	} {
		if got := test.c.isReachable(now); got != test.want {
			t.Errorf("%s: %v", test.name, got)
		}
	}
}

// A delayed report is not treated as fresh and does not replace a newer one.
func TestDelayedReportIsNotFresh(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	answer := Report{ID: "2", Clock: 5000}
	for _, test := range []struct {
		name  string
		rep   Report
		clock int64     // Report.Clock of the report that must be retained
		made  time.Time // expected earliest creation time of that report
	}{
		{"older than the answer", Report{ID: "2", Clock: 4600}, 5000, ago(100 * time.Millisecond)},
		{"newer than the answer", Report{ID: "2", Clock: 5001}, 5001, ago(100 * time.Millisecond)},
		{"of another process", Report{ID: "2", StartedAt: now}, 0, ago(reportTimeout)},
	} {
		var rs peerTable
		rs.recordReport(answer, ago(100*time.Millisecond), ago(50*time.Millisecond))
		rs.recordReport(test.rep, ago(reportTimeout), now)
		if c, _ := rs.snapshotOf("2"); c.report.Clock != test.clock || !c.notBefore.Equal(test.made) {
			t.Errorf("%s: kept the report of %d, made %s ago", test.name, c.report.Clock, now.Sub(c.notBefore))
		}
	}
}

func TestPeerIsStoppedOnlyWithEvidence(t *testing.T) {
	now := time.Now()
	earlier := now.Add(-unreachableAfter)
	for _, c := range []struct {
		name string
		peer peerState
		want bool
	}{
		{"silent", peerState{lastSuccess: earlier, err: "timeout"}, false},
		{"refuses connections", peerState{lastSuccess: earlier, err: "refused", refused: true}, true},
		{"has returned", peerState{lastSuccess: now, refused: true}, false},
		{"is finishing its requests", peerState{lastSuccess: now, report: Report{Stopping: true}}, false},
		{"has shut down", peerState{lastSuccess: now, err: "timeout", report: Report{Stopping: true}}, true},
	} {
		if got := c.peer.isStopped(now); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

// idleReplica returns the voter lb1, which does not run. The given voters have just responded to it.
func idleReplica(now time.Time, peers ...string) *Replica {
	noHints := func() []Hint { return nil }
	r := &Replica{id: "lb1", cfg: Config{Name: "lb1", Hints: noHints}, dataDir: new(datadir.Dir), fsm: new(raftFSM), storedServers: []raft.Server{{ID: "lb1"}}}
	r.peers.dataDir, r.peers.hints = r.dataDir, noHints
	r.fsm.committed.Store(&Applied{State: fsm.New()})
	r.fsm.published.Store(&Applied{State: fsm.New()})
	for _, id := range peers {
		r.storedServers = append(r.storedServers, raft.Server{ID: raft.ServerID(id)})
		r.peers.recordReport(Report{ID: id, Name: id, WriteTime: 1}, now, now)
		r.peers.recordSuccess(id, now)
	}
	return r
}

func TestNameIsInUseWhileItsMemberResponds(t *testing.T) {
	now := time.Now()
	r := idleReplica(now, "lb2", "lb3")
	r.peers.recordFailure("lb3", "timeout", now)
	for name, want := range map[string]bool{"lb1": true, "lb2": true, "lb3": false, "lb4": false} {
		if got := r.isNameInUse(name, now.Add(unreachableAfter)); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
