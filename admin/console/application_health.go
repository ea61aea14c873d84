package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// appState is the health of an application. Lower values are worse.
type appState int

const (
	appDown      appState = iota // its clients cannot start a session
	appFailing                   // the status reports failed requests, or some clients are not served
	appUnhealthy                 // it fails its health check on all workers
	appAffected                  // the status reports some failed requests, or requests that may have failed
	appDegraded                  // workers have failed or are missing
	appClosed                    // an operator has drained or held the application on all workers
	appHealthy
)

func (s appState) String() string {
	return [...]string{"Down", "Failing", "Unhealthy", "Affected", "Degraded", "Maintenance", "Healthy"}[s]
}

// Class returns the CSS class of the state.
func (s appState) Class() string {
	return [...]string{"bad", "bad", "bad", "some", "some", "planned", "good"}[s]
}

// A verdict is what the status says about an application that is not fine.
type verdict struct {
	api.FailingApplication
	level   errorrate.Level // Fine if its requests only wait
	waiting int             // the requests that wait for a worker
}

func verdictsOf(s *api.Status) (list []verdict) {
	for _, f := range s.Workers.Failing {
		list = append(list, verdict{FailingApplication: f, level: errorrate.Failing})
	}
	for _, f := range s.Workers.Affected {
		list = append(list, verdict{FailingApplication: f, level: errorrate.Affected})
	}
	for _, w := range s.Waiting {
		if i := slices.IndexFunc(list, func(v verdict) bool { return v.Host == w.Host && v.Context == w.Context }); i >= 0 {
			list[i].waiting = w.Requests
		} else {
			list = append(list, verdict{Host: w.Host, Context: w.Context, level: errorrate.Fine, waiting: w.Requests})
		}
	}
	return list
}

// assess sets the traffic and the state of the application. The states Down, Failing and Affected only
// show what the replica has reported. The failing argument is from its status, by identity.
func (a *application) assess(list *api.Workers, recent *api.RecentTraffic, failing map[string]*verdict) {
	a.Recent = recent.Applications[a.Path]
	if a.Alias != "" && recent.Sites != nil {
		a.Recent = recent.Sites[a.Host+a.Path]
	}
	for i := range list.Applications {
		x := &list.Applications[i]
		holdsContext := x.Context == a.contextPath && a.Hold != nil && a.Hold.AllWorkers
		matchesPath := x.Context == a.Path || holdsContext
		if matchesPath && (x.Alias == "" || namesAny(x, a.Aliases)) {
			a.Closed = x
			break
		}
	}
	a.notes = a.workerNotes()
	if f := cmp.Or(failing[a.Host+a.Path], failing[a.Path]); f != nil {
		concernsWholeHost := f.Host == a.Host && len(f.Workers) == 0
		if f.level != errorrate.Fine && (concernsWholeHost || a.sharesErrorsOf(f.Workers)) {
			a.failing = f
		}
		if f.Host == a.Host {
			a.Waiting = f.waiting
		}
	}
	isDown := a.hasVanished && a.failing == nil
	if u := a.Unavailable; u != nil {
		noWorkerServes := a.Takes == 0 && u.Replica == ""
		isDown = noWorkerServes || !u.Partial
	}
	switch {
	case a.Closed != nil && (a.Takes == 0 || coversAllNames(a.Closed)):
		a.State = appClosed
	case isDown:
		a.State = appDown
	case a.Unavailable != nil, a.failing != nil && a.failing.level == errorrate.Failing:
		a.State = appFailing
	case a.hasNote(func(n workerNote) bool { return n.allFailing }):
		a.State = appUnhealthy
	case a.failing != nil:
		a.State = appAffected
	case a.Takes == 0 || a.Shortage != nil || a.hasNote(func(n workerNote) bool { return n.class == "bad" }):
		a.State = appDegraded
	default:
		a.State = appHealthy
	}
}

// coversAllNames reports whether a drain or hold on all workers leaves its application no host name.
func coversAllNames(h *api.Intent) bool {
	return h.Alias == "" || slices.Contains(h.OtherNames, fsm.AnyName)
}

// usesLastResort reports whether the application is served only by unhealthy workers.
func (a *application) usesLastResort() bool {
	return a.Unavailable == nil && a.hasNote(func(n workerNote) bool { return n.allFailing || (n.lastResort && a.Takes == 0) })
}

