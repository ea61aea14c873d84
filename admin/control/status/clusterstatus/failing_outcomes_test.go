package clusterstatus

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/hour"
)

// Each case repeats the same requests every second, after two minutes of five successes per second.
func TestWhichOutcomesMakeAnApplicationFail(t *testing.T) {
	const never = outcome.Unknown
	for name, c := range map[string]struct {
		perSecond outcome.Counts
		overdue   bool
		want      outcome.Kind
	}{
		"cut off":                       {perSecond: outcome.Counts{outcome.Incomplete: 1, outcome.Served: 4}, want: outcome.Incomplete},
		"hung, and clients leave":       {perSecond: outcome.Counts{outcome.Abandoned: 5, outcome.Local: 50}, want: outcome.Abandoned},
		"hung, and clients wait":        {overdue: true, want: outcome.NoResponse},
		"undeployed":                    {perSecond: outcome.Counts{outcome.Vanished: 1}, want: outcome.Vanished},
		"failing beside a flood of 429": {perSecond: outcome.Counts{outcome.ProxyError: 1, outcome.Refused: 100}, want: outcome.ProxyError},
		"long polls":                    {perSecond: outcome.Counts{outcome.Abandoned: 5, outcome.Served: 1}, overdue: true, want: never},
		"scanner":                       {perSecond: outcome.Counts{outcome.ClientError: 50}, want: never},
		"canceled downloads":            {perSecond: outcome.Counts{outcome.ClientLeft: 5}, want: never},
		"maintenance":                   {perSecond: outcome.Counts{outcome.Maintenance: 5}, want: never},
	} {
		in, traffic, uptime := inputOf(shop.state(t)), hour.New(1, testTime), time.Duration(0)
		meter := traffic.Site(appid.Parse("/shop"))
		// play returns the first cause that the status has reported.
		play := func(seconds int, perSecond outcome.Counts, overdue bool) (cause outcome.Kind) {
			for range seconds {
				for kind, n := range perSecond {
					for range n {
						meter.Add(outcome.Kind(kind), time.Millisecond, nil)
					}
				}
				if overdue {
					meter.AddOverdue()
				}
				uptime += time.Second
				in.Members[0].Report.Applications = traffic.ApplicationErrors(testTime.Add(uptime), uptime)
				for _, f := range Build(in).Workers.Failing {
					cause = cmp.Or(cause, f.Cause)
				}
			}
			return cause
		}
		play(120, outcome.Counts{outcome.Served: 5}, false)
		if got := play(50, c.perSecond, c.overdue); got != c.want {
			t.Errorf("%s: the cause is %s, want %s", name, got, c.want)
		}
		if got := play(60, outcome.Counts{}, false); got != c.want {
			t.Errorf("%s: when the requests stop, the cause is %s, want %s", name, got, c.want)
		}
		if got := play(1, outcome.Counts{}, false); got != never {
			t.Errorf("%s: a minute later, the cause is still %s", name, got)
		}
	}
}

func TestQuietApplicationFailsAfterTenErrorsInARow(t *testing.T) {
	in, traffic := inputOf(shop.state(t)), hour.New(1, testTime)
	const requests, want = "xxxxxxxxxxx.xxxxxxxxxx", "---------FF----------F"
	got := ""
	for i, result := range requests {
		uptime := time.Duration(i) * 2 * hour.Every
		traffic.Tick(testTime.Add(uptime), uptime)
		traffic.Site(appid.Parse("/shop")).Add(map[rune]outcome.Kind{'x': outcome.WorkerError, '.': outcome.Served}[result], 0, nil)
		in.Members[0].Report.Applications = traffic.ApplicationErrors(testTime.Add(uptime), uptime)
		got += []string{"-", "F"}[len(Build(in).Workers.Failing)]
	}
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestProblemOfAFailingApplicationHasItsCause(t *testing.T) {
	counted := errorrate.Application{Context: "/shop"}
	counted.SetOutcomes(outcome.Counts{outcome.WorkerError: 50})
	in := inputOf(shop.state(t))
	in.Members[0].Report.Applications = []errorrate.Application{counted}
	if got := failingProblems(analyze(in)); len(got) != 1 || got[0].Cause != outcome.WorkerError.String() {
		t.Errorf("got %+v", got)
	}
}

func TestFailingApplicationsAreSortedAndExplained(t *testing.T) {
	in := inputOf(shop.state(t))
	for _, path := range []string{"/d", "/c", "/b", "/a"} {
		counted := errorrate.Application{Context: path, Workers: []string{"w10", "w9"}}
		counted.SetOutcomes(outcome.Counts{outcome.WorkerError: 50})
		in.Members[0].Report.Applications = append(in.Members[0].Report.Applications, counted)
	}
	var paths []string
	for _, p := range failingProblems(analyze(in)) {
		paths = append(paths, p.Context)
		wantEqual(t, "detail", p.Detail,
			p.Context+" is failing: 50 of 50 requests failed in the last minute, most recently on w9, w10; "+outcome.WorkerError.Meaning())
	}
	wantEqual(t, "order", paths, []string{"/a", "/b", "/c", "/d"})
}

// Clients have had 503 for a while, and too few have had 404 since. /blog has recovered from the same.
func TestUndeploymentDoesNotEndTheReportOfAnUnservedApplication(t *testing.T) {
	stopped := shop.worker("w9", "blue", "a.example", "/blog").
		app(fsm.OpRemove, "w2", "a.example", "/shop").app(fsm.OpStop, "w1", "a.example", "/shop")
	undeployed := stopped.app(fsm.OpRemove, "w1", "a.example", "/shop")
	const failing = "application_failing vanished: 38 of 48"
	for name, c := range map[string]struct {
		scenario
		isRemembered bool
		unserved     uint64
		want         string
	}{
		"still stopped":                {stopped, true, 30, "no_usable_worker stopped"},
		"stopped, and a rule rejects":  {stopped.rules(fsm.Rule{PathPrefix: "/shop", Action: "reject"}), true, 30, ""},
		"undeployed":                   {undeployed, true, 30, failing},
		"its worker has shut down":     {stopped.then(fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true}), true, 30, failing},
		"only another site has it":     {undeployed.worker("w3", "blue", "b.example", "/shop"), true, 30, failing},
		"just enough errors":           {undeployed, true, 2, "application_failing vanished: 10 of 20"},
		"too few errors":               {undeployed, true, 1, ""},
		"the other worker has started": {stopped.app(fsm.OpEnable, "w1", "a.example", "/shop"), true, 30, ""},
		"retired":                      {undeployed, false, 30, ""},
		"taken out of service":         {undeployed.operator(fsm.OpHold, "", "/shop"), true, 30, ""},
	} {
		counted := []errorrate.Application{{Context: "/shop", Host: "a.example"}, {Context: "/blog", Host: "a.example"}}
		for i := range counted {
			counted[i].SetOutcomes(outcome.Counts{outcome.Served: 10, outcome.WorkerError: 4, outcome.NoWorker: c.unserved, outcome.Vanished: 4})
		}
		in := inputOf(c.state(t))
		in.Members[1].Report.Applications = counted
		if c.isRemembered {
			in.Undeployed = []appid.ID{appid.Parse("a.example/shop")}
		}
		status, got := Build(in), ""
		for _, p := range status.Problems {
			if p.Code == problem.NoUsableWorker || p.Code == problem.ApplicationFailing {
				got += p.Code + " " + p.Cause
			}
		}
		for _, f := range status.Workers.Failing {
			got += fmt.Sprintf(": %d of %d", f.Errors, f.Requests)
		}
		wantEqual(t, name, got, c.want)
	}
}
