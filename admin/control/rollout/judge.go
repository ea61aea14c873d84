package rollout

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A Verdict is the judgement of a new version. It is the same for rollouts and rolling deployments.
type Verdict struct {
	Harm     string // how the version clearly harms its users, or ""
	Doubt    string // if there is no harm: why the deployment must not continue yet, or ""
	Old, New errorrate.Tally

	DoubtSince time.Time // since when there has been a doubt without a break
	// OldIsWorse is set if a return to the old version would not help: it fails clearly more requests than the
	// new one, or it fails most requests and no fewer than the new one.
	OldIsWorse bool
	// LongestWait is the maximum of errorrate.Step.LongestWait over all replicas and applications.
	LongestWait time.Duration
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

// A judge holds what a replica has learned about one application in a trial.
type judge struct {
	// These fields concern the current step.
	step int
	analysis
	reported    map[string]*errorrate.Step // the last outcomes of each replica
	waiting     int                        // the sum of errorrate.Step.Waiting
	longestWait time.Duration              // the maximum of errorrate.Step.LongestWait

	updated    time.Time
	baseline   errorrate.Tally // the old version's requests in the last earlier step that had any
	losses     lossLog
	harmSince  [len(levels)]time.Time
	doubtSince time.Time
	others     map[string]*judge // for a roll, the other applications of its workers
}

// collect adds what the replicas have counted in a step since the last call.
func (j *judge) collect(id trialID, step int, outcomes map[string][]errorrate.Step, now time.Time) {
	own := map[string]*errorrate.Step{}
	others := map[string]map[string]*errorrate.Step{}
	for replica, list := range outcomes {
		for i := range list {
			x := &list[i]
			if (trialID{fsm.Path(x.Context), x.Rollout, x.IsRoll}) != id {
				continue
			}
			j.losses.inherit(x.Losses)
			if x.Number == step {
				own[replica] = x
			}
		}
	}
	j.addReports(step, own, now)
	for replica, x := range own {
		for i := range x.Others {
			name := x.Others[i].Context
			if others[name] == nil {
				others[name] = map[string]*errorrate.Step{}
				j.others[name] = cmp.Or(j.others[name], new(judge))
			}
			others[name][replica] = &x.Others[i]
		}
	}
	for name, other := range j.others {
		other.addReports(step, others[name], now)
	}
}

// addReports adds the differences between the totals of each replica and its previous ones.
func (j *judge) addReports(step int, totals map[string]*errorrate.Step, now time.Time) {
	if j.reported == nil || j.step != step {
		if old := j.whole.old.All(); old.Requests > 0 {
			j.baseline = old
		}
		j.step = step
		j.analysis = analysis{}
		j.updated = now
		j.reported = map[string]*errorrate.Step{}
		j.others = map[string]*judge{}
	}
	var old, new errorrate.Version
	j.waiting, j.longestWait = 0, 0
	for replica, x := range totals {
		last := cmp.Or(j.reported[replica], &errorrate.Step{})
		// Lower counts mean that the replica has restarted.
		if x.Old.Requests() >= last.Old.Requests() && x.New.Requests() >= last.New.Requests() {
			old.Add(&x.Old, 1)
			old.Add(&last.Old, -1)
			new.Add(&x.New, 1)
			new.Add(&last.New, -1)
		}
		j.reported[replica] = x
		j.waiting += x.Waiting
		j.longestWait = max(j.longestWait, x.LongestWait)
	}
	j.add(&old, &new, now.Sub(j.updated))
	j.updated = now
}

// decide returns the verdict on what has been collected.
func (j *judge) decide(c *criteria, now time.Time) Verdict {
	v := j.compareLevels(c, now)
	v.add("", j.losses.harm(now), j.losses.doubt(now))
	for _, name := range slices.Sorted(maps.Keys(j.others)) {
		other, terms := j.others[name], *c
		terms.baseline, terms.isOther = other.whole.old.All(), true
		found := other.compareLevels(&terms, now)
		v.add("for "+name+" on the same workers, ", found.Harm, found.Doubt)
		v.LongestWait = max(v.LongestWait, found.LongestWait)
	}
	if v.Harm != "" {
		v.Doubt = ""
	}
	if v.Doubt != "" {
		v.DoubtSince = cmp.Or(j.doubtSince, now)
	}
	j.doubtSince = v.DoubtSince
	return v
}

// add records a harm and a doubt, either of which can be "", unless v already has one.
func (v *Verdict) add(prefix, harm, doubt string) {
	if v.Harm == "" && harm != "" {
		v.Harm = prefix + harm
	}
	if v.Doubt == "" && doubt != "" {
		v.Doubt = prefix + doubt
	}
}

// compareLevels judges whether the application's users are worse off with the new version.
func (j *judge) compareLevels(c *criteria, now time.Time) Verdict {
	isRepair, isOldDown := j.compareOutage(c)
	v := Verdict{Old: j.whole.old.All(), New: j.whole.new.All(), OldIsWorse: isRepair || isOldDown, LongestWait: j.longestWait}
	for i := range levels {
		l := &levels[i]
		// A level without requests of its own shows no more than the one before it. A slow response is
		// better than none, however many there are.
		lacksEvidence := v.New.With(l.result) <= 0 || (c.isOther && !j.isCurrent(l, c))
		isSlowRepair := isRepair && l.result == errorrate.Slow
		if lacksEvidence || isSlowRepair {
			j.harmSince[i] = time.Time{}
			continue
		}
		harm := j.harm(l, c)
		if harm == "" {
			j.harmSince[i] = time.Time{}
			v.add("", "", j.doubt(l, c))
			continue
		}
		j.harmSince[i] = cmp.Or(j.harmSince[i], now)
		if now.Sub(j.harmSince[i]) >= l.warmUp {
			v.add("", harm, "")
		} else {
			v.add("", "", harm+", but that can be a warm-up")
		}
	}
	if j.waiting > 0 {
		v.add("", "", textfmt.Plural(j.waiting, "request hangs", "requests hang")+", but that can be a warm-up")
	}
	return v
}

// minRecentWeight is the weight that a request has in the recent period after about two minutes.
const minRecentWeight = 0.15

// isCurrent reports whether a level of another application counts. It needs recent requests with its result,
// because the application may never have enough others to end a doubt.
func (a *analysis) isCurrent(l *level, c *criteria) bool {
	recent := a.recent.new.All()
	return (l.isErrors() || c.baseline.Requests > 0) && recent.With(l.result) >= minRecentWeight
}
