package roll

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
)

// allSteps are those of a deployment to w1 alone.
var allSteps = []string{"start", "drain w1 keeping 1", "w1 is draining", "await drain w1", "hold w1", "await requests w1",
	"w1 is updating", "update w1", "drain w1", "await ready w1", "release w1", "w1 is updated", "w1 took 15s", "end"}

// stepsUpTo returns allSteps up to the given one, followed by others.
func stepsUpTo(last string, others ...string) []string {
	return slices.Concat(allSteps[:slices.Index(allSteps, last)+1], others)
}

func rollFirst(ctx context.Context, d *Deployment) error {
	d.Workers = []string{"w1"}
	_, err := d.Run(ctx)
	return err
}

var (
	ownDrain     = api.Hold{Mode: "drain", Reason: "workers roll of /shop"}
	operatorHold = api.Hold{Mode: "hold", By: "ann", Reason: "heap dump"}
)

const (
	disturbedText = "w1: another command has changed its drain or hold"
	harmText      = "the new version harms its users: it fails"
)

func TestFailedStepIsTheLastChangeToAWorker(t *testing.T) {
	for _, test := range []struct{ step, err, then string }{
		{"start", "broken", ""},
		{"drain w1 keeping 1", "w1: broken", "end"},
		{"w1 is draining", "broken", "stop"},
		{"await drain w1", "broken", "stop"},
		{"hold w1", "w1: broken", "stop"},
		{"await requests w1", "broken", "stop"},
		{"w1 is updating", "broken", "stop"},
		{"update w1", "broken", "stop"},
		{"drain w1", "broken", "stop"},
		{"await ready w1", "broken", "stop"},
		{"release w1", "w1: broken", "stop"},
		{"w1 is updated", "broken", "stop"},
		{"w1 took 15s", "broken", "stop"},
	} {
		runTraced(t, test.step, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.errs[test.step] = errBroken
			c.wantSteps(t, rollFirst(t.Context(), d), test.err, stepsUpTo(test.step, strings.Fields(test.then)...)...)
		})
	}
}

func TestWorkerIsLeftAloneOnceAnOperatorHasChangedIt(t *testing.T) {
	for _, step := range []string{"await drain w1", "await requests w1", "update w1", "await ready w1"} {
		runTraced(t, "held during "+step, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.during[step] = func() { c.holds["w1"] = operatorHold }
			c.wantSteps(t, rollFirst(t.Context(), d), disturbedText, stepsUpTo(step, "stop")...)
			if got := namesOf(d.withdrawn()); got != nil {
				t.Errorf("the deployment still claims %q", got)
			}
		})
		runTraced(t, "released during "+step, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.during[step] = func() { delete(c.holds, "w1") }
			c.wantSteps(t, rollFirst(t.Context(), d), disturbedText, stepsUpTo(step, "stop")...)
		})
	}
	runTraced(t, "held without a reason before its turn", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.during["start"] = func() { c.holds["w1"] = api.Hold{Mode: "hold"} }
		c.wantSteps(t, rollFirst(t.Context(), d), disturbedText, "start", "end")
	})
}

func TestDeploymentClaimsOnlyADrainThatMayHaveBeenApplied(t *testing.T) {
	for name, test := range map[string]struct {
		before, want string
		isDryRun     bool
		err          error
	}{
		"applied":            {want: ownDrain.Reason},
		"dry run":            {isDryRun: true},
		"refused":            {err: ErrRefused},
		"uncertain":          {err: ErrUncertain, want: ownDrain.Reason},
		"uncertain takeover": {before: "earlier run", err: ErrUncertain, want: "earlier run"},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.errs["drain w1"] = test.err
			w := &worker{Route: "w1", reason: test.before}
			if err := d.withdraw(t.Context(), w, Change{DryRun: test.isDryRun}); err != test.err || w.reason != test.want {
				t.Errorf("got %v and the reason %q", err, w.reason)
			}
		})
	}
}

func TestBatchEndsAtTheFirstRefusal(t *testing.T) {
	steps := []string{"drain w1 keeping 1 patiently", "w1 is draining", "drain w2 keeping 1", "w2 is draining", "drain w3 keeping 1"}
	for name, test := range map[string]struct {
		at         int
		cause      error
		err, batch string
	}{
		"first refused":  {0, ErrRefused, "w1: " + ErrRefused.Error(), ""},
		"second refused": {2, ErrRefused, "", "w1"},
		"third refused":  {4, ErrRefused, "", "w1 w2"},
		"second fails":   {2, errBroken, "w2: broken", ""},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.errs[steps[test.at]], d.Parallel = test.cause, 3
			c.record()
			s := mustPlan(t, d)
			batch, err := d.drainBatch(t.Context(), s, d.queue(s), true)
			c.wantSteps(t, err, test.err, steps[:test.at+1]...)
			if got := strings.Join(namesOf(batch), " "); got != test.batch {
				t.Errorf("the batch is %q, want %q", got, test.batch)
			}
		})
	}
}

