package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// appState is the health of an application. Lower values are worse.
type appState int

const (
	appDown     appState = iota // no worker accepts new sessions
	appFailing                  // many requests fail
	appDegraded                 // some requests fail, or workers have failed
	appClosed                   // an operator has drained or held the application on all workers
	appHealthy
)

func (s appState) String() string {
	return [...]string{"Down", "Failing", "Degraded", "Maintenance", "Healthy"}[s]
}

// Class returns the CSS class of the state.
func (s appState) Class() string { return [...]string{"bad", "bad", "some", "planned", "good"}[s] }

// assess sets the traffic and the state of the application.
func (a *application) assess(list *admin.Workers, recent *admin.RecentTraffic) {
	a.Recent = recent.Applications[a.Path]
	for i := range list.Applications {
		if x := &list.Applications[i]; x.Context == a.Path && (x.Alias == "" || slices.Contains(a.Aliases, x.Alias)) {
			a.Closed = x
			break
		}
	}
	switch {
	case a.Closed != nil && (a.Takes == 0 || a.Closed.Alias == ""):
		a.State = appClosed
	case a.Takes == 0:
		a.State = appDown
	case a.hasErrors() && errorShare(a.Recent.Rate) >= failingErrorShare:
		a.State = appFailing
	case a.hasErrors() || slices.ContainsFunc(a.absences(), func(x absence) bool { return x.failed }):
		a.State = appDegraded
	default:
		a.State = appHealthy
	}
}

// hasErrors reports whether a noticeable share of the application's requests fails. Traffic is
// counted by path, so if several virtual hosts have the path, the errors must come from one of this
// application's workers.
func (a *application) hasErrors() bool {
	return errorClass(a.Recent.Rate) != "" && (a.Alias == "" || slices.ContainsFunc(a.cells, func(c fleetCell) bool {
		return slices.ContainsFunc(c.Workers, func(w *admin.Worker) bool { return slices.Contains(a.Recent.Failing, w.Route) })
	}))
}

// An absence is the reason why a worker accepts no new sessions for an application.
type absence struct {
	route, cause string
	failed       bool // the cause is a failure, not a decision of the worker or an operator
}

// absences lists the workers that accept no new sessions for the application, failed workers first.
func (a *application) absences() (list []absence) {
	for _, cell := range a.cells {
		if cell.Takes == cell.Total() {
			continue
		}
		for _, w := range cell.Workers {
			if !w.Usable && w.Status != "up" {
				planned := w.Hold != nil || w.Status == "new" || w.Status == "standby"
				list = append(list, absence{w.Route, w.Status, !planned})
				continue
			}
			for key, c := range workerApps(w) {
				if key == a.key && !newWorkerApp(w, c).Takes {
					list = append(list, contextAbsence(w, c))
				}
			}
		}
	}
	slices.SortFunc(list, func(x, y absence) int {
		if x.failed != y.failed {
			return map[bool]int{true: -1, false: 1}[x.failed]
		}
		return cmp.Or(cmp.Compare(x.cause, y.cause), textfmt.Natural(x.route, y.route))
	})
	return list
}

func contextAbsence(w *admin.Worker, c *admin.Context) absence {
	if c.Hold != nil {
		return absence{w.Route, map[string]string{"drain": "draining", "hold": "held"}[c.Hold.Mode], false}
	}
	return absence{w.Route, strings.ToLower(c.Effective), false}
}

// Reason explains the state in words. It is empty if there is nothing to report.
func (a *application) Reason() string {
	if a.State == appClosed {
		return strings.Join(textfmt.NonEmpty("taken out of service by "+a.Closed.Hold.By, a.Closed.Hold.Reason), ": ")
	}
	var parts []string
	if a.State != appDown && a.hasErrors() {
		text := formatErrorShare(a.Recent.Rate) + " of requests fail"
		if len(a.Recent.Failing) > 0 {
			text += " on " + firstNames(a.Recent.Failing)
		}
		parts = append(parts, text)
	}
	for list := a.absences(); len(list) > 0; {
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
	return strings.Join(parts, "; ")
}

// firstNames lists up to three names and counts the others.
func firstNames(names []string) string {
	n := min(len(names), 3)
	return joinNames(names[:n], len(names)-n)
}

// Segments returns the CSS classes of a bar with one segment for each worker. With many workers, a
// segment stands for several of them.
func (a *application) Segments() (classes []string) {
	const maxSegments = 24
	absent, n := a.absences(), min(a.Total, maxSegments)
	for i := range n {
		switch worker := i * a.Total / n; {
		case worker >= len(absent):
			classes = append(classes, "good")
		case absent[worker].failed:
			classes = append(classes, "bad")
		default:
			classes = append(classes, "planned")
		}
	}
	slices.Reverse(classes)
	return classes
}
