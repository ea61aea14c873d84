package rollout

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
)

// A situation holds the inputs of step.decide.
type situation struct {
	step            int
	left            time.Duration // until the step has lasted for its interval
	manual, paused  bool
	allAtOnce       bool // the first step is 100%
	old, new        errorrate.Version
	failed, warming fsm.JVMRoute
}

func (x *situation) decide(t *testing.T) (fsm.RolloutAction, string) {
	s := newSimulation(t, 1)
	r := *s.rollout()
	r.Step, r.Manual = x.step, x.manual
	if x.paused {
		r.State = fsm.RolloutPaused
	}
	if x.allAtOnce {
		r.Plan.Steps = []int{100}
	}
	o := &Observation{IsWarming: func(w fsm.JVMRoute, p fsm.Path) bool { return w == x.warming && p == "/shop" }}
	current := &step{analysis: *analysisOf(x.old, x.new)}
	return current.decide(s.state, &r, o, []fsm.JVMRoute{x.failed}, time.UnixMilli(r.Since).Add(5*time.Minute-x.left))
}

func TestDecideNamesTheTransitionOrWhatItWaitsFor(t *testing.T) {
	const (
		manual  = "only an operator promotes it"
		lost    = "no worker of green is available"
		failure = "among comparable requests, the error rate is 50% instead of 0%; max_error_increase is 0.02"
	)
	good, bad := drawn(200, 0), drawn(200, 100)
	for _, c := range []struct {
		name string
		situation
		action fsm.RolloutAction
		reason string
	}{
		{"start", situation{left: time.Minute}, fsm.RolloutPromote, ""},
		{"start after failures of testers", situation{old: good, new: bad}, fsm.RolloutPromote, ""},
		{"start without the new version", situation{failed: "green"}, 0, lost},
		{"new version in slow start", situation{warming: "green"}, 0, "green is in slow start"},
		{"old version in slow start", situation{warming: "blue"}, fsm.RolloutPromote, ""},
		{"no baseline", situation{allAtOnce: true, old: drawn(199, 0)}, 0, "the old version has had 199 of 200 requests (min_requests) for its baseline"},
		{"baseline", situation{allAtOnce: true, old: good}, fsm.RolloutPromote, ""},

		{"end of a step", situation{step: 1, old: good, new: good}, fsm.RolloutPromote, ""},
		{"just before the end", situation{step: 1, left: time.Millisecond, new: good}, 0, "the step lasts for another 1s"},
		{"during a step", situation{step: 1, left: 30500 * time.Millisecond, new: good}, 0, "the step lasts for another 31s"},
		{"too few requests", situation{step: 1}, 0, "the new version has had 0 of 200 requests (min_requests)"},
		{"new version just lost", situation{step: 1, new: good, failed: "green"}, 0, lost},
		{"paused", situation{step: 1, new: good, paused: true, manual: true}, 0, "an operator has paused it"},

		{"manual start", situation{manual: true}, 0, manual},
		{"manual step", situation{step: 1, old: good, new: good, manual: true}, 0, manual},
		{"manual last step", situation{step: 4, old: good, new: good, manual: true}, 0, manual},

		{"failure", situation{step: 1, left: time.Minute, old: good, new: bad}, fsm.RolloutRollBack, failure},
		{"failure under an operator's control", situation{step: 1, old: good, new: bad, paused: true, manual: true}, fsm.RolloutRollBack, failure},
		{"failure without the old version", situation{step: 1, old: good, new: bad, failed: "blue"}, 0,
			failure + ", but no worker of the old version is available for a rollback"},
	} {
		action, reason := c.decide(t)
		if action != c.action || reason != c.reason {
			t.Errorf("%s: got %d %q, want %d %q", c.name, action, reason, c.action, c.reason)
		}
	}
}

func TestRollbackFollowsFiveSecondsWithOnlyTheOldVersion(t *testing.T) {
	s := newSimulation(t, 1)
	r := *s.rollout()
	r.Step = 1
	current, now := new(step), s.now()
	for i, c := range []struct {
		after  time.Duration
		failed []fsm.JVMRoute
		want   fsm.RolloutAction
	}{
		{0, []fsm.JVMRoute{"green"}, 0},
		{4 * time.Second, nil, 0},
		{4 * time.Second, []fsm.JVMRoute{"green"}, 0},
		{4 * time.Second, []fsm.JVMRoute{"blue", "green"}, 0},
		{5*time.Second - 1, []fsm.JVMRoute{"green"}, 0},
		{1, []fsm.JVMRoute{"green"}, fsm.RolloutRollBack},
	} {
		now = now.Add(c.after)
		action, reason := current.decide(s.state, &r, new(Observation), c.failed, now)
		if action != c.want {
			t.Errorf("evaluation %d: got %d %q, want %d", i, action, reason, c.want)
		}
	}
}

