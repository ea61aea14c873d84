package control_test

import (
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

// withFigures describes every rollout with constant figures.
type withFigures struct{ control.Observer }

func (withFigures) Rollout(s *fsm.State, r *fsm.Rollout) api.Rollout { return describeRollout(s, r) }

func newRolloutAPI(t *testing.T) *testAPI {
	return newTestAPI(t, func(c *admin.Config) { c.Control.Observer = withFigures{c.Control.Observer} })
}

func describeRollout(_ *fsm.State, r *fsm.Rollout) api.Rollout {
	return api.Rollout{Context: string(r.Path), Target: r.Target(), State: r.State.String(), Percent: r.Percent(), Step: r.Step,
		Waiting: "requests", New: api.RolloutVersion{Requests: 20, Failures: 2}, Old: api.RolloutVersion{Requests: 90, Failures: 1}}
}

const startToBlue = `{"context": "localhost/shop", "to": "blue", "steps": [50, 100], "reason": "version 2"}`

func TestRolloutGoesThroughItsSteps(t *testing.T) {
	a := newRolloutAPI(t)
	apitest.WantBody(a.Call("GET /api/v1/rollouts", ""), api.Rollouts{Rollouts: []api.Rollout{}})
	want := apitest.Decode[api.RolloutResult](a.Call("POST /api/v1/rollouts/start", startToBlue), 200)
	started := a.Cluster.Current().Rollout("/shop")
	apitest.WantEqual(t, "the result", want, api.RolloutResult{Rollout: describeRollout(nil, started), Index: 7, Unconfirmed: apitest.Unconfirmed})
	apitest.WantEqual(t, "the author and the reason", []string{started.By, started.Reason}, []string{"ops", "version 2"})
	apitest.WantBody(a.Call("GET /api/v1/rollouts", ""), api.Rollouts{Rollouts: []api.Rollout{want.Rollout}})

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
		apitest.WantBody(a.Call("POST /api/v1/rollouts/"+c.action, `{"context": "/shop/"}`), want)
	}
	want.State, want.Waiting = "finished", ""
	apitest.WantBody(a.Call("POST /api/v1/rollouts/finish", `{"context": "/shop"}`), want)
	list := apitest.Decode[api.Rollouts](a.Call("GET /api/v1/rollouts", ""), 200)
	apitest.WantEqual(t, "the rollouts", list.Rollouts, []api.Rollout{})
	apitest.WantEqual(t, "the live workers and the others", [][]string{list.LiveVersions[0].Workers, list.LiveVersions[0].Others}, [][]string{{"app-1", "app-2"}, {"app-3"}})
}

func TestRollbackRecordsTheFiguresAndTheReason(t *testing.T) {
	a := newRolloutAPI(t)
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200)
	a.Call("POST /api/v1/rollouts/rollback", `{"context": "/shop", "reason": "slow"}`).WantStatus(200)
	r := a.Cluster.Current().Rollout("/shop")
	apitest.WantEqual(t, "the state", r.State, fsm.RolloutRolledBack)
	apitest.WantEqual(t, "the reason", r.Reason, "slow")
	apitest.WantEqual(t, "the figures", r.Figures, fsm.Figures{New: fsm.Outcomes{Requests: 20, Failures: 2}, Old: fsm.Outcomes{Requests: 90, Failures: 1}})
	a.Call("POST /api/v1/rollouts/promote", `{"context": "/shop"}`).WantError(409, "")
}

func TestRolloutActionNeedsItsRolloutAtTheExpectedStep(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", `{"context": "/shop"}`).WantRejected(400, "to")
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200)
	apitest.WantContains(t, a.Call("POST /api/v1/rollouts/pause", `{"context": "/api"}`).WantRejected(404, "context").Detail, "/shop")
	a.Call("POST /api/v1/rollouts/promote", `{"context": "/shop", "step": 0}`).WantStatus(200)
	a.Call("POST /api/v1/rollouts/promote", `{"context": "/shop", "step": 0}`).WantRejected(409, "step")
}

