package rollout

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestLossOfSeveralWorkersNamesTheFirstAndIsForgotten(t *testing.T) {
	var log lossLog
	now := time.Unix(1000, 0)
	log.observe([]member{{"b", fsm.NewVersion, working}, {"a", fsm.NewVersion, working}, {"c", fsm.NewVersion, working}}, now)
	log.observe(nil, now)
	if got, want := log.doubt(now), "the new version lost a 0s ago, which may happen again"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	log.observe(nil, now.Add(lossMemory))
	if len(log.losses) > 0 {
		t.Errorf("still remembered: %v", log.losses)
	}
}

func TestRollLosesOnlyAnUpdatedWorkerThatWasInService(t *testing.T) {
	const lost = "the new version lost green 0s ago, which may happen again"
	for name, c := range map[string]struct {
		stage fsm.RollStage
		op    fsm.Op
		want  string
	}{
		"stopped":         {fsm.RollUpdated, fsm.OpStop, lost},
		"disabled":        {fsm.RollUpdated, fsm.OpDisable, ""},
		"not updated yet": {fsm.RollPending, fsm.OpStop, ""},
	} {
		s := newSimulation(t, 1)
		r := &fsm.Roll{Path: "/shop", Workers: []fsm.RollWorker{{Route: "green", Stage: c.stage}}}
		current, o := new(trial), s.Observe()
		current.evaluateRoll(s.state, r, &o, s.now())
		s.apply(fsm.Command{Op: c.op, Route: "green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
		current.evaluateRoll(s.state, r, &o, s.now())
		if got := current.progress.Doubt; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
