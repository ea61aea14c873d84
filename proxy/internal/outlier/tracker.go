package outlier

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

const (
	firstEjection = 10 * time.Second // doubles with each failed trial and each relapse
	maxEjection   = 2 * time.Minute
	// sessionsPerTrial is how many new sessions the application must serve per trial, so that failed
	// trials affect under 1% of them at low request rates too.
	sessionsPerTrial = 150
	// maxTrialWait limits the wait for those sessions, and then the wait for the result of the trial.
	maxTrialWait = 5 * time.Minute
)

// A Tracker holds the outlier state of one application on one worker. It is not safe for concurrent
// use. On each tick, about once a second, call Decay, Add and Evaluate in this order.
type Tracker struct {
	all, fresh window  // all requests, and those without a session
	lastTick   float64 // requests without a session since the last call of Decay

	experiment *Experiment // nil unless the worker is suspected or ejected

	period         time.Duration // length of the latest ejection
	changed        time.Time     // start of the ejection or trial, or time of the readmission
	sessionsServed float64       // this worker's part of the application's new sessions since it was ejected
	evidence       string        // the error rates that led to the ejection
}

// Decay starts a tick.
func (t *Tracker) Decay(now time.Time) {
	t.all.decay(now)
	t.fresh.decay(now)
	t.lastTick = 0
}

// Add records the outcomes of requests with and without a session.
func (t *Tracker) Add(now time.Time, sessions, fresh Counts) {
	t.all.add(now, sessions)
	t.all.add(now, fresh)
	t.fresh.add(now, fresh)
	t.lastTick += fresh.Requests
}

// NoteAvoidance records that new sessions avoid the worker after the given number of failures in a row. So few
// of them reach the worker that its earlier successes would hide these failures for a long time.
func (t *Tracker) NoteAvoidance(failures int) {
	if failures >= errorrate.MinFailures {
		t.fresh.Counts = errorrate.Counts{Requests: float64(failures), Failures: float64(failures)}
	}
}

// Idle reports whether the tracker holds no information.
func (t *Tracker) Idle() bool { return t.all.Requests == 0 && t.experiment == nil }

// NeedsEvaluation reports whether Evaluate could change the state of this tracker.
func (t *Tracker) NeedsEvaluation() bool {
	return max(t.all.Failures, t.fresh.Failures) >= errorrate.MinFailures || t.Outlier()
}

// Outlier reports whether the worker fails while its peers succeed, or is ejected for having done so.
func (t *Tracker) Outlier() bool { return t.all.outlier || t.fresh.outlier || t.Ejected() }

// Ejected reports whether the worker receives no new sessions apart from trial requests.
func (t *Tracker) Ejected() bool { return t.experiment != nil && t.experiment.Ejected() }

// Experiment returns the experiment to which the worker's new sessions are subject, or nil.
func (t *Tracker) Experiment() *Experiment { return t.experiment }

// Reason describes the error rates of an outlier.
func (t *Tracker) Reason() string {
	switch {
	case t.Ejected() && t.experiment.phase == phaseTrial:
		return t.evidence + "; receives only trial requests"
	case t.Ejected():
		return fmt.Sprintf("%s; receives no new sessions for at least %.0fs", t.evidence, t.period.Seconds())
	case t.all.outlier:
		return describeRates("requests", t.all.Counts, t.all.peers)
	}
	return describeRates("new sessions", t.fresh.Counts, t.fresh.peers)
}

func describeRates(what string, own, peers errorrate.Counts) string {
	return fmt.Sprintf("%.0f%% of %s failed, compared with %.0f%% on other workers", 100*own.Rate(), what, 100*peers.Rate())
}

// Evaluate compares the workers of one application and advances their states. At most maxEjected of
// them are ejected afterwards. If maxEjected is 0, outliers are only reported and routing is unaffected.
func Evaluate(now time.Time, workers []*Tracker, maxEjected int) {
	var all, fresh errorrate.Counts
	var newSessions float64
	ejected := 0
	for _, t := range workers {
		all = all.Plus(t.all.asReference())
		fresh = fresh.Plus(t.fresh.asReference())
		newSessions += t.lastTick
		if t.Ejected() && ejected == maxEjected {
			t.experiment = nil
		} else if t.Ejected() {
			ejected++
		}
	}
	for _, t := range workers {
		t.all.compare(all, len(workers))
		t.fresh.compare(fresh, len(workers))
		switch x := t.experiment; {
		case t.Ejected():
			t.sessionsServed += newSessions / float64(ejected)
			t.advanceEjection(now)
		case !t.fresh.outlier || maxEjected == 0:
			t.experiment = nil
		case x == nil || x.refutesFault():
			t.experiment = &Experiment{phase: phaseSuspected}
		case ejected < maxEjected && x.provesFault():
			if now.Sub(t.changed) > forgetAfter {
				t.period = 0
			}
			t.evidence = describeRates("new sessions", x.worker.counts(), x.control.counts())
			t.eject(now)
			ejected++
		}
	}
}

// ResumeEjection continues the ejection for which another process's tracker has given the Reason. It lasts as
// long as a first one.
func (t *Tracker) ResumeEjection(now time.Time, reason string) {
	t.evidence, _, _ = strings.Cut(reason, "; ")
	t.eject(now)
}

func (t *Tracker) eject(now time.Time) {
	t.period = min(max(2*t.period, firstEjection), maxEjection)
	t.experiment = &Experiment{phase: phaseEjected}
	t.changed = now
	t.sessionsServed = 0
}

// advanceEjection starts a trial when the ejection period is over, and acts on the result of the trial.
func (t *Tracker) advanceEjection(now time.Time) {
	switch x, elapsed := t.experiment, now.Sub(t.changed); {
	case x.phase == phaseEjected:
		if (elapsed >= t.period && t.sessionsServed >= sessionsPerTrial) || elapsed >= maxTrialWait {
			t.experiment, t.changed = &Experiment{phase: phaseTrial}, now
		}
	case x.trialPassed():
		t.readmit(now)
	case x.trialFailed():
		t.eject(now)
	case elapsed >= maxTrialWait:
		t.readmit(now)
	}
}

// readmit ends an ejection and discards the outcomes from before the recovery.
func (t *Tracker) readmit(now time.Time) { *t = Tracker{period: t.period, changed: now} }
