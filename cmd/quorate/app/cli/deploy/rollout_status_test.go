package deploy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
)

func TestHostSelectsTheRolloutsOfItsWorkers(t *testing.T) {
	for _, c := range []struct {
		alias  string
		worker api.Worker
		want   int
	}{
		{"a.example", clitest.ShopWorker("new", "a.example", "www.example"), 1},
		{"a.example", clitest.ShopWorker("other", "a.example", "www.example"), 0},
		{"a.example", clitest.ShopWorker("new", "www.example"), 0},
		{"", clitest.ShopWorker("new", "*"), 0},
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
			w := clitest.ShopWorker(name)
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
		g, output := clitest.Stubs{clitest.On(api.ListRollouts, stopped, stopped, "{}"), clitest.On(api.ListWorkers, 503)}.Connect()
		clitest.WantText(t, followRollout(t.Context(), g, &r), "lb1: refused")
		clitest.WantText(t, output, `Rollout of /shop: running ...
slow; new version: no requests
The new version is in doubt: slow.
To undo it: quorate rollout rollback /shop
`)
	})
}

func TestRolloutStatusReportsAmbiguity(t *testing.T) {
	sites := []api.Rollout{{Context: "/", Alias: "a.example", Application: "a.example/"}, {Context: "/", Alias: "b.example", Application: "b.example/"}}
	g, _ := clitest.Stubs{clitest.On(api.ListRollouts, api.Rollouts{Rollouts: sites})}.Connect()
	clitest.WantText(t, showRollouts(t.Context(), g, []string{"/"}, "", true), "...specify one: a.example/, b.example/")
	if got := rolloutsOfHost(sites, "b.example", nil); len(got) != 1 || got[0].Alias != "b.example" {
		t.Errorf("without workers, b.example has the rollouts %+v", got)
	}
}

func TestRolloutShowsItsDeadlineAndSortedCommands(t *testing.T) {
	r := api.Rollout{Context: "/shop", State: "paused", Deadline: new(time.Now()), Overrule: "overrule"}
	clitest.WantText(t, describeRollout(&r), `Rollout of /shop: paused ...
  New version (no workers): no requests
  Old version (no workers): no requests
  Deadline: ...
To continue anyway: overrule
To continue: quorate rollout resume /shop
To undo it: quorate rollout rollback /shop`)
}

func TestFollowingARolloutIgnoresItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := api.Rollout{ID: 1, Context: "/shop", State: "paused", New: api.RolloutVersion{Workers: []string{"new"}}, Old: api.RolloutVersion{Workers: []string{"old"}}}
		successor := api.Rollouts{Rollouts: []api.Rollout{{ID: 2, Context: "/shop", State: "rolled_back"}}}
		old := clitest.ShopWorker("old")
		old.Contexts[0].Path = "/api"
		g, output := clitest.Stubs{clitest.On(api.ListRollouts, 503, successor), clitest.Listing(old, clitest.ShopWorker("new"))}.Connect()
		if err := followRollout(t.Context(), g, &r); err != nil {
			t.Error(err)
		}
		clitest.WantText(t, output, "Rollout of /shop: paused ...\nlb1: refused\nRollout of /shop finished. No new sessions for old.\n")
	})
}

func TestRolloutShowsOtherApplicationsAndWarningsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := api.Rollout{Context: "/shop", State: "running", New: api.RolloutVersion{Workers: []string{"new"}},
			OtherApplications: []string{"/"}, Warnings: []string{"Warning: exposed."}}
		const want = "not part of this rollout: /\nWarning: exposed.\n"
		list := api.Rollouts{Rollouts: []api.Rollout{r}}
		g, output := clitest.Stubs{clitest.On(api.ListRollouts, list, list, "{}"), clitest.On(api.ListWorkers, 503)}.Connect()
		clitest.WantText(t, followRollout(t.Context(), g, &api.Rollout{Context: "/shop", State: "running"}), "lb1: refused")
		for _, text := range []string{output.String(), describeRollout(&r)} {
			if strings.Count(text, want) != 1 {
				t.Errorf("got %q, want %q once", text, want)
			}
		}
		r.State = "finished"
		clitest.WantText(t, describeRollout(&r), "...No new sessions for new.\nWarning: exposed.")
	})
}
