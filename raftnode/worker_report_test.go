package raftnode

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// AskAbout returns the peers' reports on one worker, and does not store them as their periodic reports.
func TestAskAboutReturnsWorkerReports(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, func(c *Config) {
			c.Report = func() Report { return Report{Unreachable: []fsm.JVMRoute{"w9", "w1", "w5"}} }
			c.WorkerReport = func(r fsm.JVMRoute, p fsm.Path) Report { return Report{InFlight: []InFlight{{r, p, 3}}} }
		})
		trio := []*testReplica{c.start("lb1"), c.start("lb2"), c.start("lb3")}
		c.awaitReady(trio...)
		eventually(t, "both peers report on the worker", func() bool {
			peers := trio[0].AskAbout(t.Context(), "w2", "/shop")
			return len(peers) == 2 && !slices.ContainsFunc(peers, func(m Member) bool {
				return m.Self || !m.Reachable || len(m.Report.Unreachable) > 0 || !slices.Equal(m.Report.InFlight, []InFlight{{"w2", "/shop", 3}})
			})
		})
		eventually(t, "all periodic reports can be searched", func() bool {
			return !slices.ContainsFunc(trio[0].Members(), func(m Member) bool {
				return !m.Report.IsUnreachable("w1") || !m.Report.IsUnreachable("w9") || m.Report.IsUnreachable("w2") || len(m.Report.InFlight) > 0
			})
		})
	})
}

// Skipping a restarted peer would leave its requests out of the response to STOP-APP.
func TestRestartedPeerIsAskedDespiteAFailedCall(t *testing.T) {
	peers, start := peerTable{known: map[string]*peerState{}}, time.Now()
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	check := func(seconds int, want bool, when string) {
		t.Helper()
		if got := peers.mayRespond("a1", at(seconds)); got != want {
			t.Errorf("%s: asked is %v, want %v", when, got, want)
		}
	}
	peers.recordReport(Report{ID: "a1", StartedAt: start}, start, start)
	peers.recordFailure("a1", "connection refused", at(10))
	peers.recordReport(Report{ID: "a1", StartedAt: start}, at(10), at(10))
	check(10, false, "after a failed call, and a report of the same process")
	peers.recordReport(Report{ID: "a1", StartedAt: at(11)}, at(11), at(11))
	peers.recordFailure("a1", "timeout", at(12)) // a call to the previous process times out
	check(12, true, "after a restart")
	check(15, false, "when calls to the new process keep failing")
}
