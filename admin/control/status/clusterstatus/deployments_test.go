package clusterstatus

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

func rolloutInDoubt(step int, age time.Duration) api.Rollout {
	return api.Rollout{Context: "/shop", Step: step, Doubt: "a third gets 404", DoubtSince: testTime.Add(-age)}
}

func rollInDoubt(isSkipped bool) (r api.Roll) {
	r.Context, r.SkipJudgement, r.Doubt, r.DoubtSince = "/shop", isSkipped, "a third gets 404", testTime.Add(-time.Minute)
	return r
}

func TestDoubtIsNoProblemIfBriefOverruledOrOnlyOfTesters(t *testing.T) {
	in := Input{Now: testTime, Rolls: []api.Roll{{}, rollInDoubt(true)},
		Rollouts: []api.Rollout{rolloutInDoubt(1, 59*time.Second), rolloutInDoubt(0, time.Hour)}}
	if got := doubtProblems(&analysis{Input: &in}); got != nil {
		t.Errorf("got %v", got)
	}
}

// A releaseSeries replaces the workers of /shop again and again.
type releaseSeries struct {
	*testing.T
	state *fsm.State
}

// apply applies commands a minute after the previous ones.
func (r *releaseSeries) apply(commands ...fsm.Command) {
	next, results, err := fsm.Apply(r.state, fsm.Entry{Schema: r.state.Schema(), Time: r.state.Time() + 60_000, Commands: commands})
	if err != nil || slices.ContainsFunc(results, func(r fsm.Result) bool { return r.Code != fsm.OK }) {
		r.Fatal(results, err)
	}
	r.state = next
}

func (r *releaseSeries) start(domain string, workers ...fsm.JVMRoute) {
	for _, w := range workers {
		r.apply(fsm.Command{Op: fsm.OpConfig, Route: w, Config: &fsm.NodeConfig{Balancer: "b", Type: "http", Host: string(w), Port: 80, Domain: domain}},
			fsm.Command{Op: fsm.OpEnable, Route: w, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			fsm.Command{Op: fsm.OpStatus, Route: w, Load: 100})
	}
}

func (r *releaseSeries) stop(workers ...fsm.JVMRoute) {
	for _, w := range workers {
		r.apply(fsm.Command{Op: fsm.OpRemove, Route: w, Whole: true})
	}
}

// release rolls out to workers. With a domain, all but the first start after the rollout, as with an autoscaler.
func (r *releaseSeries) release(domain string, workers []fsm.JVMRoute) {
	next, early := fsm.Rollout{Path: "/shop", Balancer: "b", Domain: domain, Plan: fsm.RolloutPlan{Steps: []int{100}}}, 1
	if domain == "" {
		next.NewWorkers, early = slices.Sorted(slices.Values(workers)), len(workers)
	}
	r.apply(next.Command(fsm.RolloutStart, fsm.Figures{}))
	r.start(domain, workers[:early]...)
	started := r.state.Rollout("/shop")
	r.apply(started.Command(fsm.RolloutPromote, fsm.Figures{}), started.Command(fsm.RolloutFinish, fsm.Figures{}))
	r.start(domain, workers[early:]...)
}

func TestAfter500ReleasesAllWorkersServeAndOnlyAnOperatorsHoldIsListed(t *testing.T) {
	for _, c := range []struct{ names, domains int }{{7, 500}, {7, 2}, {7, 0}, {1500, 500}, {1500, 0}} {
		r := releaseSeries{t, scenario{}.state(t)}
		r.start("", "first", "held")
		r.apply(fsm.Command{Op: fsm.OpHold, Route: "held", By: "ops"})
		r.stop("held")
		old := []fsm.JVMRoute{"first"}
		for v := range 500 {
			var workers []fsm.JVMRoute
			for k := range 3 {
				workers = append(workers, fsm.JVMRoute(fmt.Sprint("w", (3*v+k)%c.names)))
			}
			domain := ""
			if c.domains > 0 {
				domain = fmt.Sprint("v", v%c.domains)
			}
			r.release(domain, workers)
			r.stop(old...)
			old = workers
			isDrained := func(w fsm.JVMRoute) bool { return r.state.Node(w).Context("", "/shop").Hold.Mode != fsm.HoldNone }
			if slices.ContainsFunc(workers, isDrained) {
				t.Fatalf("%+v: a worker of release %d is drained", c, v)
			}
		}
		holds := workerIntents(r.state)
		if len(holds) != 1 || holds[0].Route != "held" || (c.domains > 0 && len(r.state.Intents()) != 1) {
			t.Errorf("%+v: %d records, and the holds %v", c, len(r.state.Intents()), holds)
		}
	}
}

func TestLastingDoubtNamesTheApplicationAndTheReason(t *testing.T) {
	r := rolloutInDoubt(1, time.Minute)
	r.DoubtSince = r.DoubtSince.In(time.FixedZone("", 3600))
	a := reportsOf(nil, testTime)
	a.Rollouts = []api.Rollout{r}
	const summary = "the new version of /shop is in doubt"
	wantEqual(t, "problems", a.detect([]detector{doubtProblems}), []api.Problem{{Code: problem.RolloutInDoubt, Since: testTime.Add(-time.Minute),
		Context: "/shop", Application: "/shop", Summary: summary, Detail: summary + ": a third gets 404"}})
}
