package clusterstatus

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/gossip"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/raftnode"
)

// A voter that cannot write does not count towards quorum. An unreachable voter is not subtracted
// twice.
func TestUnwritableVotersAreCounted(t *testing.T) {
	s := api.Status{
		Replicas: []api.Replica{{Name: "lb1", Voter: true, Reachable: true}, {Name: "lb2", Voter: true, Reachable: true},
			{Name: "lb3", Voter: true}, {Name: "lb4", Reachable: true}},
		Problems: []api.Problem{{Code: "disk_full", Replica: "lb1"}, {Code: "disk_slow", Replica: "lb1"}, {Code: "config_differs", Replica: "lb2"},
			{Code: "disk_fails", Replica: "lb3"}, {Code: "disk_full", Replica: "lb4"}},
	}
	if got := countUnwritableVoters(&s); got != 1 {
		t.Errorf("%d voters cannot write, want 1: lb1", got)
	}
}

// reportsOf returns an analysis for the detectors that read only the state and the members' reports.
func reportsOf(state *fsm.State, now time.Time, members ...raftnode.Member) *analysis {
	return &analysis{Input: &Input{State: state, Now: now, Members: members}}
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

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func TestClusterIsHealthyOnlyWithAnIDAndALeader(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Raft = raftnode.Status{ClusterID: "ours"}
	wantEqual(t, "without a leader", Build(in).Cluster, api.Cluster{ID: "ours", Schema: fsm.SchemaVersion})

	in.Raft = raftnode.Status{Leader: "1", LeaderName: "lb1", LeaderSince: testTime, Term: 4, Voters: 3, Wanted: 5, Tolerance: 1}
	want := api.Cluster{Leader: "lb1", LeaderSince: &testTime, Term: 4, Voters: 3, WantedVoters: 5, FailureTolerance: 1, Schema: fsm.SchemaVersion}
	wantEqual(t, "without an ID", Build(in).Cluster, want)

	in.Raft.ClusterID = "ours"
	want.ID, want.Healthy, want.Sound = "ours", true, true
	wantEqual(t, "with both", Build(in).Cluster, want)
}

func TestFormingClusterListsItsSilentSeeds(t *testing.T) {
	in := inputOf(fsm.New())
	in.Raft = raftnode.Status{Waiting: &raftnode.Waiting{Have: 1, Want: 3, Why: "too few"}}
	in.SilentSeeds = []gossip.SilentSeed{{Addr: "lb2:7301", Why: "timeout"}}
	wantEqual(t, "progress", Build(in).Cluster.Forming,
		&api.Forming{Found: 1, Expected: 3, Why: "too few", Silent: []api.SilentSeed{{Address: "lb2:7301", Why: "timeout"}}})
}

func TestReplicaDescribesItselfFromRaftAndOthersFromTheirReports(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Raft = raftnode.Status{Role: "leader", Voter: true, FirstIndex: 1, AppliedIndex: 2, CommitIndex: 3, LastIndex: 4, StateHash: in.State.Hash()}
	in.Members = []raftnode.Member{
		{Name: "lb1", Self: true, LastContact: time.Second},
		{Name: "lb2", Address: "lb2:7300", LastContact: -1, Report: raftnode.Report{Ready: true, AppliedIndex: 1}},
	}
	s, hash := Build(in), in.State.Hash().String()
	wantEqual(t, "this replica", s.Replica, api.Self{ID: "lb1", Name: "lb1", Role: "leader", Voter: true, Ready: true,
		FirstIndex: 1, AppliedIndex: 2, CommitIndex: 3, LastIndex: 4, StateHash: hash})
	wantEqual(t, "the members", s.Replicas, []api.Replica{
		{Name: "lb1", Ready: true, AppliedIndex: 2, StateHash: hash},
		{Name: "lb2", LastContact: -1, AppliedIndex: 1, Addresses: api.Addresses{Cluster: "lb2:7300"}},
	})
}

func TestQueueSumsIgnoreTheOwnReportAndUnknownApplications(t *testing.T) {
	overloaded := func(name string) raftnode.Report {
		return raftnode.Report{Queues: []overload.Usage{{Application: name, OverloadedSince: testTime}}}
	}
	members := []raftnode.Member{{Self: true, Reachable: true, Report: overloaded("/shop")}, {Reachable: true, Report: overloaded("/api")}}
	own := []overload.Usage{{Application: "/shop"}}
	wantEqual(t, "sums", SumQueues(own, members), own)
}

func TestEachDiskProblemLowersTheFailureTolerance(t *testing.T) {
	for code, want := range map[string]int{"disk_full": 0, "disk_fails": 0, "disk_slow": 0, "clock_skew": 1} {
		in := inputOf(shop.state(t))
		in.Raft.Tolerance, in.RaftProblems = 1, []raftnode.Problem{{Code: code, Replica: "lb2"}}
		wantEqual(t, code, Build(in).Cluster.FailureTolerance, want)
	}
}
