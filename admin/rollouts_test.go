package admin

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// describeRollout implements Config.Rollout, with constant figures.
func describeRollout(_ *fsm.State, r *fsm.Rollout) api.Rollout {
	return api.Rollout{Context: string(r.Path), Target: r.Target(), State: r.State.String(), Percent: r.Percent(), Step: r.Step,
		Waiting: "requests", New: api.RolloutVersion{Requests: 20, Failures: 2}, Old: api.RolloutVersion{Requests: 90, Failures: 1}}
}

const startToBlue = `{"context": "localhost/shop", "to": "blue", "steps": [50, 100], "reason": "version 2"}`

func TestRolloutGoesThroughItsSteps(t *testing.T) {
	a := newTestAPI(t, nil)
	wantBody(a.call("GET /api/v1/rollouts", ""), api.Rollouts{Rollouts: []api.Rollout{}})
	want := decodeReply[api.RolloutResult](a.call("POST /api/v1/rollouts/start", startToBlue), 200)
	started := a.cluster.state().Rollout("/shop")
	wantEqual(t, "the result", want, api.RolloutResult{Rollout: describeRollout(nil, started), Index: 7, Unconfirmed: unconfirmed})
	wantEqual(t, "the author and the reason", []string{started.By, started.Reason}, []string{"ops", "version 2"})
	wantBody(a.call("GET /api/v1/rollouts", ""), api.Rollouts{Rollouts: []api.Rollout{want.Rollout}})

	for _, c := range []struct {
		action, state string
		step, percent int
	}{
		{"promote", "running", 1, 50},
		{"pause", "paused", 1, 50},
		{"resume", "running", 1, 50},
		{"promote", "running", 2, 100},
		{"promote", "complete", 2, 100},
	} {
		want.State, want.Step, want.Percent = c.state, c.step, c.percent
		wantBody(a.call("POST /api/v1/rollouts/"+c.action, `{"context": "/shop/"}`), want)
	}
	want.State, want.Waiting = "finished", ""
	wantBody(a.call("POST /api/v1/rollouts/finish", `{"context": "/shop"}`), want)
	list := decodeReply[api.Rollouts](a.call("GET /api/v1/rollouts", ""), 200)
	wantEqual(t, "the rollouts", list.Rollouts, []api.Rollout{})
	wantEqual(t, "the live workers and the others", [][]string{list.LiveVersions[0].Workers, list.LiveVersions[0].Others}, [][]string{{"app-1", "app-2"}, {"app-3"}})
}

func TestRollbackRecordsTheFiguresAndTheReason(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/shop", "reason": "slow"}`).wantStatus(200)
	r := a.cluster.state().Rollout("/shop")
	wantEqual(t, "the state", r.State, fsm.RolloutRolledBack)
	wantEqual(t, "the reason", r.Reason, "slow")
	wantEqual(t, "the figures", r.Figures, fsm.Figures{New: fsm.Outcomes{Requests: 20, Failures: 2}, Old: fsm.Outcomes{Requests: 90, Failures: 1}})
	a.call("POST /api/v1/rollouts/promote", `{"context": "/shop"}`).wantError(409, "")
}

func TestRolloutActionNeedsItsRolloutAtTheExpectedStep(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", `{"context": "/shop"}`).wantRejected(400, "to")
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	wantContains(t, a.call("POST /api/v1/rollouts/pause", `{"context": "/api"}`).wantRejected(404, "context").Detail, "/shop")
	a.call("POST /api/v1/rollouts/promote", `{"context": "/shop", "step": 0}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/promote", `{"context": "/shop", "step": 0}`).wantRejected(409, "step")
}

func TestRolloutDoesNotCountFailedWorkers(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Failed = func(*fsm.Command) []fsm.JVMRoute { return []fsm.JVMRoute{"app-3"} } // the old version
	})
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200) // a repair, which begins at its first step
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/shop"}`).wantError(409, "")
	a.call("POST /api/v1/rollouts/pause", `{"context": "/shop", "skip_judgement": true}`).wantRejected(400, "skip_judgement")
}

