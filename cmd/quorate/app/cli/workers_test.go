package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestFilterByWorkerOmitsOtherApplications(t *testing.T) {
	list := admin.Workers{
		Workers:     []admin.Worker{{Route: "w1"}, {Route: "w2"}},
		Unavailable: []admin.Unavailable{{Context: "/own", Workers: []string{"w1"}}, {Context: "/other", Workers: []string{"w2"}}},
	}
	if err := filterByWorker(&list, "w1"); err != nil || len(list.Unavailable) != 1 || list.Unavailable[0].Context != "/own" {
		t.Errorf("got %+v and error %v, want only /own", list.Unavailable, err)
	}
}

func TestWorkersShowsOnlyTheNamedWorker(t *testing.T) {
	replica := stubs{on(admin.ListWorkers, admin.Workers{
		Workers:     []admin.Worker{shopWorker("list")},
		Away:        []admin.Away{{Route: "w2", Hold: admin.Hold{Mode: "hold", By: "ops"}}},
		Refused:     []admin.RefusedWorker{{Worker: "w3", Source: "192.0.2.3", Why: "bad port"}},
		AwayWeights: map[string]*admin.Weight{"w4": {}},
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
	past := admin.Workers{Index: 7, At: "2026-11-24T21:00:00Z", VacantHosts: []string{"a.example"}}
	runStubbed(t, []stubbedCommand{
		{"workers --at 7", stubs{on(admin.ListWorkers, ifSent("at=7", past))}, 0,
			"at index 7, 2026-11-24 21:00:00 UTC\nthe remembered host name a.example has no worker\n0 workers, 0 available\n"},
	})
}

func TestStopAdviceWarnsOnlyOfSessionsThatOutlastTheDrain(t *testing.T) {
	const drained = "Drained: the worker can be stopped now. Idle for 2m.\n"
	for want, progress := range map[string]admin.Drain{
		"":      {},
		drained: {Hold: &admin.Hold{Mode: "drain"}, Idle: 120, Sessions: &admin.DrainSessions{Timeout: 60}},
		drained + "Note: idle sessions may still exist...\n": {Hold: &admin.Hold{Mode: "drain", Idle: 60}, Idle: 120, UntimedSessions: []string{"/shop"}},
	} {
		g, output := stubs{on(admin.GetWorkerDrain, progress)}.connect()
		g.printStopAdvice(t.Context(), "w1")
		wantText(t, output, want)
	}
}

func TestUnobservedWorkersAreCountedAsUnknown(t *testing.T) {
	available, unknown, held := admin.Worker{Usable: true}, admin.Worker{Usable: true, Unobserved: true}, admin.Worker{Unobserved: true}
	wantText(t, countWorkers([]admin.Worker{available, held}), "2 workers, 1 available")
	wantText(t, countWorkers([]admin.Worker{unknown, held}), "2 workers, 1 unknown")
	wantText(t, countWorkers([]admin.Worker{available, unknown}), "2 workers, 1 available, 1 unknown")
}

func TestDetailsOfAWorkerIncludeAllThatConcernsIt(t *testing.T) {
	w := shopWorker("w1")
	w.Provisional, w.Hold = true, &admin.Hold{Mode: "drain"}
	list := admin.Workers{Workers: []admin.Worker{w}, Refused: []admin.RefusedWorker{{Worker: "w1", Why: "bad port"}}}
	addr := stubs{on(admin.ListWorkers, list), on(admin.GetWorkerDrain, admin.Drain{Hold: w.Hold, Idle: 120})}.start(t)
	runOffline("workers w1 --addr "+addr).want(t, 0, "provisional:", "To release:", "can be stopped now", "was rejected: bad port")
	runOffline("workers --at nonsense --addr "+addr).want(t, 2, "--at")
}

func TestWorkersQualifyAStandbyOnlyDuringARollout(t *testing.T) {
	for _, rollouts := range [][]admin.Rollout{nil, {{}}} {
		var output strings.Builder
		printWorkers(&output, &admin.Workers{Workers: []admin.Worker{{Route: "w1", Status: "standby"}}, Rollouts: rollouts}, false)
		if strings.Contains(output.String(), "keeps its share") != (rollouts != nil) {
			t.Error(&output)
		}
	}
}
