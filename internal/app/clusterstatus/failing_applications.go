package clusterstatus

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// An application starts failing when its errors reach both thresholds. It then remains failing until they
// fall below half of either, so that an error rate near a threshold does not make the problem come and go.
const (
	minFailingErrors  = 10
	minFailingPercent = 5
)

// maxFailingMemory is how long an earlier status counts as evidence that an application was already
// failing. After that, it describes other requests than the reports do.
const maxFailingMemory = time.Minute

// failingApplications sums the error counts of the reachable replicas, and returns the applications that
// exceed the thresholds, sorted by path. It omits those that no_usable_worker already reports for all of
// their clients, and those that an operator has taken out of service.
func (a *analysis) failingApplications() (list []admin.FailingApplication) {
	down := map[appid.ID]bool{}
	for _, u := range a.status.Workers.Unavailable {
		if !u.Partial {
			down[appid.ID{Path: fsm.Path(u.Context)}] = true
		}
		for _, host := range u.Hosts {
			if !u.Partial || u.Rule == "" && u.Replica == "" {
				down[appid.ID{Host: host, Path: fsm.Path(u.Context)}] = true
			}
		}
	}
	starts := map[appid.ID]time.Time{}
	if a.Now.Sub(a.Previous.time) <= maxFailingMemory {
		for _, f := range a.Previous.failing {
			starts[failingID(&f)] = f.Since
		}
	}
	vanished := a.vanishedApplications()
	for id, counted := range sumErrors(a.Members) {
		if vanished[id] {
			countUnservedAsVanished(counted)
		}
		sum := describeErrors(counted, counted.IsHung() || hasOutlier(a.Members, counted))
		since, wasFailing := starts[id]
		if !exceedsThresholds(sum, wasFailing) && !failsEveryRequest(counted) || down[id] || isHeldOnAllWorkers(a.State, sum.Context, textfmt.NonEmpty(id.Host)) {
			continue
		}
		sum.Since = cmp.Or(since, a.Now.UTC())
		slices.SortFunc(sum.Workers, textfmt.Natural)
		sum.Workers = slices.Compact(sum.Workers)
		list = append(list, *sum)
	}
	slices.SortFunc(list, func(x, y admin.FailingApplication) int { return failingID(&x).Compare(failingID(&y)) })
	return list
}

// vanishedApplications returns the undeployed applications that no other worker has.
func (a *analysis) vanishedApplications() map[appid.ID]bool {
	if len(a.Undeployed) == 0 {
		return nil
	}
	vanished := map[appid.ID]bool{}
	for _, id := range a.Undeployed {
		vanished[id] = true
	}
	for _, n := range a.Table.Nodes() {
		for _, id := range appid.On(a.Table.State(), n.Record()) {
			delete(vanished, id)
		}
	}
	return vanished
}

// countUnservedAsVanished adds the requests that found no available worker to the errors. A worker stops an
// application before it undeploys it. That ends no_usable_worker but not the harm, so without these
// requests, the status would be healthy until enough others have failed.
func countUnservedAsVanished(c *errorrate.Application) {
	unserved := c.Outcomes[outcome.NoWorker]
	c.Outcomes[outcome.NoWorker] = 0
	c.Outcomes[outcome.Vanished] += unserved
	c.Errors += uint32(unserved)
}

func failingID(f *admin.FailingApplication) appid.ID {
	return appid.ID{Host: f.Host, Path: fsm.Path(f.Context)}
}

// sumErrors returns the counts of all reachable replicas, by application.
func sumErrors(members []raftnode.Member) map[appid.ID]*errorrate.Application {
	sums := map[appid.ID]*errorrate.Application{}
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, counted := range m.Report.Applications {
			id := appid.ID{Host: counted.Host, Path: fsm.Path(counted.Context)}
			if sums[id] == nil {
				sums[id] = &errorrate.Application{Context: counted.Context, Host: counted.Host, Workers: []string{}}
			}
			sums[id].Add(&counted)
		}
	}
	return sums
}

// hasOutlier reports whether the latest errors of an application include those of an outlier. Its abandoned
// requests are then no long polls, which the other workers would have too.
func hasOutlier(members []raftnode.Member, c *errorrate.Application) bool {
	isOutlier := func(u raftnode.Unhealthy) bool {
		return u.State != route.HealthFailing && string(u.Context) == c.Context && slices.Contains(c.Workers, string(u.Route))
	}
	return c.Unanswered > 0 && slices.ContainsFunc(members, func(m raftnode.Member) bool {
		return m.Reachable && slices.ContainsFunc(m.Report.Unhealthy, isOutlier)
	})
}

// describeErrors returns the errors of an application and their main cause.
func describeErrors(c *errorrate.Application, isHung bool) *admin.FailingApplication {
	f := &admin.FailingApplication{Context: c.Context, Host: c.Host, Requests: uint64(c.Requests), Errors: uint64(c.Errors), Workers: c.Workers}
	failures := c.Failures()
	if isHung {
		abandoned := c.Outcomes[outcome.Abandoned]
		waiting := uint64(c.Unanswered) - min(uint64(c.Unanswered), abandoned+failures[outcome.NoResponse]+failures[outcome.Incomplete])
		failures[outcome.Abandoned] = abandoned
		failures[outcome.NoResponse] += waiting
		f.Errors += abandoned + waiting
		f.Requests += waiting
	}
	f.Cause = failures.MainFailure()
	return f
}

// failsEveryRequest finds an outage of an application with too little traffic for the thresholds.
func failsEveryRequest(c *errorrate.Application) bool {
	return c.Streak >= minFailingErrors && c.Errors > 0 && c.Errors == c.Requests
}

func exceedsThresholds(sum *admin.FailingApplication, wasFailing bool) bool {
	weighted := sum.Errors
	if wasFailing {
		weighted *= 2
	}
	return weighted >= minFailingErrors && weighted*100 >= sum.Requests*minFailingPercent
}

// failingProblems returns a problem for each failing application, up to maxHealthProblems.
func failingProblems(a *analysis) (list []admin.Problem) {
	failing := a.status.Workers.Failing
	for _, f := range failing[:min(len(failing), maxHealthProblems)] {
		summary := failingID(&f).String() + " is failing"
		detail := fmt.Sprintf("%s: %d of %d requests failed in the last minute", summary, f.Errors, f.Requests)
		if len(f.Workers) > 0 {
			detail += ", most recently on " + textfmt.Some(f.Workers, 3)
		}
		cause := ""
		if f.Cause != outcome.Unknown {
			cause = f.Cause.String()
			detail += "; " + f.Cause.Meaning()
		}
		list = append(list, admin.Problem{Code: problem.ApplicationFailing, Context: f.Context, Alias: f.Host, Host: f.Host, Cause: cause,
			Since: f.Since, Summary: summary, Detail: detail})
	}
	return list
}
