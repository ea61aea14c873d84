package errorrate

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/worker/outcome"
)

// A Level says how well an application serves its clients. Higher values are worse.
type Level uint8

const (
	Fine     Level = iota
	Affected       // some requests fail, or quorate cannot decide whether they do
	Failing
)

func (l Level) String() string { return [...]string{"fine", "affected", "failing"}[l] }

// The thresholds of Judge. docs/monitoring.md lists them. Those of the alert QuorateErrors must not be
// lower, or the status would call an application healthy while the alert fires.
const (
	minFailingErrors  = 10
	minFailingPercent = 5

	minAffectedErrors   = 5
	minAffectedPercent  = 1
	minUndecidedPercent = 5 // browsers abandon some requests anyway

	// minAbandonedAlone is how many undecided requests affect an application that has served none.
	minAbandonedAlone = 2

	// hangFactor is how many times the undecided requests must outnumber the served ones to be failures.
	hangFactor = 9

	// Failures persist or recur if there were minBadMinutes within BadMinutesPeriod.
	minBadMinutes    = 5
	BadMinutesPeriod = 15 * time.Minute
)

// A Minute is what is known about an application in one minute.
type Minute struct {
	Requests outcome.Classified
	// Unclassified has the further requests of stored observations without outcomes.
	Unclassified Sample

	// The following facts are known only about the present.

	Unanswered, Answered, Streak uint32 // see Application
	// HasWorker is set if a worker is available now, so the requests that found none show no current failure.
	HasWorker bool
	// WasFailing halves the thresholds, so that an error rate near one does not make the level come and go.
	WasFailing bool
	// BadMinutes is the number of recent minutes for which Verdict.IsBadMinute was set.
	BadMinutes int
}

// A Verdict is the result of Judge.
type Verdict struct {
	Level Level
	// Errors and Requests are the figures on which the level rests.
	Errors, Requests uint64
	// IsOfPrimary is set if these figures leave out the background requests.
	IsOfPrimary bool
	// Cause is the most frequent outcome of the errors, or Unknown.
	Cause outcome.Kind
	// IsBadMinute is set if the share of failed requests is that of a failing application, however few they are,
	// or if requests were abandoned and none was served.
	IsBadMinute bool
	// IsPersistent is set if there have been many such minutes.
	IsPersistent bool
}

// Judge decides whether an application is fine, affected or failing. It judges all requests, and then
// the primary ones alone, so that style sheets, monitors and scanners cannot hide an outage.
func Judge(m *Minute) Verdict {
	primary, background := SamplesOf(&m.Requests)
	primary = primary.plus(m.Unclassified)
	v := m.judgeScope(scope{Sample: primary.plus(background), outcomes: m.Requests.Judged()})
	alone := m.judgeScope(scope{
		Sample:        primary,
		outcomes:      m.Requests.Primary(),
		hasJustHung:   uint64(m.Unanswered) > hangFactor*uint64(m.Answered),
		hasLongStreak: m.Streak >= minFailingErrors,
	})
	isBadMinute := v.IsBadMinute || alone.IsBadMinute
	isBadOnlyAlone := alone.IsBadMinute && !v.IsBadMinute
	if alone.Level > v.Level || (v.Level == Fine && isBadOnlyAlone) {
		v = alone
		v.IsOfPrimary = background.total() > 0
	}
	v.IsBadMinute, v.IsPersistent = isBadMinute, m.BadMinutes >= minBadMinutes
	if v.IsPersistent {
		v.Level = max(v.Level, Affected)
	}
	return v
}

// A scope is a set of requests that are judged together.
type scope struct {
	Sample
	outcomes      outcome.Counts
	hasJustHung   bool // the last part of the minute shows a hang
	hasLongStreak bool // finds an outage with too little traffic for the thresholds
}

// isHung reports whether the undecided requests of the whole minute are failures.
func (s Sample) isHung() bool {
	return s.Undecided >= minAffectedErrors && s.Undecided > hangFactor*s.OK
}

func (m *Minute) judgeScope(s scope) Verdict {
	s.outcomes[outcome.Abandoned] = s.Undecided // includes the unclassified ones
	failures, failed := s.outcomes, s.Failed
	if s.isHung() {
		failed += s.Undecided
	} else {
		failures[outcome.Abandoned] = 0
	}
	v := Verdict{Errors: failed, Requests: s.total(), Cause: failures.MainFailure()}
	// A quiet API that hangs has too few requests for the other thresholds.
	mayHang := s.Undecided > 0 && s.OK == 0
	switch current := m.currentFailures(s); {
	case current.Level == Failing:
		v = current
	case reaches(failed, s.total(), minAffectedErrors, minAffectedPercent):
		v.Level = Affected
	case reaches(s.Undecided, s.total(), minAffectedErrors, minUndecidedPercent), mayHang && s.Undecided >= minAbandonedAlone:
		v.Level = Affected
		v.Errors, v.Cause = s.Undecided, outcome.Abandoned
	case mayHang && failed == 0: // these figures explain the level if such minutes persist
		v.Errors, v.Cause = s.Undecided, outcome.Abandoned
	}
	v.IsBadMinute = mayHang || reaches(failed, s.total(), 1, minFailingPercent)
	return v
}

// currentFailures returns the figures of the failures whose cause may still exist, with the level
// Failing if they suffice for it.
func (m *Minute) currentFailures(s scope) Verdict {
	v, failures := Verdict{Errors: s.Failed, Requests: s.total()}, s.outcomes
	if m.HasWorker {
		v.Errors -= min(v.Errors, failures[outcome.NoWorker])
		failures[outcome.NoWorker] = 0
	}
	failsEveryRequest := s.hasLongStreak && v.Errors > 0 && s.OK == 0
	if s.hasJustHung {
		ended := s.Undecided + failures[outcome.Hung] + failures[outcome.NoResponse] + failures[outcome.Incomplete]
		waiting := uint64(m.Unanswered) - min(uint64(m.Unanswered), ended)
		failures[outcome.NoResponse] += waiting
		v.Errors += waiting
		v.Requests += waiting
	}
	if s.hasJustHung || s.isHung() {
		v.Errors += s.Undecided
	} else {
		failures[outcome.Abandoned] = 0
	}
	v.Cause = failures.MainFailure()
	weighted := v.Errors
	if m.WasFailing {
		weighted *= 2
	}
	if failsEveryRequest || reaches(weighted, v.Requests, minFailingErrors, minFailingPercent) {
		v.Level = Failing
	}
	return v
}

func reaches(errors, requests, minErrors, minPercent uint64) bool {
	return errors >= minErrors && 100*errors >= minPercent*requests
}

// DescribeBadMinutes describes a value of Minute.BadMinutes in a clause.
func DescribeBadMinutes(n int) string {
	return fmt.Sprintf("requests failed or were abandoned in %d of the last %.0f minutes", n, BadMinutesPeriod.Minutes())
}
