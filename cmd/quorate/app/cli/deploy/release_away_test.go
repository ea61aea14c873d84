package deploy

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestReleaseOfAGroupFindsAbsentWorkersInTheHistory(t *testing.T) {
	now := api.Workers{Away: []api.Away{{Route: "member"}, {Route: "green"}, {Route: "live"}, {Route: "lost"}, {Route: "recent", Domain: "blue"}}}
	past := api.Workers{At: "2026-11-24T21:00:00Z", Workers: []api.Worker{
		{Route: "member", Domain: "blue", Balancer: "staging"},
		{Route: "green", Domain: "green", Balancer: "staging"},
		{Route: "live", Domain: "blue", Balancer: "production"},
	}}
	g, output := clitest.Stubs{clitest.On(api.ListWorkers, now, past)}.Connect()
	target := holdTarget{group: workerGroup{domain: "blue", balancer: "staging"}}
	names, err := target.selectWorkers(t.Context(), g, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WantText(t, names, "[member]")
	clitest.WantText(t, output, "... no known domain: lost. Release them by name...\n... no known balancer: recent. Release them by name...\n")
}

func TestReleaseOfAGroupFindsAnUndeployedSiteBesideAnother(t *testing.T) {
	undeployed, other := clitest.GroupMember(clitest.ShopWorker("w1", "b.example")), clitest.GroupMember(clitest.ShopWorker("w2", "b.example"))
	other.Contexts[0].Hold = &api.Hold{Mode: "drain"}
	var status api.Status
	status.Workers.Holds = []api.Intent{{Route: "w1", Context: "/shop"}, {Route: "w2", Context: "/shop"}}
	g, _ := clitest.Stubs{clitest.Listing(undeployed, other), clitest.On(api.GetStatus, status)}.Connect()
	target := holdTarget{group: workerGroup{domain: "blue"}, Path: "/shop", Alias: "a.example"}
	names, err := target.selectWorkers(t.Context(), g, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WantText(t, names, "[w1]")
}
