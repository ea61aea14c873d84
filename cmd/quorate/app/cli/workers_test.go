package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/test/clitest"
)

func TestFilterByWorkerOmitsOtherApplications(t *testing.T) {
	list := api.Workers{
		Workers:     []api.Worker{{Route: "w1"}, {Route: "w2"}},
		Unavailable: []api.Unavailable{{Context: "/own", Workers: []string{"w1"}}, {Context: "/other", Workers: []string{"w2"}}},
	}
	if err := filterByWorker(&list, "w1"); err != nil || len(list.Unavailable) != 1 || list.Unavailable[0].Context != "/own" {
		t.Errorf("got %+v and error %v, want only /own", list.Unavailable, err)
	}
}

func TestWorkersShowsOnlyTheNamedWorker(t *testing.T) {
	replica := clitest.Stubs{clitest.On(api.ListWorkers, api.Workers{
		Workers:     []api.Worker{clitest.ShopWorker("list")},
		Away:        []api.Away{{Route: "w2", Hold: api.Hold{Mode: "hold", By: "ops"}}},
		Refused:     []api.RefusedWorker{{Worker: "w3", Source: "192.0.2.3", Why: "bad port"}},
		AwayWeights: map[string]*api.Weight{"w4": {}},
	})}
	const away = "w2 is not registered: hold by ops.\n  To release: quorate release w2\n"
	runStubbed(t, []stubbedCommand{
		{"workers w2", replica, 0, away},
		{"workers list w2", replica, 0, away},
		{"workers w3", replica, 0, "w3 from 192.0.2.3 was rejected: bad port.\n"},
		{"workers w3 -o json", replica, 0, "{...bad port...}\n"},
		{"workers w4 -o json", replica, 0, "{...\"w4\":...}\n"},
		{"workers w9", replica, 1, "quorate: workers: no worker \"w9\"; known names: list\n"},
	})
}

func TestEarlierWorkersNeedAReplicaThatKnowsThem(t *testing.T) {
	past := api.Workers{Index: 7, At: "2026-11-24T21:00:00Z", VacantHosts: []string{"a.example"}}
	runStubbed(t, []stubbedCommand{
		{"workers --at 7", clitest.Stubs{clitest.On(api.ListWorkers, clitest.IfSent("at=7", past))}, 0,
			"at index 7, 2026-11-24 21:00:00 UTC\nthe remembered host name a.example has no worker\n0 workers, 0 available\n"},
	})
}

func TestStopAdviceWarnsOnlyOfSessionsThatOutlastTheDrain(t *testing.T) {
	const drained = "Drained: the worker can be stopped now. Idle for 2m.\n"
	for want, progress := range map[string]api.Drain{
		"":      {},
		drained: {Hold: &api.Hold{Mode: "drain"}, Idle: 120, Sessions: &api.DrainSessions{Timeout: 60}},
		drained + "Note: idle sessions may still exist...\n": {Hold: &api.Hold{Mode: "drain", Idle: 60}, Idle: 120, UntimedSessions: []string{"/shop"}},
	} {
		g, output := clitest.Stubs{clitest.On(api.GetWorkerDrain, progress)}.Connect()
		printStopAdvice(t.Context(), g, "w1")
		clitest.WantText(t, output, want)
	}
}

func TestUnobservedWorkersAreCountedAsUnknown(t *testing.T) {
	available, unknown, held := api.Worker{Usable: true}, api.Worker{Usable: true, Unobserved: true}, api.Worker{Unobserved: true}
	clitest.WantText(t, view.CountWorkers([]api.Worker{available, held}), "2 workers, 1 available")
	clitest.WantText(t, view.CountWorkers([]api.Worker{unknown, held}), "2 workers, 1 unknown")
	clitest.WantText(t, view.CountWorkers([]api.Worker{available, unknown}), "2 workers, 1 available, 1 unknown")
}

func TestDetailsOfAWorkerIncludeAllThatConcernsIt(t *testing.T) {
	w := clitest.ShopWorker("w1")
	w.Provisional, w.Hold = true, &api.Hold{Mode: "drain"}
	list := api.Workers{Workers: []api.Worker{w}, Refused: []api.RefusedWorker{{Worker: "w1", Why: "bad port"}}}
	addr := clitest.Stubs{clitest.On(api.ListWorkers, list), clitest.On(api.GetWorkerDrain, api.Drain{Hold: w.Hold, Idle: 120})}.Start(t)
	runOffline("workers w1 --addr "+addr).want(t, 0, "provisional:", "To release:", "can be stopped now", "was rejected: bad port")
	runOffline("workers --at nonsense --addr "+addr).want(t, 2, "--at")
}

func TestWorkersQualifyAStandbyOnlyDuringARollout(t *testing.T) {
	for _, rollouts := range [][]api.Rollout{nil, {{}}} {
		var output strings.Builder
		printWorkers(&output, &api.Workers{Workers: []api.Worker{{Route: "w1", Status: "standby"}}, Rollouts: rollouts}, false)
		if strings.Contains(output.String(), "keeps its share") != (rollouts != nil) {
			t.Error(&output)
		}
	}
}