func TestRestartingWorkerIsAwaited(t *testing.T) {
	for _, cause := range []error{ErrAbsent, ErrRefused} {
		runTraced(t, cause.Error(), func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.errs["drain w1"], d.Timeout = cause, time.Second
			c.wantSteps(t, rollFirst(t.Context(), d), "not ready after 1s: w1: not registered", stepsUpTo("drain w1", "drain w1", "drain w1", "stop")...)
		})
	}
	runTraced(t, "absent before its hold", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.errs["hold w1"] = ErrAbsent
		c.wantSteps(t, rollFirst(t.Context(), d), "", allSteps...)
	})
	for _, query := range []string{"workers", "rolls"} {
		runTraced(t, "no list of "+query, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.during["update w1"] = func() { c.errs[query] = errBroken }
			c.wantSteps(t, rollFirst(t.Context(), d), "not ready after 20s: w1: broken", stepsUpTo("update w1", "stop")...)
		})
	}
	runTraced(t, "undeployed after its health check", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.during["await ready w1"] = func() { c.worker("w1").Contexts = nil }
		c.wantSteps(t, rollFirst(t.Context(), d), "not ready after 20s: w1: /shop on w1 does not work: it is not deployed", stepsUpTo("await ready w1", "stop")...)
	})
}

func TestInterruptEndsEveryWait(t *testing.T) {
	for step, cause := range map[string]error{"update w1": nil, "drain w1": ErrAbsent, "w1 took 15s": nil} {
		runTraced(t, step, func(t *testing.T, c *tracedCluster, d *Deployment) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			c.during[step], c.errs[step], d.Settle = interrupt, cause, time.Minute
			c.wantSteps(t, rollFirst(ctx, d), "context canceled", stepsUpTo(step, "stop")...)
		})
	}
}

func TestHarmEndsAWaitButNotACommand(t *testing.T) {
	for name, test := range map[string]struct {
		step                         string
		drainTime, commandTime, took time.Duration
		then, output                 []string
	}{
		"drain": {step: "await drain w1", drainTime: time.Minute, took: pollInterval,
			then: []string{"release w1", "w1 is pending", "end"}, output: []string{"w1 is back in service with the old version."}},
		"short command": {step: "update w1", then: []string{"stop"}},
		"long command": {step: "update w1", commandTime: time.Minute, took: time.Minute,
			then: []string{"stop"}, output: []string{"Stopping after the command has ended: " + harmText + "."}},
		"health check": {step: "await ready w1", took: pollInterval, then: []string{"stop"}},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			began := time.Now()
			c.drainTime, c.commandTime = test.drainTime, test.commandTime
			c.during[test.step] = func() {
				c.verdict.Harm = "it fails"
				c.after(3*pollInterval/2, func() { c.verdict.Harm = "" }) // one judgement is enough
			}
			c.wantSteps(t, rollFirst(t.Context(), d), harmText, stepsUpTo(test.step, test.then...)...)
			c.wantOutput(t, append([]string{"[1/1] w1: draining"}, test.output...)...)
			if took := time.Since(began); took != test.took {
				t.Errorf("stopped after %s, want %s", took, test.took)
			}
		})
	}
}

func TestHoldOfTheApplicationIsNotedUnlessTheDeploymentEndsIt(t *testing.T) {
	for want, onlyContext := range map[string]bool{`w1 took 15s /shop stays held by ann ("heap dump")`: false, "w1 took 15s": true} {
		runTraced(t, want, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.worker("w1").Contexts[0].Hold, d.OnlyContext = &operatorHold, onlyContext
			if err := rollFirst(t.Context(), d); err != nil || !slices.Contains(c.steps, want) {
				t.Errorf("got %v after %q", err, c.steps)
			}
		})
	}
}

func TestResumedWorkerMustRestoreOnlyWhatItWouldServe(t *testing.T) {
	for want, onlyContext := range map[string]bool{"/api": false, "/shop": true} {
		runTraced(t, want, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.workers = c.workers[1:]
			c.add("w1", "/shop", "/stopped", "/api")
			contexts := c.worker("w1").Contexts
			contexts[0].Hold, contexts[1].Status = &ownDrain, "STOPPED"
			c.record(api.RollDraining).OnlyContext = onlyContext
			c.holds["w1"], d.Resume, d.OnlyContext = ownDrain, true, onlyContext
			s := mustPlan(t, d)
			w := d.workers["w1"]
			if err := d.drain(t.Context(), s, w, false); err != nil || len(w.served) != 1 || w.served[0].Path != want {
				t.Errorf("got %+v, %v", w.served, err)
			}
		})
	}
}
