package admin

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// describeRollout implements Config.Rollout, with constant figures.
func describeRollout(_ *fsm.State, r *fsm.Rollout) Rollout {
	return Rollout{Context: string(r.Path), Target: r.Target(), State: r.State.String(), Percent: r.Percent(), Step: r.Step,
		Waiting: "requests", New: RolloutVersion{Requests: 20, Failures: 2}, Old: RolloutVersion{Requests: 90, Failures: 1}}
}

const startToBlue = `{"context": "localhost/shop", "to": "blue", "steps": [50, 100], "reason": "version 2"}`

func TestRolloutGoesThroughItsSteps(t *testing.T) {
	a := newTestAPI(t, nil)
	wantBody(a.call("GET /api/v1/rollouts", ""), Rollouts{[]Rollout{}})
	want := decodeReply[RolloutResult](a.call("POST /api/v1/rollouts/start", startToBlue), 200)
	started := a.cluster.state().Rollout("/shop")
	wantEqual(t, "the result", want, RolloutResult{Rollout: describeRollout(nil, started), Index: 7, Unconfirmed: unconfirmed})
	wantEqual(t, "the author and the reason", []string{started.By, started.Reason}, []string{"ops", "version 2"})
	wantBody(a.call("GET /api/v1/rollouts", ""), Rollouts{[]Rollout{want.Rollout}})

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
	wantBody(a.call("GET /api/v1/rollouts", ""), Rollouts{[]Rollout{}})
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
	r := Rollout{State: "paused", Percent: 25, Target: "green", Step: 2, RolloutPlan: RolloutPlan{Steps: []int{5, 25, 50, 100}}}
	wantEqual(t, "progress", r.Progress(), "paused at 25% to green (step 2 of 4)")
	r.State = "rolled_back"
	wantEqual(t, "progress", r.Progress(), "rolled back from green")
	wantEqual(t, "figures", RolloutVersion{}.String(), "no requests")
	wantEqual(t, "figures", RolloutVersion{Requests: 200, Failures: 3}.String(), "3 of 200 requests failed (1.5%)")
}
