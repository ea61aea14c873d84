package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
)

// drainOfOps is the drain that scenario.operator creates.
var drainOfOps = api.Hold{Mode: "drain", By: "ops", Since: time.UnixMilli(3000).UTC()}

func TestDrainOfAnAbsentWorkerKeepsItsDomainAndZone(t *testing.T) {
	s := zonedShop.workerIn("b", "w3", "a.example", "/shop")
	s[len(zonedShop)].Config.Domain = "rack"
	s = s.operator(fsm.OpDrain, "w1", "").operator(fsm.OpDrain, "w3", "")
	for name, op := range map[string]fsm.Op{"expired": fsm.OpExpire, "shut down": fsm.OpRemove} {
		in := inputOf(s.then(fsm.Command{Op: op, Route: "w3", Whole: op == fsm.OpRemove}).state(t))
		list, _ := in.Workers(raftnode.Applied{State: in.State}, nil)
		wantEqual(t, name, list.Away, []api.Away{{Route: "w3", Hold: drainOfOps, Domain: "rack", Zone: "b"}})
		wantEqual(t, name+": workers", len(list.Workers), 2)
	}
}

func TestDrainHasAnAliasOnlyIfItsWorkerHasSeveralSites(t *testing.T) {
	s := shop.app(fsm.OpEnable, "w1", "b.example", "/shop")
	for _, worker := range []fsm.JVMRoute{"w1", "w2"} {
		s = s.then(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: worker, Context: "/shop", Alias: "a.example"})
	}
	wantEqual(t, "drains", Build(inputOf(s.state(t))).Workers.Holds, []api.Intent{
		{Route: "w1", Context: "/shop", Alias: "a.example", Hold: drainOfOps},
		{Route: "w2", Context: "/shop", Hold: drainOfOps},
	})
}

func TestWorkerListHasTheOutagesAndShortagesOfTheStatus(t *testing.T) {
	s := shop.lost("w3", "a.example", "/api").settings(func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 3}} })
	in := inputOf(s.state(t))
	in.Members[1].Reachable = false
	list, _ := in.Workers(raftnode.Applied{State: in.State}, nil)
	sums := Build(in).Workers
	wantEqual(t, "outages", list.Outages, sums.Outages)
	wantEqual(t, "shortages", list.Shortages, sums.Shortages)
	wantEqual(t, "unavailable", list.Unavailable, sums.Unavailable)
	wantEqual(t, "unasked about a reachable worker", list.Workers[0].Unasked, nil)
}

func TestWorkerListFollowsARoutingTableThatIsNewerThanTheState(t *testing.T) {
	in := inputOf(shop.app(fsm.OpEnable, "w1", "a.example", "/api").state(t))
	list, _ := in.Workers(raftnode.Applied{State: shop.state(t)}, nil)
	wantEqual(t, "contexts", len(list.Workers[0].Contexts), 2)
}