// sharesErrorsOf reports whether errors at the application's path, caused by the given workers, belong to
// this application. Several virtual hosts can share their figures, so the errors must come from one of this
// application's workers.
func (a *application) sharesErrorsOf(workers []string) bool {
	return a.Alias == "" || slices.ContainsFunc(a.cells, func(c fleetCell) bool {
		return slices.ContainsFunc(c.Workers, func(w *api.Worker) bool { return slices.Contains(workers, w.Route) })
	})
}

// A workerNote explains why a worker does not receive its full share of an application's new sessions,
// or why it is suspect.
type workerNote struct {
	route, cause string
	class        string // "bad" for a failure, "planned" if it is out of service on purpose, or "good"
	lastResort   bool   // the worker still receives requests if no other worker is available
	allFailing   bool   // the application fails its health check on all workers
}

const causeWithoutSite = "without a site"

// noteOn returns the note for a context of a worker. Its cause is empty if there is nothing to report.
func noteOn(w *api.Worker, c *api.Context) workerNote {
	n := workerNote{route: w.Route, class: "planned"}
	_, ramping := w.SlowStart[c.Path]
	switch o := c.Obstacles; {
	case o.Has(eligibility.Silent) && o.CanServe():
		n.class = "bad"
		n.cause = "not responding"
		n.lastResort = true
	case w.Status == "suspect", w.Hold != nil, w.Status != "up" && o.Has(eligibility.Down|eligibility.Unreachable):
		n.cause = w.Status
		if w.Hold == nil && w.Status != "new" {
			n.class = "bad"
		}
	case c.Hold != nil:
		n.cause = map[string]string{"drain": "draining", "hold": "held"}[c.Hold.Mode]
	case c.NotLive:
		n.cause = "not live"
	case c.Effective != enabled:
		n.cause = strings.ToLower(c.Effective)
	case c.Health != nil && c.Health.Standby:
		n.cause = "on standby"
	case c.Health != nil:
		n.class = "bad"
		n.lastResort = !o.Has(eligibility.Barred)
		n.allFailing = c.Health.AllFailing
		n.cause = cmp.Or(map[string]string{"failing": "unhealthy", "outlier": "returning more errors than other workers"}[c.Health.State], c.Health.State)
	case o.Has(eligibility.DeniesAll):
		n.class, n.cause = "bad", "denying all requests"
	case o.Has(eligibility.LeftOut):
		n.class, n.cause = "bad", causeWithoutSite
	case o.Has(eligibility.Withheld):
		n.cause = "withheld by a rollout"
	case o.Has(eligibility.Avoided):
		n.class, n.cause = "bad", "avoided after a failure"
	case o.Has(eligibility.Lagging):
		n.cause = "lagging"
	case ramping:
		n.class, n.cause = "good", "in slow start"
	case w.Weight != nil:
		n.class, n.cause = "good", "at "+formatNumber(w.Weight.Percent)+"% weight"
	}
	return n
}

// workerNotes returns the notes on the application's workers, most serious first.
func (a *application) workerNotes() (list []workerNote) {
	for _, cell := range a.cells {
		list = append(list, cell.notes[a.key]...)
	}
	order := []string{"bad", "planned", "good"}
	slices.SortFunc(list, func(x, y workerNote) int {
		return cmp.Or(slices.Index(order, x.class)-slices.Index(order, y.class), cmp.Compare(x.cause, y.cause), textfmt.Natural(x.route, y.route))
	})
	return list
}

func (a *application) hasNote(matches func(workerNote) bool) bool {
	return slices.ContainsFunc(a.notes, matches)
}

