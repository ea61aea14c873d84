package console

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func TestRolloutsPageShowsTheActualShareTheDoubtAndTheRolls(t *testing.T) {
	status := sampleStatus()
	status.Rollouts = []api.Rollout{{Context: "/shop", Target: "green", State: "running", Percent: 25, ActualPercent: new(100), Doubt: "it is <slow>"}}
	status.Rolls = []api.Roll{{Context: "/", Alias: "git.example", Failure: "it fails",
		Workers: []api.RollWorker{{Route: "git-1", Stage: api.RollUpdating}}}}
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return status } }).URL
	assertPageContains(t, url+"/rollouts", "100% of new sessions", "instead of 25%", "quorate rollout rollback /shop", "it is &lt;slow&gt;",
		"Rolling deployment of <bdi>git.example/</bdi>", "0 of 1 worker updated; git-1 taken out of service; stopped: it fails")
	assertPageContains(t, url+"/", "in doubt</span> Rollout of <bdi>/shop</bdi> to <bdi>green</bdi> at 100%: <bdi>it is &lt;slow&gt;",
		"stopped</span> Rolling deployment of <bdi>git.example/</bdi>")
}

func TestPathSelectsItsOnlyRollout(t *testing.T) {
	s := api.Status{Rollouts: []api.Rollout{{Context: "/api"}, {Context: "/", Application: "a.example/"}}}
	a := actionDialog{Do: "rollout-pause", Context: "/"}
	a.setRolloutStage(s)
	wantEqual(t, "rollout", a.Rollout, &s.Rollouts[1])
}

func TestBalancerSelectsItsRollout(t *testing.T) {
	status := sampleStatus()
	for _, balancer := range []string{"prod", "stage"} {
		status.Rollouts = append(status.Rollouts, api.Rollout{Context: "/shop", Balancer: balancer, Qualifier: balancer, Target: balancer + "-2", State: "running"})
	}
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return status } }).URL
	assertPageContains(t, url+"/rollouts", "(balancer <bdi>stage</bdi>)", "quorate rollout rollback /shop --balancer stage", `data-balancer="stage"`)
	assertPageContains(t, url+"/act?do=rollout-pause&context=/shop&balancer=stage", "to stage-2", `name="balancer" value="stage"`, "--balancer stage")
	assertPageContains(t, url+"/act?do=rollout-pause&context=/shop", "Several rollouts match")
}

func TestOnlyAnAdminCanOverruleADoubt(t *testing.T) {
	for _, x := range []struct {
		role, state, doubt string
		want               bool
	}{
		{"admin", "running", "it is slow", true},
		{"admin", "paused", "it is slow", true},
		{"admin", "running", "", false},
		{"admin", "rolled_back", "it is slow", false},
		{"drain", "running", "it is slow", false},
	} {
		c := New(Config{Status: sampleStatus, Drained: func(context.Context, fsm.JVMRoute, appid.ID) api.Drain { return api.Drain{} }})
		q := &request{Request: httptest.NewRequest("GET", "/rollouts", nil), Console: c, Role: x.role}
		q.Body = rolloutsPage{Rollouts: []api.Rollout{{Context: "/shop", State: x.state, Doubt: x.doubt}}}
		page, err := c.renderTemplate(q, "rollouts", "main")
		if err != nil || strings.Contains(string(page), `data-act="rollout-overrule"`) != x.want {
			t.Errorf("%+v: %v\n%s", x, err, page)
		}
	}
}

func TestOnlyTheOverrulingDialogSkipsTheJudgement(t *testing.T) {
	status := sampleStatus()
	status.Rollouts = []api.Rollout{{Context: "/shop", State: "paused", Doubt: "it is <slow>"}}
	url := startConsole(t, func(c *Config) { c.Status = func() api.Status { return status } }).URL
	assertPageContains(t, url+"/act?do=rollout-overrule&context=/shop", "it is &lt;slow&gt;", api.ResumeRollout.Path,
		`name="skip_judgement" value="true" data-body="boolean"`, "quorate rollout resume --skip-judgement /shop")
	assertPageLacks(t, url+"/act?do=rollout-resume&context=/shop", "skip_judgement")
}

func TestFinishNamesTheWorkersOfTheOtherVersion(t *testing.T) {
	for state, want := range map[string]string{"complete": "blue1", "running": "blue1", "rolled_back": "green1"} {
		a := actionDialog{Do: "rollout-finish", Rollout: &api.Rollout{State: state}}
		a.Rollout.Old.Workers, a.Rollout.New.Workers = []string{"blue1"}, []string{"green1"}
		wantEqual(t, state, a.LeftOut(), []string{want})
	}
}
