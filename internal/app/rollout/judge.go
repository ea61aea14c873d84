package rollout

import (
	"cmp"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
)

// A Verdict is the judgement of a new version. It is the same for rollouts and rolling deployments.
type Verdict struct {
	Harm     string // how the version clearly harms its users, or ""
	Doubt    string // if there is no harm: why the deployment must not go on yet, or ""
	Old, New errorrate.Tally
}

// Figures returns the part of v that the state records.
func (v *Verdict) Figures() fsm.Figures {
	round := func(t errorrate.Tally) fsm.Outcomes {
		return fsm.Outcomes{Requests: int64(t.Requests + 0.5), Failures: int64(t.Failures + 0.5)}
	}
	return fsm.Figures{New: round(v.New), Old: round(v.Old)}
}

// A trialID identifies a rollout, or a run of a rolling deployment.
type trialID struct {
	path   fsm.Path
	id     int64
	isRoll bool
}

// A judge holds what a replica has learned about one trial.
type judge struct {
	// These fields concern the current step.
	step int
	analysis
	reported map[string]*errorrate.Step // the last outcomes of each replica

	updated   time.Time
	baseline  errorrate.Tally // the old version's requests in the last earlier step that had any
	losses    lossLog
	harmSince [len(symptoms)]time.Time
}

// collect adds what the replicas have counted in a step since the last call.
func (j *judge) collect(id trialID, step int, outcomes map[string][]errorrate.Step, now time.Time) {
	if j.reported == nil || j.step != step {
		if old := j.whole.old.All(); old.Requests > 0 {
			j.baseline = old
		}
		j.step, j.analysis, j.reported, j.updated = step, analysis{}, map[string]*errorrate.Step{}, now
	}
	var old, new errorrate.Version
	for replica, list := range outcomes {
		for i := range list {
			x := &list[i]
			if (trialID{fsm.Path(x.Context), x.Rollout, x.IsRoll}) != id || x.Number != step {
				continue
			}
			last := cmp.Or(j.reported[replica], &errorrate.Step{})
			// Lower counts mean that the replica has restarted.
			if x.Old.All().Requests >= last.Old.All().Requests && x.New.All().Requests >= last.New.All().Requests {
				old.Add(&x.Old, 1)
				old.Add(&last.Old, -1)
				new.Add(&x.New, 1)
				new.Add(&last.New, -1)
			}
			j.reported[replica] = x
		}
	}
	j.add(&old, &new, now.Sub(j.updated))
	j.updated = now
}

// decide returns the verdict on what has been collected.
func (j *judge) decide(c *criteria, now time.Time) Verdict {
	v := Verdict{Old: j.whole.old.All(), New: j.whole.new.All()}
	for i := range symptoms {
		s := &symptoms[i]
		if s.counts(v.New).Failures == 0 { // the usual case needs no comparison
			j.harmSince[i] = time.Time{}
			continue
		}
		harm := j.harm(s, c)
		if harm == "" {
			j.harmSince[i] = time.Time{}
			v.Doubt = cmp.Or(v.Doubt, j.doubt(s, c))
			continue
		}
		j.harmSince[i] = cmp.Or(j.harmSince[i], now)
		if now.Sub(j.harmSince[i]) >= s.warmUp {
			v.Harm = cmp.Or(v.Harm, harm)
		} else {
			v.Doubt = cmp.Or(v.Doubt, harm+", but that can be a warm-up")
		}
	}
	v.Harm, v.Doubt = cmp.Or(v.Harm, j.losses.harm(now)), cmp.Or(v.Doubt, j.losses.doubt(now))
	if v.Harm != "" {
		v.Doubt = ""
	}
	return v
}
