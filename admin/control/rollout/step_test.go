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
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route"
)

func TestNextNamesTheTransitionOrWhatItWaitsFor(t *testing.T) {
	const (
		manual = "only an operator promotes it"
		lost   = "no worker of green is available"
		harm   = "it fails"
		noHelp = ", but the old version fails its requests, so a rollback would not help"
	)
	atStep := func(s *situation) { s.Step = 1 }
	withLeft := func(left time.Duration) func(*situation) {
		return func(s *situation) { s.Step, s.now = 1, s.now.Add(-left) }
	}
	for _, c := range []struct {
		name   string
		change func(*situation)
		action fsm.RolloutAction
		reason string
	}{
		{"start", func(*situation) {}, fsm.RolloutPromote, ""},
		{"start after failures of testers", func(s *situation) { s.verdict.Harm = harm }, fsm.RolloutPromote, ""},
		{"start without the new version", func(s *situation) { s.hasNew, s.isLost = false, true }, 0, lost},
		{"start with a drained worker", func(s *situation) { s.hasNew, s.obstacle = false, "it is drained" }, 0, lost + "; it is drained"},
		{"new version in slow start", func(s *situation) { s.warming = "green" }, 0, "green is in slow start"},
		{"no baseline", func(s *situation) { s.Plan.Steps, s.verdict.Old.Requests = []int{100}, 199 }, 0,
			"the old version has had 199 of 200 requests (min_requests) for its baseline"},
		{"baseline", func(s *situation) { s.Plan.Steps = []int{100} }, fsm.RolloutPromote, ""},
		{"no baseline, and no old version", func(s *situation) {
			s.Plan.Steps, s.verdict.Old.Requests, s.hasOld, s.minWorkers = []int{100}, 0, false, 9
		}, fsm.RolloutPromote, ""},

		{"a listed worker is missing", func(s *situation) { s.Domain, s.NewWorkers = "", []fsm.JVMRoute{"green", "lime"} }, 0, "the new version lacks lime"},
		{"a listed worker is missing later", func(s *situation) { s.Step, s.Domain, s.NewWorkers = 1, "", []fsm.JVMRoute{"lime"} }, fsm.RolloutPromote, ""},
		{"a worker of the domain is missing", func(s *situation) { s.NewWorkers = []fsm.JVMRoute{"lime"} }, fsm.RolloutPromote, ""},
		{"too few workers during a repair", func(s *situation) { s.Step, s.minWorkers, s.verdict.OldIsWorse = 1, 5, true }, 0,
			"the new version has 1 of the 2 workers that 25% needs (min_workers)"},
		{"enough workers for the step", func(s *situation) { s.Step, s.minWorkers = 1, 4 }, fsm.RolloutPromote, ""},
		{"too few workers for the step", func(s *situation) { s.Step, s.minWorkers = 1, 5 }, 0, "the new version has 1 of the 2 workers that 25% needs (min_workers)"},
		{"too few workers to complete", func(s *situation) { s.Step, s.minWorkers = 4, 2 }, 0, "the new version has 1 of the 2 workers that 100% needs (min_workers)"},

		{"end of a step", atStep, fsm.RolloutPromote, ""},
		{"just before the end", withLeft(time.Millisecond), 0, "the step lasts for another 1s"},
		{"during a step", withLeft(30500 * time.Millisecond), 0, "the step lasts for another 31s"},
		{"too few requests", func(s *situation) { s.Step, s.verdict.New.Requests = 1, 199 }, 0, "the new version has had 199 of 200 requests (min_requests)"},
		{"doubt", func(s *situation) { s.Step, s.verdict.Doubt = 1, "who knows" }, 0, "who knows"},
		{"new version just lost", func(s *situation) { s.Step, s.hasNew = 1, false }, 0, lost},
		{"new version lost", func(s *situation) { s.Step, s.hasNew, s.isLost = 1, false, true }, fsm.RolloutRollBack, lost},
		{"paused", func(s *situation) { s.Step, s.State, s.Manual = 1, fsm.RolloutPaused, true }, 0, "an operator has paused it"},
		{"manual start", func(s *situation) { s.Manual = true }, 0, manual},
		{"manual last step", func(s *situation) { s.Step, s.Manual = 4, true }, 0, manual},

		{"harm before min_requests", func(s *situation) { s.Step, s.verdict = 1, Verdict{Harm: harm} }, fsm.RolloutRollBack, harm},
		{"harm under an operator's control", func(s *situation) { s.Step, s.State, s.Manual, s.verdict.Harm = 1, fsm.RolloutPaused, true, harm }, fsm.RolloutRollBack, harm},
		{"harm without the old version", func(s *situation) { s.Step, s.hasOld, s.verdict.Harm = 1, false, harm }, 0,
			harm + ", but no worker of the old version is available for a rollback"},

		{"harm during a repair", func(s *situation) { s.Step, s.verdict = 1, Verdict{Harm: harm, OldIsWorse: true} }, 0, harm + noHelp},
		{"loss during a repair", func(s *situation) { s.Step, s.hasNew, s.isLost, s.verdict.OldIsWorse = 1, false, true, true }, 0, lost + noHelp},
		{"deadline during a repair", func(s *situation) { s.Step, s.Deadline, s.verdict.OldIsWorse = 1, 1, true }, fsm.RolloutPromote, ""},
		{"repair with few workers", func(s *situation) { s.minWorkers, s.verdict.OldIsWorse = 99, true }, fsm.RolloutPromote, ""},
		{"no baseline without judgement", func(s *situation) { s.Plan.Steps, s.verdict, s.SkipsJudgement = []int{100}, Verdict{}, true }, fsm.RolloutPromote, ""},
		{"no requests without judgement", func(s *situation) { s.Step, s.verdict, s.SkipsJudgement = 1, Verdict{}, true }, fsm.RolloutPromote, ""},

		{"before the deadline", func(s *situation) { s.hasNew, s.Deadline = false, s.now.UnixMilli()+1 }, 0, lost},
		{"at the deadline", func(s *situation) { s.hasNew, s.Deadline = false, s.now.UnixMilli() }, fsm.RolloutRollBack, "the deadline has passed while " + lost},
		{"a step is due at the deadline", func(s *situation) { s.Step, s.Deadline = 1, 1 }, fsm.RolloutRollBack, "the deadline has passed"},
		{"complete at the deadline", func(s *situation) { s.Step, s.Deadline = 4, 1 }, fsm.RolloutPromote, ""},
	} {
		s := &situation{Rollout: &fsm.Rollout{Domain: "green", Plan: fsm.DefaultRolloutPlan()}, now: time.UnixMilli(0).Add(5 * time.Minute),
			hasOld: true, hasNew: true, working: []fsm.JVMRoute{"green"}, verdict: Verdict{Old: counts(200, 0), New: counts(200, 0)}}
		c.change(s)
		if action, reason := s.next(); action != c.action || reason != c.reason {
			t.Errorf("%s: got %d %q, want %d %q", c.name, action, reason, c.action, c.reason)
		}
	}
}

