package clusterstatus

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
)

var undeployedShop = scenario{}.worker("w1", "blue", "a.example", "/shop").app(fsm.OpEnable, "w1", "a.example", "/blog").app(fsm.OpRemove, "w1", "a.example", "/shop")

func waitForShop(in *Input) {
	in.Undeployed = []appid.ID{appid.Parse("a.example/shop")}
	in.Members[1].Report.Waiting = map[string]int{"a.example/shop": 2}
	in.Members[0].Report.Waiting = map[string]int{"a.example/shop": 3}
}

func TestWaitingRequestsAreAProblemOnlyIfNothingElseReportsTheApplication(t *testing.T) {
	for name, c := range map[string]struct {
		state                 scenario
		isUnproven, isProblem bool
	}{
		"undeployed": {undeployedShop, false, true},
		"stopped":    {undeployedShop.app(fsm.OpStop, "w1", "a.example", "/shop"), false, false},
		"running":    {undeployedShop.app(fsm.OpEnable, "w1", "a.example", "/shop"), false, false},
		"unproven":   {undeployedShop.app(fsm.OpEnable, "w1", "a.example", "/shop"), true, true},
	} {
		in := problemCase{"", c.state, waitForShop}.input(t)
		in.Table.Node("w1").AwaitsStatus.Store(c.isUnproven)
		status := Build(in)
		if got := fmt.Sprint(status.Waiting); got != "[{a.example /shop 5}]" {
			t.Errorf("%s: the waiting requests are %s", name, got)
		}
		if slices.Contains(codesOf(status.Problems), problem.RequestsWaiting) != c.isProblem {
			t.Errorf("%s: got %v", name, codesOf(status.Problems))
		}
	}
}
