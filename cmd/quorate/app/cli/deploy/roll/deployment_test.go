package roll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
)

func resume(o *Options) { o.Resume = true }

func skipJudgement(o *Options) { o.SkipJudgement = true }

const duringNextDrain = 5 * time.Minute

// harmAfterFirst returns a preparation in which the version of w1 turns out harmful, along with another change.
func harmAfterFirst(change func(*fakeCluster)) func(*fakeCluster) {
	return func(c *fakeCluster) {
		c.afterUpdate("w1", duringNextDrain, func() {
			c.verdict.Harm = "it fails"
			change(c)
		})
	}
}

var outlier = &api.ContextHealth{State: "outlier", Available: true}

// scenarios lists what can happen during a deployment to w1, w2 and w10.
var scenarios = map[string]struct {
	prepare                 func(*fakeCluster)
	options                 func(*Options)
	err, updated, withdrawn string
}{
	"nothing happens": {func(*fakeCluster) {}, nil, "", "w1 w2 w10", ""},
	"harm after the first release": {func(c *fakeCluster) { c.afterUpdate("w1", 20*time.Second, func() { c.verdict.Harm = "it fails" }) }, nil,
		"harms its users: it fails", "w1", "w1"},
	"harm during the next drain": {func(c *fakeCluster) { c.afterUpdate("w1", duringNextDrain, func() { c.verdict.Harm = "it fails" }) }, nil,
		"harms its users", "w1", "w1"},
	"harm once most workers are updated": {func(c *fakeCluster) { c.afterUpdate("w2", duringNextDrain, func() { c.verdict.Harm = "it fails" }) }, nil,
		"harms its users", "w1 w2", ""},
	"harm after the last release": {func(c *fakeCluster) { c.afterUpdate("w10", 25*time.Second, func() { c.verdict.Harm = "it fails" }) }, nil,
		"harms its users", "w1 w2 w10", ""},
	"a doubt during the next drain lasts": {func(c *fakeCluster) { c.afterUpdate("w1", duringNextDrain, func() { c.verdict.Doubt = "who knows" }) }, nil,
		"no evidence that the new version works after 30m: who knows", "w1", ""},
	"a doubt passes": {func(c *fakeCluster) {
		c.afterUpdate("w1", duringNextDrain, func() {
			c.verdict.Doubt = "who knows"
			c.after(30*time.Minute, func() { c.verdict.Doubt = "" })
		})
	}, nil, "", "w1 w2 w10", ""},
	"no judgement": {func(c *fakeCluster) { c.verdict.Judged = false }, nil, "has not judged", "w1", ""},
	"an updated worker dies": {func(c *fakeCluster) { c.afterUpdate("w1", duringNextDrain, func() { c.worker("w1").Load = -1 }) }, nil,
		"/shop on w1 does not work", "w1", ""},
	"too few workers during a drain": {func(c *fakeCluster) { c.after(time.Minute, func() { c.worker("w10").Load = -1 }) }, func(o *Options) { o.Keep = 2 },
		"/shop has 1 available worker, and must keep 2", "", ""},
	"the deadline passes": {func(*fakeCluster) {}, func(o *Options) { o.Deadline = drainTime + duringNextDrain }, "the deadline has passed after 15m", "w1", ""},
	"the command fails":   {func(c *fakeCluster) { c.onUpdate = func(string) error { return errors.New("exit status 1") } }, nil, "exit status 1", "w1", "w1"},
	"another application does not return": {func(c *fakeCluster) {
		c.workers = nil
		c.add("w1", "/shop", "/api")
		c.add("w2", "/shop", "/api")
		c.afterUpdate("w1", 0, func() { c.worker("w1").Contexts = c.worker("w1").Contexts[:1] })
	}, nil, "/api on w1 does not work: it is not deployed", "w1", "w1"},
	"a broken worker comes first": {func(c *fakeCluster) {
		c.worker("w2").Load = -1
		c.afterUpdate("w2", 0, func() { c.worker("w2").Load = 1 })
	}, func(o *Options) { o.Keep = 2 }, "", "w2 w1 w10", ""},
	"all checks fail until the update": {func(c *fakeCluster) {
		for _, w := range c.workers {
			w.Contexts[0].Health = &api.ContextHealth{State: "failing", AllFailing: true}
		}
		c.onUpdate = func(name string) error {
			c.worker(name).Contexts[0].Health = nil
			return nil
		}
	}, nil, "", "w1 w2 w10", ""},
	"a worker registers":                  {func(c *fakeCluster) { c.afterUpdate("w10", 0, func() { c.add("w0", "/shop") }) }, nil, "", "w1 w2 w10 w0", ""},
	"a worker registers, but is unlisted": {func(c *fakeCluster) { c.afterUpdate("w1", 0, func() { c.add("w0", "/shop") }) }, func(o *Options) { o.Workers = []string{"w1"} }, "", "w1", ""},
	"a worker leaves before its turn": {func(c *fakeCluster) { c.afterUpdate("w1", 0, func() { c.workers = slices.Delete(c.workers, 1, 2) }) }, nil,
		"not updated: w2", "w1 w10", ""},
	"another run takes over": {func(c *fakeCluster) { c.after(time.Minute, func() { c.rolls.Rolls[0].Run++ }) }, nil, "taken over", "", "w1"},
	"a rollout starts during a drain": {func(c *fakeCluster) {
		c.afterUpdate("w1", duringNextDrain, func() {
			c.rollouts = []api.Rollout{{Context: "/shop", State: "running", Old: api.RolloutVersion{Workers: []string{"w2"}}}}
		})
	}, nil, "w2 has the old version in the rollout", "w1", ""},
	"an operator takes over the hold during a doubt": {func(c *fakeCluster) {
		c.afterUpdate("w1", duringNextDrain, func() {
			c.verdict.Doubt = "who knows"
			c.after(drainTime, func() { c.verdict.Doubt, c.holds["w2"] = "", api.Hold{Mode: "hold", Reason: "heap dump"} })
		})
	}, nil, "w2: another command has changed", "w1", "w2"},
	"an operator's hold cannot be read": {func(c *fakeCluster) {
		c.afterUpdate("w1", 0, func() {
			c.holds["w1"], c.holdErr = api.Hold{Mode: "hold", Reason: "heap dump"}, errors.New("no quorum")
		})
	}, nil, "w1: failed to read its drain or hold: no quorum", "w1", "w1"},
	"a worker is absent when its hold is read": {func(c *fakeCluster) { c.afterUpdate("w10", 0, func() { c.holdErr = ErrAbsent }) }, nil, "", "w1 w2 w10", ""},
	"harm, but the old version is worse":       {harmAfterFirst(func(c *fakeCluster) { c.verdict.OldIsWorse = true }), nil, "harms", "w1", "w2"},
	"harm, and neither version works":          {harmAfterFirst(func(c *fakeCluster) { c.verdict.OldIsWorse, c.worker("w1").Load = true, -1 }), nil, "harms", "w1", ""},
	"harm, but no old worker serves": {harmAfterFirst(func(c *fakeCluster) {
		c.worker("w2").Contexts[0].Health, c.holds["w10"] = outlier, api.Hold{Mode: "hold", Reason: "repair"}
	}), nil, "harms", "w1", "w10"},
	"harm, but all workers are outliers": {harmAfterFirst(func(c *fakeCluster) {
		for _, w := range c.workers {
			w.Contexts[0].Health = outlier
		}
	}), nil, "harms", "w1", ""},
	"harm, but another application needs the worker": {harmAfterFirst(func(c *fakeCluster) {
		c.workers = c.workers[:1]
		c.add("w1", "/shop", "/api")
		c.add("w2", "/shop", "/api")
		c.worker("w2").Contexts[1].Health = outlier
	}), nil, "harms", "w1", ""},
	"too few workers, although the old version is worse": {func(c *fakeCluster) {
		c.afterUpdate("w1", duringNextDrain, func() { c.verdict.OldIsWorse, c.worker("w10").Load = true, -1 })
	}, func(o *Options) { o.Keep = 2 }, "must keep 2", "w1", ""},
	"harm and doubt are skipped":    {harmAfterFirst(func(c *fakeCluster) { c.verdict.Doubt = "who knows" }), skipJudgement, "", "w1 w2 w10", ""},
	"a dead worker is not skipped":  {harmAfterFirst(func(c *fakeCluster) { c.worker("w1").Load = -1 }), skipJudgement, "does not work", "w1", ""},
	"an operator has held a worker": {func(c *fakeCluster) { c.holds["w2"] = api.Hold{Mode: "hold"} }, nil, "w2 is out of service", "", "w2"},
	"a rollout is complete": {func(c *fakeCluster) {
		c.rollouts = []api.Rollout{{Context: "/shop", State: "complete", Old: api.RolloutVersion{Workers: []string{"w2"}}}}
	}, nil, "w2 has the old version", "", ""},
	"an application has one worker": {func(c *fakeCluster) { c.add("w3", "/shop", "/manager") }, nil, "/manager would have 0", "", ""},
	"nothing to resume":             {func(*fakeCluster) {}, resume, "no earlier run", "", ""},
	"the deadline passes during a drain": {func(*fakeCluster) {},
		func(o *Options) { o.Deadline = drainTime + duringNextDrain }, "the deadline has passed", "w1", ""},
}