func TestRollbackFollowsFiveSecondsWithOnlyTheOldVersion(t *testing.T) {
	s := newSimulation(t, 1)
	current, now, o := new(trial), s.now(), s.Observe()
	for i, c := range []struct {
		after  time.Duration
		failed []fsm.JVMRoute
		want   bool
	}{
		{0, []fsm.JVMRoute{"green"}, false},
		{4 * time.Second, nil, false},
		{4 * time.Second, []fsm.JVMRoute{"green"}, false},
		{4 * time.Second, []fsm.JVMRoute{"blue", "green"}, false},
		{5*time.Second - 1, []fsm.JVMRoute{"green"}, false},
		{1, []fsm.JVMRoute{"green"}, true},
	} {
		now = now.Add(c.after)
		if got := current.assess(s.state, s.rollout(), &o, health{failed: c.failed}, now).isLost; got != c.want {
			t.Errorf("evaluation %d: got %t", i, got)
		}
	}
}

func TestLossCountsOnlyIfTheNewVersionAloneStopsWorking(t *testing.T) {
	for name, c := range map[string]struct {
		new, old []condition // in successive seconds
		want     int
	}{
		"crash":                     {new: []condition{working, down, down}, want: 1},
		"failing health check":      {new: []condition{working, unproven, down}, want: 1},
		"never worked":              {new: []condition{unproven, down}},
		"drained before the stop":   {new: []condition{working, withdrawn, down}},
		"flapping within an outage": {new: []condition{working, down, working, down}, want: 1},
		"two crashes":               {new: []condition{working, down, down, down, working, down}, want: 2},
		"old version follows":       {new: []condition{working, down, down}, old: []condition{working, working, down}},
		"old version long after":    {new: []condition{working, down, down, down, down, down}, old: []condition{working, working, working, working, working, down}, want: 1},
		"old version just before":   {new: []condition{working, working, down}, old: []condition{working, down}},
		"old version long before":   {new: []condition{working, working, working, working, working, down}, old: []condition{working, down}, want: 1},
	} {
		var log lossLog
		for second, condition := range c.new {
			members := []member{{"green", fsm.NewVersion, condition}}
			if second < len(c.old) {
				members = append(members, member{"blue", fsm.OldVersion, c.old[second]})
			}
			log.observe(members, time.Unix(int64(1000+second), 0))
		}
		if len(log.losses) != c.want {
			t.Errorf("%s: got %d losses, want %d", name, len(log.losses), c.want)
		}
	}
}

