package server

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

func TestReportDescribesDrainsByPathAndBySite(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a", "b")
		f.commit(fsm.FromOperator, fsm.Command{Op: fsm.OpDrain, Route: "w1", Alias: "a", Context: "/shop"})
		report := f.peerReport()
		for host, list := range map[string][]raftnode.Draining{"": report.Draining, "a": report.DrainingHosts} {
			if len(list) != 1 || list[0].Sessions == nil || list[0].Clients == nil {
				t.Fatalf("the drains for the host %q are %+v", host, list)
			}
			got := list[0]
			got.Sessions, got.Clients = nil, nil
			wantEqual(t, "drain", got, raftnode.Draining{Route: "w1", Context: "/shop", Host: host, Idle: f.proxy.Uptime().Milliseconds()})
		}
		wantEqual(t, "the obstacles are known", report.Obstacles != nil, true)
	})
}
