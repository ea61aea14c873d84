package deploy

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestGroupIsSortedAndWarnsOnlyBeforeAWithdrawal(t *testing.T) {
	list := api.Workers{
		Workers: []api.Worker{
			clitest.GroupMember(clitest.ShopWorker("w10", "a.example", "www.example")), clitest.GroupMember(clitest.ShopWorker("w2", "b.example")),
			clitest.GroupMember(api.Worker{Route: "w3"}), clitest.ShopWorker("other", "c.example"), {Route: "empty"},
		},
		Away: []api.Away{{Route: "w4", Context: "/shop", Domain: "blue", Zone: "dc1"}},
	}
	const scope = "quorate: warning: this affects all applications at /shop: a.example/shop, b.example/shop\n"
	blue, dc1 := workerGroup{domain: "blue"}, workerGroup{zone: "dc1"}
	for _, c := range []struct {
		target        holdTarget
		orAway        bool
		names, output string
	}{
		{holdTarget{group: blue}, false, "[w2 w3 w10]", ""},
		{holdTarget{group: dc1}, true, "[w2 w3 w4 w10]", ""},
		{holdTarget{group: blue, Path: "/shop"}, false, "[w2 w10]", scope},
		{holdTarget{group: blue, Path: "/shop"}, true, "[w2 w3 w4 w10]", ""},
		{holdTarget{group: blue, Path: "/shop", Alias: "a.example"}, false, "[w10]", ""},
		{holdTarget{group: dc1, Path: "/shop"}, false, "[w2 w10]", "...count for --keep: other\n" + scope},
	} {
		g, output := clitest.Stubs{clitest.DeclaredZone(), clitest.On(api.ListWorkers, list), clitest.On(api.GetStatus, "{}")}.Connect()
		names, err := c.target.selectWorkers(t.Context(), g, nil, c.orAway)
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		clitest.WantText(t, names, c.names)
		clitest.WantText(t, output, c.output)
	}
}

func TestOnlyTheDrainOfAZoneSkipsHeldWorkers(t *testing.T) {
	held, draining := clitest.GroupMember(clitest.ShopWorker("w1")), clitest.GroupMember(clitest.ShopWorker("w2"))
	held.Hold, draining.Hold = &api.Hold{Mode: "hold"}, &api.Hold{Mode: "drain"}
	for _, c := range []struct {
		op    *intent
		group workerGroup
		first string
	}{
		{drainIntent, workerGroup{zone: "dc1"}, "w2"},
		{holdIntent, workerGroup{zone: "dc1"}, "w1"},
		{drainIntent, workerGroup{domain: "blue"}, "w1"},
	} {
		g, _ := clitest.Stubs{clitest.On(api.GetStatus, "{}"), clitest.DeclaredZone(), clitest.Listing(held, draining)}.Connect()
		target := holdTarget{group: c.group}
		fail := func() error { return errors.New(target.Worker) }
		clitest.WantText(t, target.withdrawEach(t.Context(), g, c.op, nil, fail), c.first)
	}
}

func TestPermissionIsCheckedOnceForEachBalancer(t *testing.T) {
	registered := []api.Worker{{Route: "a1", Balancer: "a"}, {Route: "a2", Balancer: "a"}, {Route: "b1", Balancer: "b"}}
	got := oneOfEachBalancer([]string{"a1", "gone1", "a2", "gone2", "b1"}, registered)
	clitest.WantText(t, got, "[a1 gone1 gone2 b1]")
}