func TestCollectAddsWhatEachReplicaHasCountedSinceItsLastReport(t *testing.T) {
	type reports = map[string][]errorrate.Step
	report := func(old, new float64) errorrate.Step {
		return errorrate.Step{Context: "/shop", Rollout: 7, Number: 2, Old: drawn(old, 0), New: drawn(new, 0)}
	}
	otherPath, otherRollout, otherStep, roll := report(99, 99), report(99, 99), report(99, 99), report(99, 99)
	otherPath.Context, otherRollout.Rollout, otherStep.Number, roll.IsRoll = "/other", 6, 1, true
	var s judge
	for _, c := range []struct {
		name     string
		reports  reports
		old, new int64
	}{
		{"first reports", reports{"lb1": {report(10, 5)}, "lb2": {otherPath, otherRollout, otherStep, roll, report(20, 1)}}, 30, 6},
		{"only the old version has grown", reports{"lb1": {report(12, 5)}}, 32, 6},
		{"only the new version has grown", reports{"lb1": {report(12, 5)}, "lb2": {report(20, 4)}}, 32, 9},
		{"restart, seen in the old version", reports{"lb1": {report(11, 8)}}, 32, 9},
		{"restart, seen in the new version", reports{"lb2": {report(25, 3)}}, 32, 9},
		{"after the restarts", reports{"lb1": {report(12, 9)}, "lb2": {report(26, 4)}}, 34, 11},
	} {
		s.collect(trialID{"/shop", 7, false}, 2, c.reports, s.updated.Add(time.Second))
		if got := new(s.decide(new(criteria), s.updated)).Figures(); got.Old.Requests != c.old || got.New.Requests != c.new {
			t.Errorf("%s: got %v, want %d old and %d new requests", c.name, got, c.old, c.new)
		}
	}
}

func TestProgressDescribesOnlyTheEvaluatedStepAndState(t *testing.T) {
	s := newSimulation(t, 1)
	wantProgress := func(requests int64, want string) {
		t.Helper()
		p := s.Progress(s.rollout())
		f, waiting := p.Figures(), p.Waiting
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
	if waiting := s.Progress(s.rollout()).Waiting; len(due) != 0 || waiting != "the cluster has no leader" {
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
		s.DataDir = t.TempDir()
		err := s.Controller.Run(ctx)
		if took := time.Since(began); err != nil || took != 2*time.Second {
			t.Errorf("got %v after %s", err, took)
		}
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "context=/shop error=timeout") {
			t.Errorf("the log is %q", got)
		}
	})
}

func TestRollIsInDoubtWithoutALeader(t *testing.T) {
	s := newSimulation(t, 1)
	r := &fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "green", Port: 8080, Stage: fsm.RollUpdated}}}
	s.apply(r.StartCommand(0))
	o := s.Observe()
	s.Observe = func() Observation { return o }
	for hasLeader, want := range map[bool]string{false: "the cluster has no leader", true: ""} {
		o.HasLeader = hasLeader
		s.evaluate(s.now())
		if got := s.Verdict(r).Doubt; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRollUsesTheErrorLimitOfItsApplication(t *testing.T) {
	for limit, isHarm := range map[int]bool{20_000: true, 200_000: false} {
		s := newSimulation(t, 1)
		settings, plan := *s.state.Settings(), fsm.DefaultRolloutPlan()
		plan.MaxErrorIncrease = limit
		settings.Applications = []fsm.Application{{Context: "/shop", Rollout: plan}}
		s.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		r := &fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "blue", Port: 8080}, {Route: "green", Port: 8080, Stage: fsm.RollUpdated}}}
		s.apply(r.StartCommand(0))
		s.outcomes = errorrate.Step{Context: "/shop", Rollout: 7, IsRoll: true, Old: drawn(1000, 0), New: drawn(1000, 100)}
		s.evaluate(s.now())
		if got := s.Verdict(r).Harm; (got != "") != isHarm {
			t.Errorf("with a limit of %d per million: got the harm %q", limit, got)
		}
	}
}