func TestDeploymentStopsAndLeavesWorkersAsTheCauseRequires(t *testing.T) {
	for name, c := range scenarios {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFakeCluster("w10", "w2", "w1")
				c.prepare(cluster)
				cluster.want(t, cluster.run(t, c.options), c.err, c.updated, c.withdrawn)
			})
		})
	}
}

func TestReleasedWorkerIsWatchedLongerIfItHasFewRequests(t *testing.T) {
	for _, c := range []struct {
		old, new int64
		want     time.Duration
	}{{0, 0, 15 * time.Second}, {50, 199, time.Minute}, {50, 200, 15 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			cluster, began := newFakeCluster("w1", "w2"), time.Now()
			cluster.verdict.Old.Requests = c.old
			cluster.afterUpdate("w1", 20*time.Second, func() { cluster.verdict.New.Requests = c.new })
			cluster.want(t, cluster.run(t, func(o *Options) { o.Workers = []string{"w1"} }), "", "w1", "")
			if got := time.Since(began) - drainTime - 15*time.Second; got != c.want {
				t.Errorf("%+v: watched for %s", c, got)
			}
		})
	}
}

// stoppedAtSecondWorker returns a cluster in which the command has failed for w2.
func stoppedAtSecondWorker(t *testing.T) *fakeCluster {
	c := newFakeCluster("w1", "w2", "w3", "w4")
	c.onUpdate = func(worker string) error { return map[string]error{"w2": errors.New("failed")}[worker] }
	c.want(t, c.run(t, func(o *Options) { o.Workers, o.Script, o.Artifacts = []string{"w1", "w2", "w3"}, "a", "war" }), "failed", "w1 w2", "w2")
	c.onUpdate = nil
	return c
}