func TestRolloutDoesNotCountFailedWorkers(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.Unreachable = []fsm.JVMRoute{"app-3"}                    // the old version
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200) // a repair, which begins at its first step
	a.Call("POST /api/v1/rollouts/rollback", `{"context": "/shop"}`).WantError(409, "")
	a.Call("POST /api/v1/rollouts/pause", `{"context": "/shop", "skip_judgement": true}`).WantRejected(400, "skip_judgement")
}

func TestDrainRoleCanOnlyPauseAndRollBack(t *testing.T) {
	a := newTestAPI(t, withTokens)
	for action, lowest := range map[string]string{
		"start": "admin", "resume": "admin", "promote": "admin", "finish": "admin", "pause": "drain", "rollback": "drain",
	} {
		for _, role := range []string{"view", "drain", "admin"} {
			r := a.CallAs(role, "POST /api/v1/rollouts/"+action, "")
			allowed := role == lowest || role == "admin"
			apitest.WantEqual(t, action+" is allowed for "+role, r.Code != 401, allowed)
		}
	}
	a.CallAs("view", "GET /api/v1/rollouts", "").WantStatus(200)
}

func TestRolloutIsDescribedInPhrases(t *testing.T) {
	r := api.Rollout{State: "paused", Percent: 25, Target: "green", Step: 2, Steps: []int{5, 25, 50, 100}}
	apitest.WantEqual(t, "progress", r.Progress(), "paused at 25% to green (step 2 of 4)")
	r.State = "rolled_back"
	apitest.WantEqual(t, "progress", r.Progress(), "rolled back from green")
	apitest.WantEqual(t, "figures", api.RolloutVersion{}.String(), "no requests")
	apitest.WantEqual(t, "figures", api.RolloutVersion{Requests: 200, Failures: 3}.String(), "3 of 200 requests failed (1.5%)")
}

func TestRolloutPhrasesMentionWhatIsUnusual(t *testing.T) {
	v := api.RolloutVersion{Requests: 100, ClientErrors: 4, Slow: 5, Hung: 2, Diverted: 1}
	apitest.WantEqual(t, "figures", v.String(), "0 of 100 requests failed (0.0%), 4 got 4xx, 3 slow, 2 hung, 1 more went to the old version")
	r := api.Rollout{State: "running", Target: "green", SkipJudgement: true, Steps: []int{100}}
	apitest.WantEqual(t, "progress", r.Progress(), "running at 0% to green (step 0 of 1) without judgement")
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
		apitest.WantEqual(t, name, c.rollout.Commands(), c.want)
	}
}

// The new version lacks the second name of the application.
func TestRolloutActionWithAnImpactNeedsForceUnlessItRollsBack(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.AddWorker(t, "old", "wiki", "a.example", "/wiki")
	a.Cluster.MustApply(t, fsm.Command{Op: fsm.OpEnable, Route: "old", Aliases: []string{"a.example", "b.example"}, Contexts: []fsm.Path{"/wiki"}})
	a.Cluster.AddWorker(t, "new", "wiki", "a.example", "/wiki")
	act := func(action, fields string) apitest.Reply {
		return a.Call("POST /api/v1/rollouts/"+action, `{"context": "a.example/wiki"`+fields+`}`)
	}
	act("start", `, "to_workers": ["new"], "steps": [100], "manual": true`).WantStatus(200)
	apitest.WantContains(t, act("promote", "").WantRejected(409, "").Detail, "the clients of b.example/wiki would still get the old version")
	act("promote", `, "force": true`).WantStatus(200)
	refusal := act("finish", "").WantRejected(409, "")
	apitest.WantContains(t, refusal.Detail, "would leave b.example/wiki without a worker")
	apitest.WantContains(t, refusal.Hint, "--force")
	complete := a.Cluster.Current()
	apitest.WantEqual(t, "the impact", apitest.Decode[api.RolloutResult](act("finish", `, "force": true`), 200).Impact, []string{"b.example/wiki"})
	a.Cluster.Reset(complete)
	act("rollback", "").WantStatus(200)
}