func TestFirstStepWaitsForTheWorkersOfTheNewVersion(t *testing.T) {
	for want, change := range map[string]func(*simulation){
		"no worker of green is available; green is drained or held by ops; end that with `quorate release green`": func(s *simulation) {
			for _, w := range []fsm.JVMRoute{"blue", "green"} {
				s.apply(fsm.Command{Op: fsm.OpDrain, Origin: fsm.FromOperator, By: "ops", Route: w})
			}
		},
		"no worker of green is available": func(s *simulation) {
			s.apply(fsm.Command{Op: fsm.OpRemove, Route: "green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
		},
		"the next step would also send 5% of the visitors of /, which shares the session cookie, to 1 of its 61 workers; add workers to the new version, or promote it": func(s *simulation) {
			s.entrances = []route.Entrance{{Path: "/a", Workers: 60, Kept: 1}, {Path: "/b", Workers: 99}, {Path: "/", Workers: 61, Kept: 1}}
		},
		"green is in slow start": func(s *simulation) {
			o := s.Observe()
			o.IsWarming = func(fsm.JVMRoute, fsm.Path) bool { return true }
			s.Observe = func() Observation { return o }
		},
		"the new version has 1 of the 2 workers that 5% needs (min_workers)": func(s *simulation) {
			settings := *s.state.Settings()
			settings.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 21}}
			s.apply(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
		},
	} {
		s := newSimulation(t, 1)
		change(s)
		due := s.evaluate(s.now())
		if got := s.Progress(s.rollout()).Waiting; len(due) > 0 || got != want {
			t.Errorf("got %v and %q, want %q", due, got, want)
		}
	}
}

func TestHarmAtTheLastStepLastsLikeADoubt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Rollout)
		isHarm bool
	}{
		"judged":            {func(*fsm.Rollout) {}, true},
		"judgement skipped": {func(r *fsm.Rollout) { r.SkipsJudgement = true }, false},
		"like the baseline": {func(r *fsm.Rollout) { r.Baseline = fsm.Outcomes{Requests: 200, Failures: 100} }, false},
	} {
		s := newSimulation(t, 1)
		r, o, current := *s.rollout(), s.Observe(), new(trial)
		r.Step = len(r.Plan.Steps)
		c.change(&r)
		current.analysis = *analysisOf(errorrate.Version{}, fromClients(counts(200, 100), counts(200, 100)))
		current.evaluateRollout(s.state, &r, &o, s.now())
		current.evaluateRollout(s.state, &r, &o, s.now().Add(time.Minute))
		if p := current.progress; (p.Harm != "") != c.isHarm || p.DoubtSince.Equal(s.now()) != c.isHarm {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestRollWithoutOldRequestsIsHarmOnlyOnceNoWorkerIsPending(t *testing.T) {
	for stage, isHarm := range map[fsm.RollStage]bool{fsm.RollPending: false, fsm.RollUpdated: true} {
		s := newSimulation(t, 1)
		r := &fsm.Roll{Path: "/shop", Workers: []fsm.RollWorker{{Route: "blue", Stage: stage}, {Route: "green", Stage: fsm.RollUpdated}}}
		o, current := s.Observe(), new(trial)
		o.HasLeader = false
		current.analysis = *analysisOf(errorrate.Version{}, fromClients(counts(200, 100), counts(200, 100)))
		current.evaluateRoll(s.state, r, &o, s.now())
		if p := current.progress; (p.Harm != "") != isHarm || (p.Doubt == "") != isHarm {
			t.Errorf("stage %v: %+v", stage, p)
		}
	}
}

func TestRollHasNoVerdictBeforeItsEvaluationOrAfterItsFailure(t *testing.T) {
	s := newSimulation(t, 1)
	r := &fsm.Roll{Path: "/shop", Run: 7, Workers: []fsm.RollWorker{{Route: "green", Port: 8080}}}
	s.apply(r.StartCommand(0))
	if v := s.Verdict(r); v != nil {
		t.Errorf("before the evaluation: %+v", v)
	}
	s.evaluate(s.now())
	if v := s.Verdict(&fsm.Roll{Path: r.Path, Run: r.Run, Failure: "timeout"}); v != nil {
		t.Errorf("after the failure: %+v", v)
	}
}