func TestDrainRoleCanOnlyPauseAndRollBack(t *testing.T) {
	a := newTestAPI(t, withTokens)
	for action, lowest := range map[string]string{
		"start": "admin", "resume": "admin", "promote": "admin", "finish": "admin", "pause": "drain", "rollback": "drain",
	} {
		for _, role := range []string{"view", "drain", "admin"} {
			r := a.callAs(role, "POST /api/v1/rollouts/"+action, "")
			allowed := role == lowest || role == "admin"
			wantEqual(t, action+" is allowed for "+role, r.Code != 401, allowed)
		}
	}
	a.callAs("view", "GET /api/v1/rollouts", "").wantStatus(200)
}

func TestRolloutIsDescribedInPhrases(t *testing.T) {
	r := api.Rollout{State: "paused", Percent: 25, Target: "green", Step: 2, Steps: []int{5, 25, 50, 100}}
	wantEqual(t, "progress", r.Progress(), "paused at 25% to green (step 2 of 4)")
	r.State = "rolled_back"
	wantEqual(t, "progress", r.Progress(), "rolled back from green")
	wantEqual(t, "figures", api.RolloutVersion{}.String(), "no requests")
	wantEqual(t, "figures", api.RolloutVersion{Requests: 200, Failures: 3}.String(), "3 of 200 requests failed (1.5%)")
}

func TestRolloutPhrasesMentionWhatIsUnusual(t *testing.T) {
	v := api.RolloutVersion{Requests: 100, ClientErrors: 4, Slow: 5, Hung: 2, Diverted: 1}
	wantEqual(t, "figures", v.String(), "0 of 100 requests failed (0.0%), 4 got 4xx, 3 slow, 2 hung, 1 more went to the old version")
	r := api.Rollout{State: "running", Target: "green", SkipJudgement: true, Steps: []int{100}}
	wantEqual(t, "progress", r.Progress(), "running at 0% to green (step 0 of 1) without judgement")
}

func TestRolloutOffersTheCommandsOfItsState(t *testing.T) {
	type commands = map[string]string
	const (
		undo      = "To undo it"
		undoLater = "To undo it, once an old worker is available"
		rollback  = "quorate rollout rollback /shop"
		promote   = "quorate rollout promote /shop"
		finish    = "quorate rollout finish /shop"
	)
	some := api.RolloutVersion{Workers: []string{"w1"}}
	for name, c := range map[string]struct {
		rollout api.Rollout
		want    commands
	}{
		"waiting for workers": {api.Rollout{}, commands{undo: rollback}},
		"running":             {api.Rollout{Step: 1, Old: some, New: some}, commands{undo: rollback, "To continue now": promote}},
		"no old worker":       {api.Rollout{Step: 1, New: some}, commands{undoLater: rollback, "To continue now": promote}},
		"old workers failed":  {api.Rollout{Old: some, ActualPercent: new(100)}, commands{undoLater: rollback}},
		"all workers gone":    {api.Rollout{Step: 1}, commands{"To end it": finish}},
		"manual":              {api.Rollout{Manual: true}, commands{undo: rollback, "To continue": promote}},
		"paused":              {api.Rollout{State: "paused"}, commands{undo: rollback, "To continue": "quorate rollout resume /shop"}},
		"in doubt":            {api.Rollout{New: some, Doubt: "slow", Overrule: promote}, commands{undo: rollback, "To continue anyway": promote}},
		"complete":            {api.Rollout{State: "complete"}, commands{undo: rollback, "To end it": finish}},
		"rolled back":         {api.Rollout{State: "rolled_back"}, commands{"To end it": finish}},
	} {
		c.rollout.Context = "/shop"
		wantEqual(t, name, c.rollout.Commands(), c.want)
	}
}

func TestRolloutActionWithAnImpactNeedsForceUnlessItRollsBack(t *testing.T) {
	var impact []string
	a := newTestAPI(t, func(c *Config) { c.Impact = func(_, _ *fsm.State) []string { return impact } })
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	impact = []string{"a.example/shop"}
	refusal := a.call("POST /api/v1/rollouts/promote", `{"context": "/shop"}`).wantRejected(409, "")
	wantContains(t, refusal.Detail, "would leave a.example/shop without a worker")
	forced := a.call("POST /api/v1/rollouts/promote", `{"context": "/shop", "force": true}`)
	wantEqual(t, "the impact", decodeReply[api.RolloutResult](forced, 200).Impact, impact)
	a.call("POST /api/v1/rollouts/rollback", `{"context": "/shop"}`).wantStatus(200)
}

