package check

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// These limits are independent of quorate's thresholds, and leave room on both sides of them.
const (
	// Clients are harmed during a harmStep if at least half of their requests fail, and at least minHarmed.
	harmStep  = 5 * time.Second
	minHarmed = 3

	// Status must report harm that has lasted this long. Silence takes longer to tell from long polls.
	maxUnreportedErrors  = 20 * time.Second
	maxUnreportedSilence = time.Minute

	// A failing application must have had minCauses failed requests within maxAlarmAge, which is the
	// minute that status describes plus the age of the other replicas' reports.
	minCauses   = 5
	maxAlarmAge = 70 * time.Second

	// minPatience is how long a client must have waited before giving up counts as a failure.
	minPatience = time.Second
)

// gotError reports whether a client received a broken response, or an error that is not its own fault.
// Clients request only pages that should exist.
func gotError(o *history.Operation) bool {
	isOwnFault := o.Status/100 == 4 && !wasNotFound(o)
	return o.Outcome == history.Unknown || (o.Outcome == history.Refused && !isOwnFault)
}

// wasNotFound reports whether a client received 404, which the operator can replace with 410.
func wasNotFound(o *history.Operation) bool { return o.Status == 404 || o.Status == 410 }

func wasNotServed(o *history.Operation) bool {
	return gotError(o) || (o.Outcome == history.GaveUp && spanOf(o).length() >= minPatience)
}

// requestsByEnd is a list of requests, sorted by their ends.
type requestsByEnd []*history.Operation

func (all requestsByEnd) endingFrom(t time.Time) requestsByEnd {
	return all[sort.Search(len(all), func(i int) bool { return !all[i].Ended.Before(t) }):]
}

// showHarm reports whether clients had been harmed for the given time at t, and still were afterwards.
func (all requestsByEnd) showHarm(t time.Time, lasting time.Duration, hasFailed func(*history.Operation) bool) bool {
	for from := t.Add(-lasting); !from.After(t); from = from.Add(harmStep) {
		rest := all.endingFrom(from)
		total, failed := len(rest)-len(rest.endingFrom(from.Add(harmStep))), 0
		for _, o := range rest[:total] {
			if hasFailed(o) {
				failed++
			}
		}
		if failed < minHarmed || 2*failed < total {
			return false
		}
	}
	return true
}

// countDuring returns the number of requests that were in flight at some time in s.
func (all requestsByEnd) countDuring(s span) (n int) {
	for _, o := range all.endingFrom(s.from) {
		if !o.Began.After(s.to) {
			n++
		}
	}
	return n
}

// clientExperience returns the requests of each vantage, and the failed ones of each application. It
// leaves out those that were lost between the client and the replica.
func (f *analysis) clientExperience() (requests map[vantage]requestsByEnd, failures map[string]requestsByEnd) {
	var all requestsByEnd
	for _, kind := range []history.Kind{history.Request, history.LocalSession, history.Visit} {
		all = slices.AppendSeq(all, f.operationsOf(kind))
	}
	slices.SortFunc(all, func(a, b *history.Operation) int { return a.Ended.Compare(b.Ended) })
	requests, failures = map[vantage]requestsByEnd{}, map[string]requestsByEnd{}
	for _, o := range all {
		if o.Outcome == history.Unknown && f.faults.between(o.Via, o.Who, history.Users).overlaps(spanOf(o)) {
			continue
		}
		v := vantage{o.Via, f.applicationOf(o)}
		requests[v] = append(requests[v], o)
		if wasNotServed(o) {
			failures[v.app] = append(failures[v.app], o)
		}
	}
	return requests, failures
}

// checkAlarms compares each recorded status with what the clients received. A replica must report the
// harm to its own clients, and the clients of any replica can justify its alarm.
func checkAlarms(f *analysis) Verdict {
	statuses := slices.Collect(f.operationsOf(history.Alarms))
	if len(statuses) == 0 {
		return newVerdict(0, "statuses", nil).orLeftOut("no status was recorded")
	}
	if !f.finished {
		return unfinishedVerdict()
	}
	requests, failures := f.clientExperience()
	apps := slices.Sorted(maps.Keys(failures))
	findings, lastWrong := f.newFindings(), map[vantage]time.Time{}
	addOncePerPeriod := func(status *history.Operation, app, text string) {
		v := vantage{status.Via, app}
		if status.Began.Sub(lastWrong[v]) > maxAlarmAge {
			findings.add(status, 0, "the status of %s at %s %s", status.Via, status.Began.Format("15:04:05.000"), text)
		}
		lastWrong[v] = status.Began
	}
	harms, alarms := 0, 0
	for _, status := range statuses {
		for _, app := range apps {
			own := requests[vantage{status.Via, app}]
			if !own.showHarm(status.Began, maxUnreportedErrors, gotError) && !own.showHarm(status.Began, maxUnreportedSilence, wasNotServed) {
				continue
			}
			harms++
			if status.Lagging && own.showHarm(status.Began, maxUnreportedErrors, wasNotFound) {
				continue // it reports the cause, and cannot name an application whose deployment it has missed
			}
			if !slices.Contains(status.Failing, app) && !slices.Contains(status.Unavailable, app) {
				addOncePerPeriod(status, app, "has no problem for "+app+", although most of its requests kept failing")
			}
		}
		for _, app := range status.Failing {
			alarms++
			if n := failures[app].countDuring(spanOf(status).extendBack(maxAlarmAge)); n < minCauses {
				addOncePerPeriod(status, app, fmt.Sprintf("reports %s as failing, although only %d of its recent requests failed", app, n))
			}
		}
	}
	return findings.verdict(len(statuses), fmt.Sprintf("statuses, with %d cases of lasting harm and %d alarms", harms, alarms))
}