// Reason explains the state in words. It is empty if there is nothing to report.
func (a *application) Reason() string {
	if a.State == appClosed {
		return strings.Join(textfmt.NonEmpty("taken out of service by "+a.Closed.Hold.By, a.Closed.Hold.Reason), ": ")
	}
	var parts []string
	if a.Outage != nil {
		parts = append(parts, a.Outage.Why)
	}
	if a.hasVanished && a.State == appDown {
		parts = append(parts, "it has left its last worker")
	}
	if a.Waiting > 0 {
		parts = append(parts, formatPlural(a.Waiting, "request waits", "requests wait")+" for a worker")
	}
	if a.State != appDown {
		parts = append(parts, a.describeRequests()...)
	}
	for list := a.notes; len(list) > 0; {
		cause, verb := list[0].cause, " is "
		var routes []string
		for ; len(list) > 0 && list[0].cause == cause; list = list[1:] {
			routes = append(routes, list[0].route)
		}
		if len(routes) > 1 {
			verb = " are "
		}
		parts = append(parts, firstNames(routes)+verb+cause)
	}
	if a.Shortage != nil {
		parts = append(parts, a.Shortage.Why())
	}
	switch u := a.Unavailable; {
	case a.usesLastResort():
		parts = append(parts, "traffic continues because no other worker is available")
	case u == nil && a.Takes == 0 && slices.ContainsFunc(a.notes, func(n workerNote) bool { return n.cause == causeWithoutSite }):
		parts = append(parts, "no request reaches it")
	case u == nil && a.Takes == 0 && !a.hasVanished && a.Waiting == 0:
		parts = append(parts, "its clients are served by other workers or by rules")
	case u != nil && isVacantSite(u):
		parts = append(parts, u.Why)
	case u != nil && (a.Takes > 0 || u.Replica != ""): // the notes on the workers do not explain it
		parts = slices.Insert(parts, 0, describeUnavailable(u))
	}
	return strings.Join(parts, "; ")
}

// describeRequests returns the clauses that explain the verdict, or why visible errors have led to none.
func (a *application) describeRequests() (parts []string) {
	f := a.failing
	switch {
	case f != nil && f.Errors > 0:
		parts = append(parts, describeErrors(a.failingRate(), f.Workers))
		if f.Primary {
			parts = append(parts, "background traffic is left out")
		}
		if f.Cause != outcome.Unknown {
			parts = append(parts, f.Cause.Meaning())
		}
	case a.Recent.Excused > 0:
		parts = append(parts, "a rule declares "+textfmt.Plural(int(a.Recent.Excused), "failure", "failures")+" as expected")
	case a.State == appHealthy && errorClass(a.Recent.Rate) != "":
		parts = append(parts, "too few requests have failed for a judgement")
	}
	if f != nil && f.BadMinutes > 0 {
		parts = append(parts, errorrate.DescribeBadMinutes(f.BadMinutes))
	}
	return parts
}

// failingRate returns the figures that explain the verdict. The pages show the last minute's error rate
// beside the explanation, so that is preferred to the verdict's, which has another period and omits causes that
// have ended. It does not apply if the verdict has left out background traffic, or counts requests without a response.
func (a *application) failingRate() api.Rate {
	f := a.failing
	countsUnanswered := f.Cause == outcome.Abandoned || f.Cause == outcome.NoResponse
	if a.Recent.Errors == 0 || f.Primary || countsUnanswered {
		return api.Rate{Requests: float64(f.Requests), Errors: float64(f.Errors)}
	}
	return a.Recent.Rate
}

func describeErrors(rate api.Rate, workers []string) string {
	text := formatErrorShare(rate) + " of the application's requests fail"
	if len(workers) > 0 {
		text += ", most recently on " + firstNames(workers)
	}
	return text
}

// firstNames lists up to three names and counts the others.
func firstNames(names []string) string {
	n := min(len(names), 3)
	return textfmt.AndMore(names[:n], len(names)-n)
}

// Segments returns the CSS classes of a bar with one segment for each worker. With many workers, a
// segment stands for several of them.
func (a *application) Segments() (classes []string) {
	const maxSegments = 24
	for _, note := range a.notes {
		if note.class != "good" {
			classes = append(classes, note.class)
		}
	}
	if a.failing != nil && a.failing.level == errorrate.Failing {
		for _, route := range a.failing.Workers {
			if !a.hasNote(func(n workerNote) bool { return n.route == route && n.class != "good" }) {
				classes = slices.Insert(classes, 0, "bad")
			}
		}
	}
	unhealthy, n := classes, min(a.Total, maxSegments)
	classes = slices.Repeat([]string{"good"}, n)
	for i := range classes {
		if worker := i * a.Total / n; worker < len(unhealthy) {
			classes[i] = unhealthy[worker]
		}
	}
	slices.Reverse(classes)
	return classes
}
