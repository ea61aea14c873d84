package clusterstatus

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestPastStatusFollowsTheObservations(t *testing.T) {
	dir := historytest.Incident(t)
	historytest.Observe(t, dir, "lb2", "21:20:00").See("21:20:01", 6, api.Event{Op: observation.Leader},
		api.Event{Op: observation.Lost, Peer: "lb1"}, api.Event{Op: observation.Problem, Code: "disk_full", Peer: "lb2"}).Stop("21:21:00", 6)
	entries, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	for clock, want := range map[string]string{
		"21:01:20": "leader lb1, 3 usable, [], []",
		"21:03:30": "leader lb1, 1 usable, [no_usable_worker 21:03:10], []",
		"21:15:00": "leader , 3 usable, [], [no replica recorded the leader or the problems of that time]",
		"21:20:30": "leader , 3 usable, [no_leader 21:20:01 replica_unreachable 21:20:01 disk_full 21:20:01], [lb1 was not running at that time, so this is what lb2 observed]",
	} {
		past, err := history.PastAt(entries, observation.NewReader(dir), history.Moment{Time: historytest.At(clock)}, false)
		if err != nil {
			t.Fatal(err)
		}
		s := BuildPast(&PastInput{Past: past, Self: api.Self{Name: "lb1"}, Members: []raftnode.Member{{Name: "lb1", Self: true, Voter: true}, {Name: "lb2", Voter: true}}})
		var problems []string
		for _, p := range s.Problems {
			problems = append(problems, p.Code+" "+p.Since.Format("15:04:05"))
		}
		if got := fmt.Sprintf("leader %s, %d usable, %v, [%s]", s.Cluster.Leader, s.Workers.Usable, problems, strings.Join(s.Notes, "; ")); got != want {
			t.Errorf("%s: %s\nwant %s", clock, got, want)
		}
	}
}

