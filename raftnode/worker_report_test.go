package raftnode

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/testutil/testenv"
)

// AskAbout returns the peers' reports on one worker, and does not store them as their periodic reports.
func TestAskAboutReturnsWorkerReports(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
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
}