func TestResumeRemembersTheWorkersAndTheArchives(t *testing.T) {
	for _, c := range []struct{ script, artifacts, updated, output string }{
		{"a", "war", "w2 w3", ""},
		{"b", "war", "w2 w3", "another command line has updated w1"},
		{"a", "corrected", "w2 w1 w3", "w1 is updated again"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := stoppedAtSecondWorker(t)
			cluster.want(t, cluster.run(t, nil), "has stopped at w2", "", "w2")
			cluster.want(t, cluster.run(t, func(o *Options) { o.Resume, o.Script, o.Artifacts = true, c.script, c.artifacts }), "", c.updated, "")
			if !strings.Contains(cluster.output.String(), c.output) || len(cluster.rolls.Rolls) > 0 {
				t.Errorf("%+v: %d records are left after:\n%s", c, len(cluster.rolls.Rolls), &cluster.output)
			}
		})
	}
}

func TestReleaseAbandonsAStoppedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stoppedAtSecondWorker(t)
		delete(c.holds, "w2")
		c.want(t, c.run(t, nil), "", "w1 w2 w3 w4", "")
	})
}

func TestRunBetweenTwoWorkersIsNotReplacedUntilItHasGoneSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster("w1", "w2")
		c.rolls.Rolls = []api.Roll{{Context: "/shop", Run: 1, Since: time.Now(),
			Workers: []api.RollWorker{{Route: "w1", Stage: api.RollUpdated}, {Route: "w2", Stage: api.RollPending}}}}
		c.want(t, c.run(t, nil), "another run is in progress, or was interrupted: 1 of 2 workers updated", "", "")
		<-time.After(silenceLimit)
		c.want(t, c.run(t, nil), "", "w1 w2", "")
	})
}

func TestRecordNamesAnInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster("w1", "w2")
		c.onUpdate = func(worker string) error { return fmt.Errorf("%s: %w", worker, context.Canceled) }
		c.want(t, c.run(t, nil), "canceled", "w1", "w1")
		if got := c.rolls.Rolls[0].Failure; got != "w1: interrupted" {
			t.Errorf("the record has the failure %q", got)
		}
	})
}

// stoppedByHarm returns a cluster in which w1 was drained after its update.
func stoppedByHarm(t *testing.T) *fakeCluster {
	c := newFakeCluster("w1", "w2", "w3")
	c.afterUpdate("w1", duringNextDrain, func() { c.verdict.Harm = "it fails" })
	c.want(t, c.run(t, nil), "harms", "w1", "w1")
	c.onUpdate, c.verdict.Harm, c.drainTime = nil, "", 0
	return c
}

func TestResumeUpdatesAHarmfulWorkerOnlyIfThatCanChangeIt(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*fakeCluster, *Options)
		updated string
	}{
		"unchanged":            {func(*fakeCluster, *Options) {}, "w2 w3"},
		"another command line": {func(_ *fakeCluster, o *Options) { o.Script = "b" }, "w1 w2 w3"},
		"another archive":      {func(_ *fakeCluster, o *Options) { o.Artifacts = "b" }, "w1 w2 w3"},
		"--start-over":         {func(_ *fakeCluster, o *Options) { o.Resume, o.StartOver = false, true }, "w1 w2 w3"},
		"it has crashed": {func(c *fakeCluster, _ *Options) {
			c.worker("w1").Load = -1
			c.afterUpdate("w1", 0, func() { c.worker("w1").Load = 1 })
		}, "w1 w2 w3"},
		"its version is recorded as unknown": {func(c *fakeCluster, _ *Options) {
			list := c.rolls.Rolls[0].Workers
			list[slices.IndexFunc(list, func(w api.RollWorker) bool { return w.Route == "w1" })].Stage = api.RollUpdating
		}, "w1 w2 w3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := stoppedByHarm(t)
				c.want(t, c.run(t, func(o *Options) {
					o.Resume = true
					test.change(c, o)
				}), "", test.updated, "")
			})
		})
	}
}

func TestResumeJudgesBeforeItTakesAnotherWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stoppedByHarm(t)
		c.after(10*time.Second, func() { c.verdict.Harm = fmt.Sprint(len(c.holds), " are drained") })
		c.want(t, c.run(t, resume), "0 are drained", "", "w1")
	})
}

func TestSkippedJudgementIsRecordedAndGivesNoEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster("w1", "w2")
		c.onUpdate = func(string) error { return errors.New("failed") }
		c.want(t, c.run(t, skipJudgement), "failed", "w1", "w1")
		if !c.rolls.Rolls[0].SkipJudgement {
			t.Errorf("not recorded in %+v", c.rolls)
		}
		d := c.deployment()
		c.onUpdate, d.Resume, d.SkipJudgement = nil, true, true
		result, err := d.Run(t.Context())
		if err != nil || result != (Result{Updated: 2}) {
			t.Errorf("got %+v, %v", result, err)
		}
	})
}

func TestAbandonLeavesOnlyAHarmfulWorkerToTheNextRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := stoppedByHarm(t)
		c.holds["w2"] = c.holds["w1"] // as if the run had been killed just after a drain
		_, _, err := c.deployment().Abandon(t.Context())
		c.want(t, err, "", "w1", "w1")
		c.want(t, c.run(t, nil), "", "w1 w2 w3", "")
	})
}

func TestNothingChangesIfTheClusterCannotBeRead(t *testing.T) {
	for _, query := range []string{"workers", "holds", "rolls"} {
		runTraced(t, query, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.errs[query] = errBroken
			wantPreview(t, d, "broken")
			c.wantSteps(t, rollFirst(t.Context(), d), "broken")
			_, _, err := d.Abandon(t.Context())
			c.wantSteps(t, err, "broken")
		})
	}
	runTraced(t, "after the start", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.during["start"] = func() { c.errs["workers"] = errBroken }
		c.wantSteps(t, rollFirst(t.Context(), d), "broken", "start", "end")
	})
}