// An outage is recorded under the same identity as the application's requests, even if an operator intends it.
func TestConditionsNameEachUnavailableSite(t *testing.T) {
	sites := scenario{}.worker("shop-1", "a", "www.shop.example,shop.example", "/").worker("blog-1", "b", "blog.example", "/")
	holdAll := func(alias string) fsm.Command {
		return fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, By: "ops", Reason: "backup", Context: "/", Alias: alias}
	}
	for want, s := range map[string]scenario{
		"":                             sites,
		"shop.example/: shop-1 down; ": sites.down("shop-1"),
		"blog.example/: held on all workers by ops: backup; ":                                                    sites.then(holdAll("blog.example")),
		"blog.example/: held on all workers by ops: backup; shop.example/: held on all workers by ops: backup; ": sites.then(holdAll("")),
	} {
		var got []string
		for _, e := range Conditions(inputOf(s.state(t)), nil) {
			if e.Op == observation.Unavailable {
				got = append(got, e.Alias+e.Context+": "+e.Detail+"; ")
			}
		}
		slices.Sort(got)
		if strings.Join(got, "") != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestFirstRegistrationIsNoOutage(t *testing.T) {
	s := scenario{}.worker("shop-1", "a", "shop.example", "/")
	in := inputOf(s[:len(s)-1].state(t)) // without its STATUS
	outage := []api.Event{{Op: observation.Unavailable, Context: "/", Alias: "shop.example"}}
	for _, c := range []struct {
		age      time.Duration
		previous []api.Event
		want     bool
	}{{time.Second, nil, false}, {time.Second, outage, true}, {time.Minute, nil, true}} {
		in.Now = time.UnixMilli(in.State.Time()).Add(c.age)
		if got := (observation.Conditions{}).After(Conditions(in, c.previous)); (got.Find(outage[0]) != nil) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestSlowWorkerIsObserved(t *testing.T) {
	in := inputOf(scenario{}.worker("shop-1", "a", "shop.example", "/").state(t))
	in.Table.Node("shop-1").SetSlow(true)
	if got := Conditions(in, nil); len(got) != 1 || got[0].Op != observation.Slow || got[0].Route != "shop-1" {
		t.Errorf("%+v", got)
	}
}

// observedPast returns a point in time at which lb1 had the given observations, and lb2 had none.
func observedPast(state *fsm.State, events ...api.Event) *history.Past {
	picture := observation.Picture{"lb1": observation.Conditions{}.After(events), "lb2": {}}
	return &history.Past{State: state, Table: proxy.TableOf(state), Instant: testTime, Picture: picture}
}

func TestPastStatusDescribesReplicasAndRecordedProblems(t *testing.T) {
	past := observedPast(shop.state(t),
		api.Event{Op: observation.Leader, Peer: "lb1", Term: 4, Time: testTime},
		api.Event{Op: observation.Unavailable, Context: "/shop"}, // the state decides this
		api.Event{Op: observation.Outlier, Route: "w1", Context: "/shop", Detail: "9 errors", Time: testTime})
	s := BuildPast(&PastInput{Past: past, Self: api.Self{Name: "lb1"}, Members: []raftnode.Member{
		{Name: "lb1", Self: true, Voter: true}, {Name: "lb2", Voter: true}, {Name: "lb3", Voter: true}, {Name: "lb4"}}})
	wantEqual(t, "problems", s.Problems, []api.Problem{
		{Code: problem.WorkerOutlier, Worker: "w1", Context: "/shop", Detail: "/shop is an outlier on w1: 9 errors", Since: testTime}})
	wantEqual(t, "cluster", s.Cluster, api.Cluster{Leader: "lb1", LeaderSince: &testTime, Term: 4, Voters: 3, WantedVoters: 3, FailureTolerance: 1, Healthy: true, Sound: true})
	wantEqual(t, "this replica", s.Replica, api.Self{Name: "lb1", Role: "leader", Voter: true, Ready: true, StateHash: past.State.Hash().String()})
	wantEqual(t, "the non-voter", s.Replicas[3], api.Replica{Name: "lb4", Role: "non-voter", Reachable: true, Ready: true})
	wantEqual(t, "clients", s.Clients, "served")
}

func TestPastClientsAreNotCalledServedIfACertificateMayHaveExpired(t *testing.T) {
	for want, s := range map[string]scenario{"": shop, "failing": shop.down("w1").down("w2")} {
		past := observedPast(s.state(t), api.Event{Op: observation.Problem, Code: problem.CertificateExpires})
		wantEqual(t, "clients", BuildPast(&PastInput{Past: past}).Clients, want)
	}
}

func TestPastWorkerIsSuspectOnlyIfItWasInService(t *testing.T) {
	for isFlapping, why := range map[bool]string{false: "unreachable", true: "intermittently unreachable"} {
		past := observedPast(shop.down("w2").state(t),
			api.Event{Op: observation.Lost, Route: "w1", Flapping: isFlapping},
			api.Event{Op: observation.Lost, Route: "w2", Flapping: isFlapping})
		wantEqual(t, why, BuildPast(&PastInput{Past: past}).Workers.Trouble,
			[]api.WorkerTrouble{{Route: "w1", Status: "suspect", Why: why + ": seen by lb1, but not by lb2"}})
	}
}

func TestPastWorkersHaveTheirTimeZonesAndUnavailableApplications(t *testing.T) {
	list := PastWorkers(observedPast(scenario{}.settings(withZones).workerIn("b", "w1", "a.example", "/shop").down("w1").state(t)))
	wantEqual(t, "time", list.At, "1970-01-01T00:00:03Z")
	wantEqual(t, "zones", list.Zones, &api.Zones{List: []api.Zone{{Name: "a"}, {Name: "b", Workers: 1}, {Name: "c"}}})
	wantEqual(t, "unavailable", list.Unavailable, []api.Unavailable{
		{Context: "/shop", Host: "a.example", Hosts: []string{"a.example"}, Workers: []string{"w1"}, Why: "w1 down"}})
}

func TestPastClientsAreUnknownWithoutAnObserver(t *testing.T) {
	past := observedPast(shop.state(t))
	past.Picture = nil
	wantEqual(t, "clients", BuildPast(&PastInput{Past: past}).Clients, "")
}

func TestRecordedProblemDoesNotRepeatADerivedOne(t *testing.T) {
	derived := []api.Problem{{Code: problem.FewWorkers}}
	seen := observation.Conditions{}.After([]api.Event{{Op: observation.Problem, Code: problem.FewWorkers}})
	wantEqual(t, "problems", withRecordedProblems(derived, seen), derived)
}
