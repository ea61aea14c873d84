package wiring

import (
	"os"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func TestOnlyABrokenPathToAStoredWorkerIsWorthAMove(t *testing.T) {
	form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"}
	state := fsm.New().PreviewAll([]fsm.Command{form, registration("up"), registration("lost"), registration("restarted")})
	table, _ := new(route.Updater).Override(route.Compile(state, route.Options{}), registration("provisional"))
	table.SetSuspect(table.Node("lost"), true)
	table.SetSuspect(table.Node("restarted"), true)
	reachable := func(r fsm.JVMRoute) (bool, error) {
		if r == "restarted" {
			return false, health.ErrAwaitingStatus
		}
		return false, os.ErrDeadlineExceeded
	}
	if got := WorkersWorthAMove(table, reachable); len(got) > 0 {
		t.Errorf("while a provisional worker is served: %v", got)
	}
	table.SetSuspect(table.Node("provisional"), true)
	if got := WorkersWorthAMove(table, reachable); !slices.Equal(got, []fsm.JVMRoute{"lost"}) {
		t.Errorf("got %v, want only the lost worker", got)
	}
}

func TestReplicaWaitsOnlyForProvisionalWorkersThatHaveSessions(t *testing.T) {
	for name, change := range map[string]func(*raftnode.Member){
		"serving":             func(*raftnode.Member) {},
		"unreachable replica": func(m *raftnode.Member) { m.Reachable = false },
		"stopping replica":    func(m *raftnode.Member) { m.Report.Ready = false },
		"witness":             func(m *raftnode.Member) { m.Report.Addresses.Traffic = nil },
		"dead worker":         func(m *raftnode.Member) { m.Report.Unreachable = m.Report.Provisional },
		"stored worker":       func(m *raftnode.Member) { m.Report.Provisional = nil },
	} {
		peer := raftnode.Member{Reachable: true, Report: raftnode.Report{Ready: true, Provisional: []fsm.JVMRoute{"w1"}}}
		peer.Report.Addresses.Traffic = []string{":80"}
		change(&peer)
		if got := LacksWorkersOf([]raftnode.Member{peer}); got != (name == "serving") {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestStoredWorkersAreNotReportedAsProvisional(t *testing.T) {
	state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "test"}, registration("stored")})
	table, _ := new(route.Updater).Override(route.Compile(state, route.Options{}), registration("new"))
	if got := ProvisionalWorkers(table); !slices.Equal(got, []fsm.JVMRoute{"new"}) {
		t.Errorf("got %v", got)
	}
}