func TestJudgementCanBeSkippedOnResume(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200)
	a.Call("POST /api/v1/rollouts/pause", `{"context": "/shop"}`).WantStatus(200)
	a.Call("POST /api/v1/rollouts/resume", `{"context": "/shop", "skip_judgement": true}`).WantStatus(200)
	apitest.WantEqual(t, "the judgement is skipped", a.Cluster.Current().Rollout("/shop").SkipsJudgement, true)
}

func TestRolloutsAtOnePathAreToldApart(t *testing.T) {
	a := newTestAPI(t, nil)
	act := func(action, body string) string {
		r := apitest.Decode[api.RolloutResult](a.Call("POST /api/v1/rollouts/"+action, body), 200)
		return r.Alias + " " + r.State
	}
	a.Cluster.AddWorker(t, "w1", "shop", "localhost", "/wiki")
	a.Cluster.AddWorker(t, "w2", "shop", "b.example", "/wiki")
	apitest.WantEqual(t, "the first", act("start", `{"context": "localhost/wiki", "to": "green"}`), " running")
	apitest.WantEqual(t, "the second", act("start", `{"context": "b.example/wiki", "to": "green"}`), "b.example running")
	refusal := a.Call("POST /api/v1/rollouts/pause", `{"context": "/wiki"}`).WantRejected(400, "context")
	apitest.WantContains(t, refusal.Detail, "specify one: localhost/wiki, b.example/wiki")
	apitest.WantEqual(t, "the second", act("pause", `{"context": "b.example/wiki"}`), "b.example paused")
}

func TestRolloutCanStartWithoutJudgement(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", `{"context": "localhost/shop", "to": "blue", "skip_judgement": true}`).WantStatus(200)
	apitest.WantEqual(t, "the judgement is skipped", a.Cluster.Current().Rollout("/shop").SkipsJudgement, true)
}

func TestRefusedRolloutActionPointsToTheStatus(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", startToBlue).WantStatus(200)
	apitest.WantContains(t, a.Call("POST /api/v1/rollouts/finish", `{"context": "/shop/"}`).WantError(409, "").Hint, "quorate rollout status")
	apitest.WantContains(t, a.Call("POST /api/v1/rollouts/finish", `{"context": "/api"}`).WantRejected(404, "context").Detail, "known names: /shop")
}

func TestRefusalWithoutARolloutAdvisesTheLiveVersion(t *testing.T) {
	apitest.WantContains(t, control.RolloutHint(apitest.NewCluster(t).Current()), "quorate rollout set-live")
}

func TestLiveVersionWithoutAHostNameLeavesOutANumberedSite(t *testing.T) {
	f := apitest.NewClusterAt(t, fsm.SchemaVersion)
	f.AddWorker(t, "wiki1", "wiki", "localhost", "/wiki")
	q := api.LiveVersionRequest{Context: "/wiki", ToWorkers: []string{"wiki1"}}
	for _, situation := range []string{"with a worker", "without workers"} {
		v, err := control.RequestedLiveVersion(&q, f.Current())
		if err != nil {
			t.Fatalf("%s: %v", situation, err)
		}
		apitest.WantEqual(t, situation+", a stock server", v.Covers("wiki", []string{"localhost"}), true)
		apitest.WantEqual(t, situation+", a numbered site", v.Covers("wiki", []string{"localhost", "shop2"}), false)
		f.MustApply(t, fsm.SetLiveVersion(v))
		f.MustApply(t, fsm.Command{Op: fsm.OpRemove, Route: "wiki1", Whole: true})
	}
}