func TestAbandonReportsWhatItCannotDo(t *testing.T) {
	runTraced(t, "no record", func(t *testing.T, c *tracedCluster, d *Deployment) {
		_, _, err := d.Abandon(t.Context())
		c.wantSteps(t, err, "--abandon: there is no record of a run for /shop")
	})
	runTraced(t, "failed release", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.record(api.RollDraining)
		c.holds["w1"], c.errs["release w1"] = ownDrain, errBroken
		_, _, err := d.Abandon(t.Context())
		c.wantSteps(t, err, "", "release w1", "end")
		c.wantOutput(t, "Warning: failed to release w1: broken.")
	})
}

func TestPreviewSendsOnlyDryRuns(t *testing.T) {
	const first, second, third = "drain w1 keeping 1 (dry run)", "drain w2 keeping 1 (dry run)", "drain w3 keeping 1 (dry run)"
	runTraced(t, "refusal", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.errs[second] = ErrRefused
		_, err := d.Preview(t.Context())
		c.wantSteps(t, err, ErrRefused.Error(), first, second)
	})
	for want, cause := range map[string]error{"": ErrRefused, "broken": errBroken} {
		runTraced(t, "after a worker that will return: "+cause.Error(), func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.record(api.RollUpdating)
			c.workers, c.holds["w1"], c.errs[third], d.Resume = c.workers[1:], ownDrain, cause, true
			_, err := d.Preview(t.Context())
			c.wantSteps(t, err, want, "release w1 (dry run)", second, third)
		})
	}
	runTraced(t, "only one application must be kept", func(t *testing.T, c *tracedCluster, d *Deployment) {
		const check = "drain w0 localhost/shop keeping 1 (dry run)"
		c.add("w0", "/shop", "/api")
		c.errs[check], d.Expendable = ErrRefused, []string{"/api"}
		_, err := d.Preview(t.Context())
		c.wantSteps(t, err, ErrRefused.Error(), check)
	})
}

func TestRecordThatCannotBeEndedCausesOnlyAWarning(t *testing.T) {
	runTraced(t, "complete", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.errs["end"] = errBroken
		c.wantSteps(t, rollFirst(t.Context(), d), "", allSteps...)
		c.wantOutput(t, "[1/1] w1: draining", "Warning: failed to delete the record of the deployment: broken. "+
			"Delete it with `quorate workers roll --context /shop --abandon --addr lb1`.")
	})
	runTraced(t, "stopped", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.errs["update w1"], c.errs["stop"] = errors.New("exit status 1"), errBroken
		c.wantSteps(t, rollFirst(t.Context(), d), "exit status 1", stepsUpTo("update w1", "stop")...)
		c.wantOutput(t, "[1/1] w1: draining", "Warning: failed to record that the deployment has stopped: broken.")
	})
}

func TestResumeFirstReleasesAnUpdatedWorker(t *testing.T) {
	runTraced(t, "success", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.record(api.RollUpdated, api.RollUpdated, api.RollPending, api.RollPending)
		c.holds["w1"], c.verdict.New.Requests, d.Resume = ownDrain, 5, true
		result, err := d.Run(t.Context())
		if err != nil || result.Updated != 2 || result.Requests == nil || result.Requests.Requests != 5 {
			t.Errorf("got %+v, %v", result, err)
		}
		c.wantOutput(t, "Warning: w4 is not registered, so it is left out. It may not have the new version.",
			"w1 is back in service without another update, because the command and its archives are unchanged.", "[2/2] w3: draining")
	})
	runTraced(t, "failure", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.record(api.RollUpdated)
		c.holds["w1"], c.errs["release w1"], d.Resume = ownDrain, errBroken, true
		c.wantSteps(t, rollFirst(t.Context(), d), "w1: broken", "start replacing 7", "release w1", "stop")
	})
}

func TestHarmLeavesAnotherApplicationItsLastWorker(t *testing.T) {
	for expendable, want := range map[string]string{
		"/blog": "Warning: failed to drain w5: no other worker serves /api.",
		"/api":  "w5 is drained, so that it receives no new sessions.",
	} {
		runTraced(t, expendable, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.add("w4", "/shop", "/api")
			c.add("w5", "/shop", "/api")
			c.record(api.RollPending, api.RollPending, api.RollPending, api.RollUpdated, api.RollUpdated)
			c.verdict.Harm, d.Resume, d.Expendable = "it fails", true, []string{expendable}
			if _, err := d.Run(t.Context()); !errors.Is(err, errHarm) {
				t.Errorf("got %v", err)
			}
			c.wantOutput(t, "w4 is drained, so that it receives no new sessions.", want)
		})
	}
}
