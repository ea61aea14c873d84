package clusterstatus

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/statusline"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/raftnode"
)

// maxFailingMemory is how long an earlier status counts as evidence that an application was already
// failing. After that, it describes other requests than the reports do.
const maxFailingMemory = time.Minute

// judgeApplications lists the failing and the affected applications in the status, from the counts of the
// reachable replicas. It omits those that no_usable_worker already reports for all of their clients, and
// those that an operator has taken out of service.
func (a *analysis) judgeApplications() {
	failingSince := a.startsOf(a.Previous.failing)
	affectedSince := a.startsOf(a.Previous.affected)
	down, vanished := a.downApplications(), a.vanishedApplications()
	a.badMinutes = a.Previous.badMinutes.recent(a.Now)
	counts := sumErrors(a.Members)
	for id := range a.badMinutes {
		counts[id] = cmp.Or(counts[id], new(applicationCounts))
	}
	sums := &a.status.Workers
	for id, c := range counts {
		if vanished[id] {
			// A worker stops an application before it undeploys it. That ends no_usable_worker but not the harm.
			c.Requests.Move(outcome.NoWorker, outcome.Vanished)
		}
		_, c.WasFailing = failingSince[id]
		c.HasWorker, c.BadMinutes = !down[id], len(a.badMinutes[id])
		v := errorrate.Judge(&c.Minute)
		if v.IsBadMinute {
			a.badMinutes.add(id, a.Now)
		}
		switch {
		case v.Level == errorrate.Fine, down[id], isHeldOnAllWorkers(a.State, string(id.Path), textfmt.NonEmpty(id.Host)):
		case v.Level == errorrate.Failing:
			sums.Failing = append(sums.Failing, c.describe(id, v, cmp.Or(failingSince[id], a.Now)))
		default:
			sums.Affected = append(sums.Affected, c.describe(id, v, cmp.Or(affectedSince[id], a.Now)))
		}
	}
	byID := func(x, y api.FailingApplication) int { return failingID(&x).Compare(failingID(&y)) }
	slices.SortFunc(sums.Failing, byID)
	slices.SortFunc(sums.Affected, byID)
}

// startsOf returns the start times in a list of the previous status, unless that is too old.
func (a *analysis) startsOf(list []api.FailingApplication) map[appid.ID]time.Time {
	starts := map[appid.ID]time.Time{}
	if a.Now.Sub(a.Previous.time) <= maxFailingMemory {
		for _, f := range list {
			starts[failingID(&f)] = f.Since
		}
	}
	return starts
}

// downApplications returns the applications that are unavailable for all of their clients.
func (a *analysis) downApplications() map[appid.ID]bool {
	down := map[appid.ID]bool{}
	for _, u := range a.status.Workers.Unavailable {
		if !u.Partial {
			down[appid.ID{Path: fsm.Path(u.Context)}] = true
		}
		for _, host := range u.Hosts {
			if !u.Partial || (u.Rule == "" && u.Replica == "") {
				down[appid.ID{Host: host, Path: fsm.Path(u.Context)}] = true
			}
		}
	}
	return down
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

func failingID(f *api.FailingApplication) appid.ID {
	return appid.ID{Host: f.Host, Path: fsm.Path(f.Context)}
}

// applicationCounts is the sum of the replicas' reports on one application.
type applicationCounts struct {
	errorrate.Minute
	workers []string
}

// sumErrors returns the counts of all reachable replicas, by application.
func sumErrors(members []raftnode.Member) map[appid.ID]*applicationCounts {
	sums := map[appid.ID]*applicationCounts{}
	for _, m := range members {
		if !m.Reachable {
			continue
		}
		for _, counted := range m.Report.Applications {
			id := appid.ID{Host: counted.Host, Path: fsm.Path(counted.Context)}
			if sums[id] == nil {
				sums[id] = new(applicationCounts)
			}
			sums[id].Add(&counted)
			sums[id].workers = append(sums[id].workers, counted.Workers...)
		}
	}
	return sums
}

func (c *applicationCounts) describe(id appid.ID, v errorrate.Verdict, since time.Time) api.FailingApplication {
	f := api.FailingApplication{Context: string(id.Path), Host: id.Host, Requests: v.Requests, Errors: v.Errors, Cause: v.Cause,
		Workers: []string{}, Since: since.UTC(), Primary: v.IsOfPrimary}
	if v.Errors > 0 {
		slices.SortFunc(c.workers, textfmt.Natural)
		f.Workers = append(f.Workers, slices.Compact(c.workers)...)
	}
	if v.IsPersistent {
		f.BadMinutes = c.BadMinutes
	}
	return f
}

// failingProblems returns a problem for each failing application, up to maxHealthProblems.
func failingProblems(a *analysis) (list []api.Problem) {
	failing := a.status.Workers.Failing
	for _, f := range failing[:min(len(failing), maxHealthProblems)] {
		summary := failingID(&f).String() + " is failing"
		detail, cause := summary+": "+statusline.DescribeFailures(&f), ""
		if f.Cause != outcome.Unknown {
			cause = f.Cause.String()
		}
		if hosts := displacingHosts(a.Table, &f); len(hosts) > 0 {
			cause = problem.CauseHostClaimed
			detail += describeDisplacement(hosts, f.Context)
		}
		list = append(list, api.Problem{Code: problem.ApplicationFailing, Context: f.Context, Alias: f.Host, Host: f.Host, Cause: cause,
			Since: f.Since, Summary: summary, Detail: detail})
	}
	return list
}
