package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func shopErrors(errors, requests uint32) []errorrate.Application {
	a := errorrate.Application{Context: "/shop", Workers: []string{"w1"}}
	a.SetOutcomes(outcome.Counts{outcome.Served: uint64(requests - errors), outcome.WorkerError: uint64(errors)})
	return []errorrate.Application{a}
}

func TestFailingApplicationIsJudgedByAllReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		scenario
		lb1, lb2 []errorrate.Application
		want     string
	}{
		"too few errors":         {shop, shopErrors(5, 5), shopErrors(4, 4), ""},
		"enough errors together": {shop, shopErrors(5, 5), shopErrors(5, 5), "/shop is failing: 10 of 10 requests failed in the last minute, most recently on w1; the worker responded with 5xx"},
		"exactly 5%":             {shop, shopErrors(10, 10), shopErrors(0, 190), "/shop is failing: 10 of 200 requests failed in the last minute, most recently on w1; the worker responded with 5xx"},
		"less than 5%":           {shop, shopErrors(10, 10), shopErrors(0, 191), ""},
		"lb2 has no requests":    {shop, shopErrors(10, 20), nil, "/shop is failing: 10 of 20 requests failed in the last minute, most recently on w1; the worker responded with 5xx"},
		"no worker is available": {shop.down("w1").down("w2"), shopErrors(10, 10), nil, ""},
		"taken out of service":   {shop.operator(fsm.OpHold, "", "/shop"), shopErrors(10, 10), nil, ""},
	} {
		in := inputOf(c.state(t))
		in.Members[0].Report.Applications, in.Members[1].Report.Applications = c.lb1, c.lb2
		got := ""
		for _, p := range Build(in).Problems {
			if p.Code == problem.ApplicationFailing {
				got += p.Detail
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFailingApplicationDoesNotFlapNearTheThreshold(t *testing.T) {
	in := inputOf(shop.state(t))
	for _, step := range []struct {
		at     time.Duration
		errors uint32        // of 1,000 requests
		since  time.Duration // 0 if the application is not failing
	}{
		{1 * time.Second, 49, 0},
		{2 * time.Second, 50, 2 * time.Second},
		{3 * time.Second, 25, 2 * time.Second},
		{4 * time.Second, 24, 0},
		{5 * time.Second, 49, 0},
		{6 * time.Second, 50, 6 * time.Second},
		{time.Hour, 49, 0}, // the previous status is too old to count
	} {
		in.Now, in.Members[0].Report.Applications = testTime.Add(step.at), shopErrors(step.errors, 1000)
		s, memory := BuildAndRemember(in)
		var since time.Duration
		if len(s.Problems) > 0 {
			since = s.Problems[0].Since.Sub(testTime)
		}
		if since != step.since {
			t.Errorf("at %s: failing since %s, want %s", step.at, since, step.since)
		}
		in.Previous = memory
	}
}

func TestOutageBehindARuleHidesFailuresOnlyIfItIsComplete(t *testing.T) {
	for isPartial, want := range map[bool]int{false: 0, true: 1} {
		a := analyze(inputOf(shop.state(t)))
		a.Members[0].Report.Applications = shopErrors(10, 10)
		a.Members[0].Report.Applications[0].Host = "a.example"
		a.status.Workers.Unavailable = []api.Unavailable{{Context: "/shop", Hosts: []string{"a.example"}, Rule: "shared.rules[0]", Partial: isPartial}}
		a.judgeApplications()
		wantEqual(t, "failing applications", len(a.status.Workers.Failing), want)
	}
}

func TestAffectedApplicationIsVisibleButNoProblem(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[0].Report.Applications = shopErrors(20, 1000)
	s := Build(in)
	wantEqual(t, "affected", s.Workers.Affected, []api.FailingApplication{{Context: "/shop", Requests: 1000, Errors: 20, Cause: outcome.WorkerError, Workers: []string{"w1"}, Since: testTime.UTC()}})
	wantEqual(t, "clients", s.Clients, problem.ClientsAffected)
	wantEqual(t, "exit code 0", s.Cluster.Healthy && len(s.Problems) == 0, true)
}

// Each character is a minute: x has only failures, F is failing, and a is affected.
func TestRecurringOutageStaysVisibleInItsPauses(t *testing.T) {
	for minutes, want := range map[string]string{
		"xxxx....":           "FFFF....",
		"x.x.x.x.x.........": "F.F.F.F.Faaaaaaa..",
	} {
		in, got := inputOf(shop.state(t)), ""
		for _, minute := range minutes {
			in.Members[0].Report.Applications = map[rune][]errorrate.Application{'x': shopErrors(20, 20)}[minute]
			var s api.Status
			for range 6 {
				s, in.Previous = BuildAndRemember(in)
				in.Now = in.Now.Add(10 * time.Second)
			}
			got += map[string]string{problem.ClientsFailing: "F", problem.ClientsAffected: "a", problem.ClientsServed: "."}[s.Clients]
		}
		wantEqual(t, minutes, got, want)
	}
}

func TestEarlierStreakOfAnIdleApplicationIsNoFailure(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[0].Report.Applications = []errorrate.Application{{Context: "/shop", Streak: 10}}
	wantEqual(t, "failing applications", Build(in).Workers.Failing, nil)
}
