package clusterstatus

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func TestHealthProblemsOmitHeldAndUnreachableWorkers(t *testing.T) {
	four := shop.worker("w3", "blue", "a.example", "/shop").worker("w4", "blue", "a.example", "/shop")
	in := inputOf(four.operator(fsm.OpHold, "w3", "").state(t))
	loseWorkers(in, 0, "w4")
	loseWorkers(in, 1, "w4")
	for i, n := range in.State.Nodes() {
		reportEverywhere(in, raftnode.Unhealthy{Route: n.Route, VHost: 1, Context: "/shop", State: route.HealthUnhealthy})
		in.Members[0].Report.Unhealthy[i].AllFailing = true // one replica's word is enough
	}
	var got [][2]string
	for _, p := range healthProblems(analyze(in)) {
		got = append(got, [2]string{p.Code, p.Worker})
	}
	wantEqual(t, "problems", got, [][2]string{{problem.AllChecksFailing, ""}, {problem.HealthCheckFailing, "w1"}, {problem.HealthCheckFailing, "w2"}})
}

func TestProblemsOfManyWorkersAreLimited(t *testing.T) {
	s := scenario{}.settings(func(s *fsm.Settings) { s.MaxContexts = 1 })
	m := raftnode.Member{Reachable: true}
	for i := range 25 {
		name := fsm.JVMRoute(fmt.Sprint("w", i))
		s = s.worker(name, "blue", "a.example", "/shop").app(fsm.OpEnable, name, "a.example", "/api")
		m.Report.Refused = append(m.Report.Refused, raftnode.Refused{Worker: fmt.Sprint("refused", i)})
		m.Report.Unhealthy = append(m.Report.Unhealthy, raftnode.Unhealthy{Route: name, VHost: 1, Context: "/shop", State: route.HealthOutlier})
	}
	in := inputOf(s.state(t))
	in.Members[1] = m
	counts := map[string]int{}
	for _, p := range Build(in).Problems {
		counts[p.Code]++
	}
	wantEqual(t, "problems", counts, map[string]int{problem.OverLimit: 10, problem.WorkerRefused: MaxRefused, problem.WorkerOutlier: maxHealthProblems})
}

func TestRunningRolloutIsNoProblem(t *testing.T) {
	canary := fsm.Rollout{Path: "/shop", Balancer: "blue", NewWorkers: []fsm.JVMRoute{"w2"}, Plan: fsm.DefaultRolloutPlan()}
	state := shop.then(canary.Command(fsm.RolloutStart, fsm.Figures{})).state(t)
	wantEqual(t, "problems", rolloutProblems(reportsOf(state, testTime)), nil)
}

func TestHealthProblemsExplainThatTheCheckIsIgnored(t *testing.T) {
	in := inputOf(shop.state(t))
	reportEverywhere(in, raftnode.Unhealthy{Route: "w1", VHost: 1, Context: "/shop", State: route.HealthUnhealthy, AllFailing: true})
	wantEqual(t, "detail", healthProblems(analyze(in))[0].Detail, "a.example/shop fails its health check on all workers "+
		"that accept new sessions in the balancer blue, so the check is ignored and traffic continues")
}

func TestRollbackByAnOperatorIsNoProblem(t *testing.T) {
	canary := fsm.Rollout{Path: "/shop", Balancer: "blue", NewWorkers: []fsm.JVMRoute{"w2"}, Plan: fsm.DefaultRolloutPlan()}
	started := shop.then(canary.Command(fsm.RolloutStart, fsm.Figures{}))
	rollBack := started.state(t).Rollout("/shop").Command(fsm.RolloutRollBack, fsm.Figures{})
	rollBack.Origin, rollBack.By = fsm.FromOperator, "ops"
	wantEqual(t, "problems", rolloutProblems(reportsOf(started.then(rollBack).state(t), testTime)), nil)
}
