package clusterstatus

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// A voter that cannot write does not count towards quorum. An unreachable voter is not subtracted
// twice.
func TestUnwritableVotersAreCounted(t *testing.T) {
	s := admin.Status{
		Replicas: []admin.Replica{{Name: "lb1", Voter: true, Reachable: true}, {Name: "lb2", Voter: true, Reachable: true},
			{Name: "lb3", Voter: true}, {Name: "lb4", Reachable: true}},
		Problems: []admin.Problem{{Code: "disk_full", Replica: "lb1"}, {Code: "disk_slow", Replica: "lb1"}, {Code: "config_differs", Replica: "lb2"},
			{Code: "disk_fails", Replica: "lb3"}, {Code: "disk_full", Replica: "lb4"}},
	}
	if got := countUnwritableVoters(&s); got != 1 {
		t.Errorf("%d voters cannot write, want 1: lb1", got)
	}
}

// reportsOf returns an analysis for the detectors that read only the state and the members' reports.
func reportsOf(state *fsm.State, now time.Time, members ...raftnode.Member) *analysis {
	return &analysis{Input: &Input{State: state, View: View{Now: now, Members: members}}}
}

// BenchmarkBuild measures the status of a large healthy cluster, which the console and the metrics
// request every second.
func BenchmarkBuild(b *testing.B) {
	const workers = 10_000
	s := scenario{}.settings(func(s *fsm.Settings) { s.MaxWorkers = workers })
	for i := range workers {
		name := fsm.JVMRoute(fmt.Sprint("w", i))
		s = append(s, fsm.Command{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: string(name), Port: 8080}},
			fsm.Command{Op: fsm.OpEnable, Route: name, Aliases: []string{"a.example"}, Contexts: []fsm.Path{"/shop"}},
			fsm.Command{Op: fsm.OpStatus, Route: name, Load: 100})
	}
	in := inputOf(s.state(b))
	b.ReportAllocs()
	for b.Loop() {
		if got := Build(in).Workers.Usable; got != workers {
			b.Fatalf("%d available workers", got)
		}
	}
}