func TestCollectAddsWhatEachReplicaHasCountedSinceItsLastReport(t *testing.T) {
	type reports = map[string][]errorrate.Step
	report := func(old, new float64) errorrate.Step {
		return errorrate.Step{Context: "/shop", Rollout: 7, Number: 2, Old: drawn(old, 0), New: drawn(new, 0)}
	}
	otherPath, otherRollout, otherStep := report(99, 99), report(99, 99), report(99, 99)
	otherPath.Context, otherRollout.Rollout, otherStep.Number = "/other", 6, 1
	s := &step{reported: map[string]*errorrate.Step{}}
	for _, c := range []struct {
		name     string
		reports  reports
		old, new int64
	}{
		{"first reports", reports{"lb1": {report(10, 5)}, "lb2": {otherPath, otherRollout, otherStep, report(20, 1)}}, 30, 6},
		{"only the old version has grown", reports{"lb1": {report(12, 5)}}, 32, 6},
		{"only the new version has grown", reports{"lb1": {report(12, 5)}, "lb2": {report(20, 4)}}, 32, 9},
		{"restart, seen in the old version", reports{"lb1": {report(11, 8)}}, 32, 9},
		{"restart, seen in the new version", reports{"lb2": {report(25, 3)}}, 32, 9},
		{"after the restarts", reports{"lb1": {report(12, 9)}, "lb2": {report(26, 4)}}, 34, 11},
	} {
		s.collect(stepID{"/shop", 7, 2}, c.reports, s.updated.Add(time.Second))
		if got := s.figures(); got.Old.Requests != c.old || got.New.Requests != c.new {
			t.Errorf("%s: got %v, want %d old and %d new requests", c.name, got, c.old, c.new)
		}
	}
}

func TestProgressDescribesOnlyTheEvaluatedStepAndState(t *testing.T) {
	s := newSimulation(t, 1)
	wantProgress := func(requests int64, want string) {
		t.Helper()
		f, waiting := s.Progress(s.rollout())
		if f.Old.Requests+f.New.Requests != requests || waiting != want {
			t.Errorf("%s: got %v and %q, want %d requests and %q", s.rollout(), f, waiting, requests, want)
		}
	}
	wantProgress(0, "")
	s.run(time.Second)
	wantProgress(0, "")
	s.run(2 * time.Second)
	wantProgress(200, "the step lasts for another 4m59s")
	s.apply(s.rollout().Command(fsm.RolloutPause, fsm.Figures{}))
	wantProgress(200, "")
	s.run(time.Second)
	wantProgress(300, "an operator has paused it")
	s.apply(s.rollout().Command(fsm.RolloutRollBack, fsm.Figures{New: fsm.Outcomes{Requests: 7}}))
	wantProgress(7, "")
}

func TestEvaluateProposesWithTheFiguresAndTheFailedWorkers(t *testing.T) {
	s := newSimulation(t, 1)
	// A rollout that has ended comes first, and must neither be evaluated nor hide the other.
	s.apply(fsm.Command{Op: fsm.OpEnable, Route: "blue", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/a"}})
	s.apply(fsm.Command{Op: fsm.OpEnable, Route: "green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/a"}})
	ended := fsm.Rollout{Path: "/a", Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	s.apply(ended.Command(fsm.RolloutStart, fsm.Figures{}))
	s.apply(s.state.Rollout("/a").Command(fsm.RolloutRollBack, fsm.Figures{}))

	s.failed = []fsm.JVMRoute{"red"}
	s.outcomes = errorrate.Step{Context: "/shop", Rollout: s.rollout().ID, Old: drawn(9, 2)}
	want := s.rollout().Command(fsm.RolloutPromote, fsm.Figures{Old: fsm.Outcomes{Requests: 9, Failures: 2}})
	want.SetFailedWorkers(s.failed)
	if got := s.evaluate(s.now()); !reflect.DeepEqual(got, []fsm.Command{want}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestNothingIsProposedWithoutALeader(t *testing.T) {
	s := newSimulation(t, 1)
	o := s.Observe()
	o.HasLeader = false
	s.Observe = func() Observation { return o }
	due := s.evaluate(s.now())
	if _, waiting := s.Progress(s.rollout()); len(due) != 0 || waiting != "the cluster has no leader" {
		t.Errorf("got %v and %q", due, waiting)
	}
}

func TestReplicasAreNotObservedWithoutARollout(t *testing.T) {
	c := Controller{State: fsm.New, Observe: func() Observation {
		t.Error("Observe was called")
		return Observation{}
	}}
	c.evaluate(time.Unix(0, 0))
}

func TestRunProposesEverySecondAndLogsFailuresUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 1)
		var log strings.Builder
		s.Log = slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		began := time.Now()
		s.Propose = func(context.Context, fsm.Command) error {
			switch time.Since(began) {
			case 0:
				return nil
			case time.Second:
				return errors.New("timeout")
			}
			cancel()
			return ctx.Err()
		}
		err := s.Controller.Run(ctx)
		if took := time.Since(began); err != nil || took != 2*time.Second {
			t.Errorf("got %v after %s", err, took)
		}
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "context=/shop error=timeout") {
			t.Errorf("the log is %q", got)
		}
	})
}
