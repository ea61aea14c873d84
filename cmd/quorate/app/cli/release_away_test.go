package cli

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestReleaseOfAGroupFindsAbsentWorkersInTheHistory(t *testing.T) {
	now := api.Workers{Away: []api.Away{{Route: "member"}, {Route: "green"}, {Route: "live"}, {Route: "lost"}, {Route: "recent", Domain: "blue"}}}
	past := api.Workers{At: "2026-11-24T21:00:00Z", Workers: []api.Worker{
		{Route: "member", Domain: "blue", Balancer: "staging"},
		{Route: "green", Domain: "green", Balancer: "staging"},
		{Route: "live", Domain: "blue", Balancer: "production"},
	}}
	g, output := stubs{on(api.ListWorkers, now, past)}.connect()
	target := holdTarget{group: workerGroup{domain: "blue", balancer: "staging"}}
	names, err := target.selectWorkers(t.Context(), g, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, names, "[member]")
	wantText(t, output, "... no known domain: lost. Release them by name...\n... no known balancer: recent. Release them by name...\n")
}

func TestReleaseOfAGroupFindsAnUndeployedSiteBesideAnother(t *testing.T) {
	undeployed, other := groupMember(shopWorker("w1", "b.example")), groupMember(shopWorker("w2", "b.example"))
	other.Contexts[0].Hold = &api.Hold{Mode: "drain"}
	var status api.Status
	status.Workers.Holds = []api.Intent{{Route: "w1", Context: "/shop"}, {Route: "w2", Context: "/shop"}}
	g, _ := stubs{listing(undeployed, other), on(api.GetStatus, status)}.connect()
	target := holdTarget{group: workerGroup{domain: "blue"}, Path: "/shop", Alias: "a.example"}
	names, err := target.selectWorkers(t.Context(), g, nil, true)
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, names, "[w1]")
}
