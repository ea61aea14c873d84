package server

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// A lagging replica gives up its traffic only if another replica serves with a newer state.
func TestLaggingReplicaYieldsToNewerPeer(t *testing.T) {
	other := func(change func(*raftnode.Member)) []raftnode.Member {
		m := raftnode.Member{Name: "lb2", Reachable: true, Report: raftnode.Report{Ready: true, AppliedIndex: 9, Addresses: raftnode.Addresses{Traffic: []string{"10.0.0.12:8080"}}}}
		change(&m)
		return []raftnode.Member{{Name: "lb1", Self: true, Reachable: true, Report: raftnode.Report{Ready: true, AppliedIndex: 9}}, m}
	}
	for what, c := range map[string]struct {
		change func(*raftnode.Member)
		want   bool
	}{
		"another has more":                  {func(*raftnode.Member) {}, true},
		"another is stuck at the same":      {func(m *raftnode.Member) { m.Report.AppliedIndex = 8 }, false},
		"the other one is dead by now":      {func(m *raftnode.Member) { m.Reachable = false }, false},
		"the other one is not ready":        {func(m *raftnode.Member) { m.Report.Ready = false }, false},
		"the other one serves no users":     {func(m *raftnode.Member) { m.Report.Addresses.Traffic = nil }, false},
		"what the other has is not settled": {func(m *raftnode.Member) { m.Report.Boot = true }, false},
	} {
		if got := peerHasNewerState(8, other(c.change)); got != c.want {
			t.Errorf("%s: %v, want %v", what, got, c.want)
		}
	}
}

func TestCutOffRequiresBetterPeer(t *testing.T) {
	one := []fsm.JVMRoute{"w1"}
	both := []fsm.JVMRoute{"w1", "w2"}
	for _, c := range []struct {
		name                 string
		unreachable, workers int
		others               []fsm.JVMRoute // workers that the other replica cannot reach
		ready                bool           // the other replica is ready
		want                 bool
	}{
		{"there are no workers", 0, 0, nil, true, false},
		{"it reaches one", 1, 2, nil, true, false},
		{"the other one reaches both", 2, 2, nil, true, true},
		{"the other one reaches one", 2, 2, one, true, true},
		{"the other one reaches none", 2, 2, both, true, false},
		{"the other one is not ready", 2, 2, nil, false, false},
	} {
		m := raftnode.Member{Reachable: true, Report: raftnode.Report{Ready: c.ready, Unreachable: c.others, Addresses: raftnode.Addresses{Traffic: []string{"10.0.0.2:80"}}}}
		if got := isCutOff(c.unreachable, c.workers, []raftnode.Member{{Self: true}, m}); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