func TestJudgementCanBeSkippedOnResume(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	a.call("POST /api/v1/rollouts/pause", `{"context": "/shop"}`).wantStatus(200)
	a.call("POST /api/v1/rollouts/resume", `{"context": "/shop", "skip_judgement": true}`).wantStatus(200)
	wantEqual(t, "the judgement is skipped", a.cluster.state().Rollout("/shop").SkipsJudgement, true)
}

func TestRolloutsAtOnePathAreToldApart(t *testing.T) {
	a := newTestAPI(t, func(c *Config) {
		c.Rollout = func(_ *fsm.State, r *fsm.Rollout) api.Rollout {
			return api.Rollout{ID: r.ID, Alias: r.Alias, State: r.State.String()}
		}
	})
	act := func(action, body string) string {
		r := decodeReply[api.RolloutResult](a.call("POST /api/v1/rollouts/"+action, body), 200)
		return r.Alias + " " + r.State
	}
	a.cluster.addWorker(t, "w1", "shop", "localhost", "/wiki")
	a.cluster.addWorker(t, "w2", "shop", "b.example", "/wiki")
	wantEqual(t, "the first", act("start", `{"context": "localhost/wiki", "to": "green"}`), " running")
	wantEqual(t, "the second", act("start", `{"context": "b.example/wiki", "to": "green"}`), "b.example running")
	refusal := a.call("POST /api/v1/rollouts/pause", `{"context": "/wiki"}`).wantRejected(400, "context")
	wantContains(t, refusal.Detail, "specify one: localhost/wiki, b.example/wiki")
	wantEqual(t, "the second", act("pause", `{"context": "b.example/wiki"}`), "b.example paused")
}

func TestRolloutCanStartWithoutJudgement(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "skip_judgement": true}`).wantStatus(200)
	wantEqual(t, "the judgement is skipped", a.cluster.state().Rollout("/shop").SkipsJudgement, true)
}

func TestRolloutIsDescribedAfterASlowConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestAPI(t, nil)
		a.cfg.Operate.Read = func(ctx context.Context) (*fsm.State, time.Duration, error) { return a.cluster.state(), 0, ctx.Err() }
		a.cfg.Operate.Unconfirmed = func(context.Context, uint64) []string {
			time.Sleep(2 * api.CommandTimeout)
			return nil
		}
		a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	})
}

func TestRolloutActionReportsThatItsResultIsUnreadable(t *testing.T) {
	a := newTestAPI(t, nil)
	a.cfg.Operate.Read = func(context.Context) (*fsm.State, time.Duration, error) { return nil, 0, errors.New("stopping") }
	wantEqual(t, "the detail", a.call("POST /api/v1/rollouts/start", startToBlue).wantError(503, "").Detail, "stopping")
}

func TestRefusedRolloutActionPointsToTheStatus(t *testing.T) {
	a := newTestAPI(t, nil)
	a.call("POST /api/v1/rollouts/start", startToBlue).wantStatus(200)
	wantContains(t, a.call("POST /api/v1/rollouts/finish", `{"context": "/shop/"}`).wantError(409, "").Hint, "quorate rollout status")
	wantContains(t, a.call("POST /api/v1/rollouts/finish", `{"context": "/api"}`).wantRejected(404, "context").Detail, "known names: /shop")
}

func TestRefusalWithoutARolloutAdvisesTheLiveVersion(t *testing.T) {
	wantContains(t, rolloutHint(newFakeCluster(t).state()), "quorate rollout set-live")
}

func TestLiveVersionWithoutAHostNameLeavesOutANumberedSite(t *testing.T) {
	f := newClusterAt(t, fsm.SchemaVersion)
	f.addWorker(t, "wiki1", "wiki", "localhost", "/wiki")
	q := api.LiveVersionRequest{Context: "/wiki", ToWorkers: []string{"wiki1"}}
	for _, situation := range []string{"with a worker", "without workers"} {
		v, err := requestedLiveVersion(&q, f.state())
		if err != nil {
			t.Fatalf("%s: %v", situation, err)
		}
		wantEqual(t, situation+", a stock server", v.Covers("wiki", []string{"localhost"}), true)
		wantEqual(t, situation+", a numbered site", v.Covers("wiki", []string{"localhost", "shop2"}), false)
		f.mustApply(t, fsm.SetLiveVersion(v))
		f.mustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "wiki1", Whole: true})
	}
}
