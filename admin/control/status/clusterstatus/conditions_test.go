package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
)

func TestConditionsHaveTheOutagesOfThisReplicaAndOtherProblems(t *testing.T) {
	unavailable := func(why string) []api.Event {
		return []api.Event{{Op: observation.Unavailable, Context: "/shop", Alias: "a.example", Detail: why}}
	}
	for name, c := range map[string]struct {
		scenario
		change func(*Input)
		want   []api.Event
	}{
		"this replica is cut off": {shop, func(in *Input) { loseWorkers(in, 0, "w1", "w2") }, unavailable("w1 unreachable, w2 unreachable")},
		"another is cut off":      {shop, func(in *Input) { loseWorkers(in, 1, "w1", "w2") }, nil},
		"the last worker expired": {scenario{}.lost("w1", "a.example", "/shop"), nil, unavailable("its last worker, w1, expired")},
		"drained on all workers":  {shop.operator(fsm.OpDrain, "", "/shop"), nil, unavailable("drained on all workers by ops")},
		"down after registering":  {shop.down("w1").down("w2"), func(in *Input) { in.Now = time.UnixMilli(in.State.Time()) }, unavailable("w1 down, w2 down")},
		"only an alias is unserved": {shop.worker("w3", "blue", "a.example,b.example", "/shop").down("w3"), nil, []api.Event{{
			Op: observation.Problem, Code: problem.AliasUnserved, Context: "/shop", Alias: "b.example", Detail: "no available worker for /shop on b.example: w3 down"}}},
	} {
		wantEqual(t, name, Conditions(problemCase{scenario: c.scenario, change: c.change}.input(t), nil), c.want)
	}
}
