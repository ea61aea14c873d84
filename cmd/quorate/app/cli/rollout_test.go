package cli

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/testenv"
)

func TestRolloutCommands(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	runAgainst(s, "rollout status").want(t, 0, "There are no rollouts.")
	// addVersions registers the workers NAME-old and NAME-new of the application /NAME.
	addVersions := func(t *testing.T, name string) {
		addWorkers(t, s, "/"+name, "blue", name+"-old")
		addWorkers(t, s, "/"+name, "green", name+"-new")
	}

	t.Run("the flags override the default plan", func(t *testing.T) {
		addVersions(t, "flags")
		for flags, want := range map[string]api.RolloutPlan{
			"": {Steps: []int{5, 25, 50, 100}, Interval: new(300.0), MinRequests: new(200), MaxErrorIncrease: new(0.02),
				OnFailure: new("drain"), PreviewClients: []string{}, PreviewCookie: new("")},
			"--steps 10,100 --interval 90s --min-requests 0 --max-error-increase 0.5 --on-failure hold --preview-clients 192.0.2.1 --preview-cookie qa=1": {
				Steps: []int{10, 100}, Interval: new(90.0), MinRequests: new(0), MaxErrorIncrease: new(0.5),
				OnFailure: new("hold"), PreviewClients: []string{"192.0.2.1/32"}, PreviewCookie: new("qa=1")},
		} {
			var got api.Rollout
			result := runAgainst(s, "rollout start /flags --to-workers flags-new --manual --reuse-workers --reason v2 --no-wait -o json "+flags)
			result.decode(t, &got)
			if !reflect.DeepEqual(got.RolloutPlan, want) || got.Target != "flags-new" || !got.Manual || got.Reason != "v2" {
				t.Errorf("with %q: %s", flags, result.stdout)
			}
			runAgainst(s, "rollout rollback /flags").want(t, 0)
		}
	})

	t.Run("an invalid request exits with 2, unlike a rollback", func(t *testing.T) {
		addVersions(t, "invalid")
		for _, command := range []string{"start /invalid", "start /invalid --to green --to-workers a", "start /invalid --to green --steps 5,50",
			"start /none --to green", "status --wait"} {
			runAgainst(s, "rollout "+command).want(t, 2)
		}
		runAgainst(s, "rollout status /invalid").want(t, 1, "no rollout")
		runAgainst(s, "rollout pause /invalid").want(t, 1, "no rollout")
	})

	t.Run("each state suggests the next command", func(t *testing.T) {
		addVersions(t, "shop")
		for _, step := range []struct{ command, progress, next string }{
			{"start /shop --to green --steps 50,100 --manual --no-wait", "running at 0%", "rollout promote /shop"},
			{"promote /shop", "running at 50%", "rollout promote /shop"},
			{"pause /shop", "paused at 50%", "rollout resume /shop"},
			{"status /shop/", "paused at 50%", "rollout resume /shop"},
			{"resume /shop", "running at 50%", "rollout promote /shop"},
			{"promote /shop", "running at 100%", "rollout promote /shop"},
			{"promote /shop", "complete at 100%", "rollout finish /shop"},
			{"status /shop --wait", "complete at 100%", "rollout rollback /shop"},
			{"finish /shop", "finished", "No new sessions for shop-old"},
		} {
			runAgainst(s, "rollout "+step.command).want(t, 0, step.progress, step.next)
		}
		wantNotLive(t, s, "shop-old/shop")
	})

	t.Run("waiting for a rollout that is finished ends with its result", func(t *testing.T) {
		for name, c := range map[string]struct {
			action string
			code   int
		}{"won": {"promote", 0}, "lost": {"rollback", 1}} {
			addVersions(t, name)
			waiting := make(chan commandResult, 1)
			go func() { waiting <- runAgainst(s, "rollout start /"+name+" --to green --manual --steps 100") }()
			testenv.Eventually(t, "the rollout has started", func() bool { return runAgainst(s, "rollout status /"+name).code == 0 })
			runAgainst(s, "rollout "+c.action+" /"+name).want(t, 0)
			runAgainst(s, "rollout finish /"+name).want(t, 0)
			(<-waiting).want(t, c.code)
		}
	})

	t.Run("the deadline rolls back a version that never starts", func(t *testing.T) {
		addWorkers(t, s, "/late", "blue", "late-old")
		runAgainst(s, "rollout start /late --to green --deadline 1ms").want(t, 1, "the deadline has passed while no worker of green is available")
	})

	t.Run("waiting ends with exit code 1 after a rollback", func(t *testing.T) {
		addVersions(t, "bad")
		waiting := make(chan commandResult, 1)
		go func() { waiting <- runAgainst(s, "rollout start /bad --to green --manual") }()
		testenv.Eventually(t, "the rollout has started", func() bool { return runAgainst(s, "rollout status /bad").code == 0 })
		runAgainst(s, "rollout rollback /bad --reason slow").want(t, 0)
		(<-waiting).want(t, 1, "rolled back from green", `: "slow"`)

		var list api.Rollouts
		runAgainst(s, "rollout status /bad -o json").decode(t, &list)
		if len(list.Rollouts) != 1 || list.Rollouts[0].State != "rolled_back" {
			t.Errorf("the rollouts are %+v", list.Rollouts)
		}
		runAgainst(s, "rollout finish /bad").want(t, 0, "No new sessions for bad-new")
	})
}
