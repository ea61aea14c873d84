package roll

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

func TestLastingDoubtIsPrintedEveryMinute(t *testing.T) {
	runTraced(t, "doubt", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.during["release w1"] = func() { c.verdict.Doubt = "who knows" }
		d.DoubtTimeout = 2 * time.Minute
		c.wantSteps(t, rollFirst(t.Context(), d), errNoProof.Error()+" after 2m: who knows", stepsUpTo("w1 took 15s", "stop")...)
		c.wantOutput(t, "[1/1] w1: draining", "Waiting: who knows.", "Waiting: who knows.")
	})
}

func TestWatchNamesWhyItHasNoEvidence(t *testing.T) {
	runTraced(t, "no report", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.during["release w1"] = func() { c.errs["rolls"] = errBroken }
		d.DoubtTimeout = time.Second
		c.wantSteps(t, rollFirst(t.Context(), d), errNoProof.Error()+" after 20s: broken", stepsUpTo("w1 took 15s", "stop")...)
	})
}

func TestWatchToleratesHarmlessFaults(t *testing.T) {
	runTraced(t, "shortage at one poll", func(t *testing.T, c *tracedCluster, d *Deployment) {
		d.Keep = 2
		c.during["hold w1"] = func() { c.worker("w2").Load = -1 }
		c.after(pollInterval/2, func() { c.worker("w2").Load = 1 })
		c.want(t, rollFirst(t.Context(), d), "", "", "")
	})
	runTraced(t, "expendable application is lost", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.workers, d.Expendable = c.workers[1:], []string{"/api"}
		c.add("w1", "/shop", "/api")
		c.during["update w1"] = func() { c.worker("w1").Contexts[1].Status = "STOPPED" }
		c.want(t, rollFirst(t.Context(), d), "", "", "")
	})
}

func TestShortWatchWaitsForOutstandingRequests(t *testing.T) {
	const later = 5*time.Second - time.Millisecond
	for name, x := range map[string]struct {
		longestWait   float64
		change        func(*api.RollVerdict)
		skipJudgement bool
		took          time.Duration
		err           error
	}{
		"none":              {},
		"only later ones":   {longestWait: 0.1, took: reportDelay + pollInterval},
		"response":          {longestWait: 9, change: func(v *api.RollVerdict) { v.LongestWait = 0 }, took: 5 * time.Second},
		"hang":              {longestWait: 9, change: func(v *api.RollVerdict) { v.Harm = "it hangs" }, took: 5 * time.Second, err: errHarm},
		"usual long poll":   {longestWait: 60, took: errorrate.MinHang + reportDelay},
		"judgement skipped": {longestWait: 9, skipJudgement: true},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			d.SkipJudgement = x.skipJudgement
			var released time.Time
			c.during["release w1"] = func() {
				released, c.verdict.LongestWait = time.Now(), x.longestWait
				if x.change != nil {
					c.after(later, func() { x.change(&c.verdict) })
				}
			}
			err := rollFirst(t.Context(), d)
			if took := time.Since(released); !errors.Is(err, x.err) || took != x.took {
				t.Errorf("got %v after %s, want %v after %s", err, took, x.err, x.took)
			}
		})
	}
}
