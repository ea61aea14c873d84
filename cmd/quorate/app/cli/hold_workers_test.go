package cli

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func declaredZone() stub {
	return on(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.voters", Value: "3"}, {Key: "shared.zones", Value: "- name: dc1"}}})
}

// groupMember puts a worker in the domain blue and the zone dc1.
func groupMember(w api.Worker) api.Worker {
	w.Domain, w.Zone = "blue", "dc1"
	return w
}

func TestGroupIsSortedAndWarnsOnlyBeforeAWithdrawal(t *testing.T) {
	list := api.Workers{
		Workers: []api.Worker{
			groupMember(shopWorker("w10", "a.example", "www.example")), groupMember(shopWorker("w2", "b.example")),
			groupMember(api.Worker{Route: "w3"}), shopWorker("other", "c.example"), {Route: "empty"},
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
		g, output := stubs{declaredZone(), on(api.ListWorkers, list), on(api.GetStatus, "{}")}.connect()
		names, err := c.target.selectWorkers(t.Context(), g, nil, c.orAway)
		if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		wantText(t, names, c.names)
		wantText(t, output, c.output)
	}
}

func TestGroupWithoutWorkersIsExplained(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"hold --zone dc1", nil, 1, "quorate: lb1: refused\n"},
		{"hold --domain blue", nil, 1, "quorate: lb1: refused\n"},
		{"hold --zone dc1", stubs{declaredZone(), listing(shopWorker("w1"))}, 1, "quorate: --zone: no worker of the cluster is in the zone \"dc1\", or in any other\n"},
	})
}

func TestOnlyTheDrainOfAZoneSkipsHeldWorkers(t *testing.T) {
	held, draining := groupMember(shopWorker("w1")), groupMember(shopWorker("w2"))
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
		g, _ := stubs{on(api.GetStatus, "{}"), declaredZone(), listing(held, draining)}.connect()
		target := holdTarget{group: c.group}
		fail := func() error { return errors.New(target.worker) }
		wantText(t, target.withdrawEach(t.Context(), g, c.op, nil, fail), c.first)
	}
}

func TestDryRunOfAHoldDescribesItsEffect(t *testing.T) {
	const fine = ". Every affected application would remain available.\n"
	runStubbed(t, []stubbedCommand{
		{"hold w1 w2 --dry-run", stubs{on(api.HoldWorker, ifSent(`["w1","w2"]`, "{}"))}, 0, "Dry run of the hold of w1" + fine + "Dry run of the hold of w2" + fine},
		{"hold w1 --dry-run", stubs{on(api.HoldWorker, api.Drain{Unserved: []string{"/shop"}})}, 0, "Dry run of the hold of w1. New sessions would fail for /shop.\n"},
		{"hold --context /shop --dry-run", stubs{on(api.HoldApplication, "{}")}, 0, "Dry run of the hold of /shop on all workers. New sessions would fail.\n"},
	})
}

func TestPermissionIsCheckedOnceForEachBalancer(t *testing.T) {
	registered := []api.Worker{{Route: "a1", Balancer: "a"}, {Route: "a2", Balancer: "a"}, {Route: "b1", Balancer: "b"}}
	got := oneOfEachBalancer([]string{"a1", "gone1", "a2", "gone2", "b1"}, registered)
	wantText(t, got, "[a1 gone1 gone2 b1]")
}
