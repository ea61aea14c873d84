package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// workerRow is a row of the worker table. Rejected workers and unregistered workers with a drain or
// hold also have rows.
type workerRow struct {
	*api.Worker
	Refused  *api.RefusedWorker // set if a replica rejects the worker's messages
	Apps     []workerApp        // the first applications that match the search
	MoreApps int                // number of matching applications omitted from Apps
	Takes    bool               // the worker accepts new sessions (for the applications in Apps, if any)
	InFlight int64              // requests in flight on all replicas
	Hour     api.WorkerHour
	Recent   api.Rate // the last minute
	Acts     bool     // the user may drain and hold the worker

	grade int
}

// workerApp is an application on a worker.
type workerApp struct {
	*api.Context
	Takes     bool // the application accepts new sessions on this worker
	SlowStart int  // the current weight in percent during slow start; otherwise 0
}

func newWorkerApp(w *api.Worker, c *api.Context) workerApp {
	return workerApp{c, c.Obstacles.IsAvailable(), w.SlowStart[c.Path]}
}

// IsAvoided reports whether the application has just failed new sessions on this worker.
func (a workerApp) IsAvoided() bool { return a.Obstacles.Has(eligibility.Avoided) }

// Lags reports whether new sessions avoid the application on this worker.
func (a workerApp) Lags() bool { return a.Obstacles.Has(eligibility.Lagging) }

// enabled is the status of a context that accepts all requests.
const enabled = "ENABLED"

// Statuses of rows for workers that are not registered.
const (
	statusAway    = "away"
	statusRefused = "refused"
)

// listWorkers returns the workers at the point in time being viewed. The list is shared between
// requests and must not be modified.
func (q *request) listWorkers() (api.Workers, error) {
	if q.At != "" {
		list, err := q.WorkersAt(q.At)
		list.Workers = slices.Clone(list.Workers)
		for i := range list.Workers {
			list.Workers[i].Status = list.Workers[i].ShownStatus()
		}
		return list, err
	}
	return q.Workers(), nil
}

// Acts reports whether the page shows the drain and hold buttons.
func (q *request) Acts() bool { return q.MayAct("drain") }

// workerRows returns a row for every worker in list.
func (q *request) workerRows(list *api.Workers) []*workerRow {
	rows := make([]*workerRow, 0, len(list.Workers)+len(list.Away)+len(list.Refused))
	hours, recent := q.traffic().Workers, q.Recent().Workers
	acts := q.Acts()
	for i := range list.Workers {
		w := &list.Workers[i]
		r := &workerRow{Worker: w, Takes: w.Usable, Acts: acts, Hour: hours[w.Route], Recent: recent[w.Route].Rate}
		for _, n := range r.Hour.InFlight {
			r.InFlight += n
		}
		rows = append(rows, r)
	}
	if len(list.Away)+len(list.Refused) == 0 {
		return rows
	}
	known := make(map[string]*workerRow, len(rows))
	for _, r := range rows {
		known[r.Route] = r
	}
	find := func(name string, w api.Worker) *workerRow {
		r := known[name]
		if r == nil {
			r = &workerRow{Worker: &w, Acts: acts}
			known[name] = r
			rows = append(rows, r)
		}
		return r
	}
	for i := range list.Away {
		a := &list.Away[i]
		r := find(a.Route, api.Worker{Route: a.Route, Status: statusAway, Why: "not registered; the drain or hold applies again when the worker registers"})
		if a.Context == "" {
			r.Hold = &a.Hold
		} else {
			r.Contexts = append(r.Contexts, api.Context{Path: a.Context, Hold: &a.Hold})
		}
	}
	for i := range list.Refused {
		x := &list.Refused[i]
		w := api.Worker{Route: x.Worker, Source: x.Source, Status: statusRefused, Why: "correct the worker's configuration and restart it"}
		find(cmp.Or(x.Worker, x.Source), w).Refused = x
	}
	return rows
}

// setGrade rates the worker's health from 0 (bad) to 2 (good).
func (r *workerRow) setGrade() {
	isServing := r.Takes && r.Status == "up" && r.Refused == nil
	keepsItsShare := r.LaggingContexts() == nil && r.AvoidedContexts() == nil
	switch {
	case slices.Contains([]string{"down", "unreachable", statusRefused}, r.Status):
		r.grade = 0
	case isServing && errorClass(r.Recent) != "bad" && r.Unhealthy() == nil && keepsItsShare:
		r.grade = 2
	default:
		r.grade = 1
	}
}

// Class returns the CSS class for the worker's status.
func (r *workerRow) Class() string { return [...]string{"bad", "some", "good"}[r.grade] }

// Unhealthy returns the first applications that fail their health check or are outliers on the worker.
func (r *workerRow) Unhealthy() (list []*api.Context) {
	const limit = 3
	for i := range r.Contexts {
		if c := &r.Contexts[i]; c.Health != nil && !c.Health.Standby && len(list) < limit {
			list = append(list, c)
		}
	}
	return list
}

// Registered reports whether the worker is registered at the point in time being viewed.
func (r *workerRow) Registered() bool { return r.Status != statusAway && r.Status != statusRefused }

// From returns the address from which the worker registered, or the user who added a static worker.
func (r *workerRow) From() string {
	if _, name, found := strings.Cut(r.Source, ":"); found && r.Fixed { // for example "cli:ops"
		return name
	}
	return r.Source
}

// Enabled counts the applications that are enabled.
func (r *workerRow) Enabled() (n int) {
	for i := range r.Contexts {
		if r.Contexts[i].Effective == enabled {
			n++
		}
	}
	return n
}

// Where lists the in-flight requests by replica, such as "lb1 3, lb2 1".
func (r *workerRow) Where() string {
	if len(r.Reachable) < 2 { // a breakdown is pointless with a single replica
		return ""
	}
	var list []string
	for name, n := range r.Hour.InFlight {
		if n > 0 {
			list = append(list, name+" "+strconv.FormatInt(n, 10))
		}
	}
	slices.SortFunc(list, textfmt.Natural)
	return strings.Join(list, ", ")
}

// Losses describes the worker's versions that a rollout has replaced or rolled back, or returns "".
func (r *workerRow) Losses() string {
	var list []string
	for _, c := range r.Contexts {
		if c.Hold != nil && c.Hold.ByRollout {
			list = append(list, c.Host+c.Path+" was "+c.Hold.Reason)
		} else if c.NotLive && len(r.Contexts) > 1 { // otherwise, the worker's status says so
			list = append(list, c.Host+c.Path+" is not the live version")
		}
	}
	return textfmt.Some(list, 3)
}
