package cli

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

func TestRolloutStatusListsAllSitesAtAPath(t *testing.T) {
	list := api.Rollouts{Rollouts: []api.Rollout{{Context: "/shop", State: "finished"}, {Context: "/shop", Alias: "a.example", State: "finished"}}}
	runStubbed(t, []stubbedCommand{
		{"rollout status /shop", stubs{on(api.ListRollouts, list)}, 0, "Rollout of /shop finished.\nRollout of a.example/shop finished.\n"},
		{"rollout status localhost/shop", stubs{on(api.ListRollouts, list)}, 0, "Rollout of /shop finished.\n"},
	})
}

func TestHostSelectsTheRolloutsOfItsWorkers(t *testing.T) {
	for _, c := range []struct {
		alias  string
		worker api.Worker
		want   int
	}{
		{"a.example", shopWorker("new", "a.example", "www.example"), 1},
		{"a.example", shopWorker("other", "a.example", "www.example"), 0},
		{"a.example", shopWorker("new", "www.example"), 0},
		{"", shopWorker("new", "*"), 0},
	} {
		all := []api.Rollout{{Context: "/shop", Alias: c.alias, New: api.RolloutVersion{Workers: []string{"new"}}}}
		if got := rolloutsOfHost(all, "www.example", []api.Worker{c.worker}); len(got) != c.want {
			t.Errorf("%+v: got %d rollouts", c, len(got))
		}
	}
}

func TestNewVersionWinsWithAnyOfItsWorkers(t *testing.T) {
	r := api.Rollout{Context: "/shop", Target: "green", New: api.RolloutVersion{Workers: []string{"new"}}, Old: api.RolloutVersion{Workers: []string{"old"}}}
	for names, want := range map[string]bool{"new other": true, "green": true, "other": false, "new old": false} {
		var list api.Workers
		for name := range strings.FieldsSeq(names) {
			w := shopWorker(name)
			w.Domain = name
			list.Workers = append(list.Workers, w)
		}
		if got := hasWon(&r, list); got != want {
			t.Errorf("%s: got %v, want %v", names, got, want)
		}
	}
}

func TestFollowingARolloutAdvisesOnceWhenDoubtStopsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := api.Rollout{Context: "/shop", State: "running", Waiting: "slow", Doubt: "slow"}
		stopped := api.Rollouts{Rollouts: []api.Rollout{r}}
		r.Waiting = "too few requests"
		g, output := stubs{on(api.ListRollouts, stopped, stopped, "{}"), on(api.ListWorkers, 503)}.connect()
		wantText(t, g.followRollout(t.Context(), &r), "lb1: refused")
		wantText(t, output, `Rollout of /shop: running ...
slow; new version: no requests
The new version is in doubt: slow.
To undo it: quorate rollout rollback /shop
`)
	})
}

func TestRolloutStatusReportsErrorsAndAmbiguity(t *testing.T) {
	runStubbed(t, []stubbedCommand{
		{"rollout status", nil, 1, "quorate: lb1: refused\n"},
		{"rollout status a.example/shop", stubs{on(api.ListRollouts, "{}")}, 1, "quorate: rollout status: no rollout of \"a.example/shop\"\n"},
	})
	sites := []api.Rollout{{Context: "/", Alias: "a.example", Application: "a.example/"}, {Context: "/", Alias: "b.example", Application: "b.example/"}}
	g, _ := stubs{on(api.ListRollouts, api.Rollouts{Rollouts: sites})}.connect()
	wantText(t, g.showRollouts(t.Context(), []string{"/"}, "", true), "...specify one: a.example/, b.example/")
	if got := rolloutsOfHost(sites, "b.example", nil); len(got) != 1 || got[0].Alias != "b.example" {
		t.Errorf("without workers, b.example has the rollouts %+v", got)
	}
}

func TestRolloutShowsItsDeadlineAndSortedCommands(t *testing.T) {
	r := api.Rollout{Context: "/shop", State: "paused", Deadline: new(time.Now()), Overrule: "overrule"}
	wantText(t, describeRollout(&r), `Rollout of /shop: paused ...
  New version (no workers): no requests
  Old version (no workers): no requests
  Deadline: ...
To continue anyway: overrule
To continue: quorate rollout resume /shop
To undo it: quorate rollout rollback /shop`)
}

func TestOnlyAStoppedRollHasAdvice(t *testing.T) {
	var output strings.Builder
	printRollLines(&output, []api.Roll{{}, {Failure: "timeout"}})
	wantText(t, &output, "Rolling deployment ... updated.\nRolling deployment ... stopped: timeout.\nTo continue, ... --abandon\n")
}

func TestFollowingARolloutIgnoresItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := api.Rollout{ID: 1, Context: "/shop", State: "paused", New: api.RolloutVersion{Workers: []string{"new"}}, Old: api.RolloutVersion{Workers: []string{"old"}}}
		successor := api.Rollouts{Rollouts: []api.Rollout{{ID: 2, Context: "/shop", State: "rolled_back"}}}
		old := shopWorker("old")
		old.Contexts[0].Path = "/api"
		g, output := stubs{on(api.ListRollouts, 503, successor), listing(old, shopWorker("new"))}.connect()
		if err := g.followRollout(t.Context(), &r); err != nil {
			t.Error(err)
		}
		wantText(t, output, "Rollout of /shop: paused ...\nlb1: refused\nRollout of /shop finished. No new sessions for old.\n")
	})
}

func TestRolloutShowsOtherApplicationsAndWarningsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := api.Rollout{Context: "/shop", State: "running", New: api.RolloutVersion{Workers: []string{"new"}},
			OtherApplications: []string{"/"}, Warnings: []string{"Warning: exposed."}}
		const want = "not part of this rollout: /\nWarning: exposed.\n"
		list := api.Rollouts{Rollouts: []api.Rollout{r}}
		g, output := stubs{on(api.ListRollouts, list, list, "{}"), on(api.ListWorkers, 503)}.connect()
		wantText(t, g.followRollout(t.Context(), &api.Rollout{Context: "/shop", State: "running"}), "lb1: refused")
		for _, text := range []string{output.String(), describeRollout(&r)} {
			if strings.Count(text, want) != 1 {
				t.Errorf("got %q, want %q once", text, want)
			}
		}
		r.State = "finished"
		wantText(t, describeRollout(&r), "...No new sessions for new.\nWarning: exposed.")
	})
}

func TestRolloutStatusExplainsWhyACanaryGetsNoVisitors(t *testing.T) {
	v := twoVersions{Server: servertest.Start(t), t: t}
	for _, name := range []string{"blue", "green"} {
		v.AddWorker(t, servertest.Worker{Name: name, Domain: name, Contexts: []string{"/", "/shop"}})
	}
	v.do("rollout start /shop --to green --manual --no-wait", "rollout promote /shop")
	for cause, remedy := range map[string]string{
		"drain green --context / --no-wait": "release green --context /",
		"workers weight green 0%":           "workers weight green 100%",
	} {
		v.do(cause)
		runAgainst(v.Server, "rollout status").want(t, 0, "`quorate "+remedy+" --addr "+v.Admin+"`")
		v.do(remedy)
		if got := runAgainst(v.Server, "rollout status").stdout; strings.Contains(got, "Warning") {
			t.Errorf("after %s: %s", remedy, got)
		}
	}
}
