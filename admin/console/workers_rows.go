package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// row is a worker as the tables show it. One that is refused, or that operators hold while it is away, has a
// row, too.
type row struct {
	*admin.Worker
	Refused  *admin.RefusedWorker // a replica refuses its messages
	Apps     []app                // those that the reader looks for, the first ones
	MoreApps int                  // how many there are besides
	Takes    bool                 // new users get to these applications; without any: to the worker
	InFlight int64                // requests, on all replicas
	Hour     admin.WorkerHour
	Acts     bool // the reader may drain and hold it

	grade int
}

// app is an application of a worker.
type app struct {
	*admin.Context
	Takes bool // new users get there
}

func appOf(w *admin.Worker, c *admin.Context) app { return app{c, w.Usable && c.Effective == enabled} }

// enabled is the status of a context that takes all requests.
const enabled = "ENABLED"

// States of a row that is no registered worker.
const (
	away    = "away"
	refused = "refused"
)

// registered lists the workers at the moment that is looked at. Other pages have the same list: it must stay as it is.
func (q *request) registered() (admin.Workers, error) {
	if q.At != "" {
		return q.WorkersAt(q.At)
	}
	return q.Workers(), nil
}

// Acts says whether the page has buttons that drain and hold.
func (q *request) Acts() bool { return q.At == "" && q.May("drain") }

// rows are those of all workers in a list.
func (q *request) rows(list *admin.Workers) []*row {
	rows := make([]*row, 0, len(list.Workers)+len(list.Away)+len(list.Refused))
	hours := q.hours()
	acts := q.Acts()
	for i := range list.Workers {
		w := &list.Workers[i]
		r := &row{Worker: w, Takes: w.Usable, Acts: acts, Hour: hours[w.Route]}
		for _, n := range r.Hour.InFlight {
			r.InFlight += n
		}
		rows = append(rows, r)
	}
	if len(list.Away)+len(list.Refused) == 0 {
		return rows
	}
	known := make(map[string]*row, len(rows))
	for _, r := range rows {
		known[r.Route] = r
	}
	find := func(name string, w admin.Worker) *row {
		r := known[name]
		if r == nil {
			r = &row{Worker: &w, Acts: acts}
			known[name] = r
			rows = append(rows, r)
		}
		return r
	}
	for i := range list.Away {
		a := &list.Away[i]
		r := find(a.Route, admin.Worker{Route: a.Route, Status: away, Why: "not registered; the drain or hold applies again when the worker registers"})
		if a.Context == "" {
			r.Hold = &a.Hold
		} else {
			r.Contexts = append(r.Contexts, admin.Context{Path: a.Context, Hold: &a.Hold})
		}
	}
	for i := range list.Refused {
		x := &list.Refused[i]
		w := admin.Worker{Route: x.Worker, Source: x.Source, Status: refused, Why: "correct the worker's configuration and restart it"}
		find(cmp.Or(x.Worker, x.Source), w).Refused = x
	}
	return rows
}

// hours is what all replicas have seen of the workers in the last hour. The past has none.
func (q *request) hours() map[string]admin.WorkerHour {
	if q.At != "" {
		return nil
	}
	return q.Traffic(q.Context()).Workers
}

// setGrade says how good the state is, as an index of Class.
func (r *row) setGrade() {
	switch {
	case slices.Contains([]string{"down", "unreachable", refused}, r.Status):
		r.grade = 0
	case r.Takes && r.Status == "up" && r.Refused == nil:
		r.grade = 2
	default:
		r.grade = 1
	}
}

// Class is the style of the state.
func (r *row) Class() string { return [...]string{"bad", "some", "good"}[r.grade] }

// Registered says whether it is a worker that is registered at that moment.
func (r *row) Registered() bool { return r.Status != away && r.Status != refused }

// Title is the name, also of a worker without one.
func (r *row) Title() string { return cmp.Or(r.Route, "(unnamed)") }

// From is who has registered the worker: its address, or the name of who has added it.
func (r *row) From() string {
	if _, name, found := strings.Cut(r.Source, ":"); found && r.Fixed { // cli:ops
		return name
	}
	return r.Source
}

// Enabled counts the applications that are enabled.
func (r *row) Enabled() (n int) {
	for i := range r.Contexts {
		if r.Contexts[i].Effective == enabled {
			n++
		}
	}
	return n
}

// Where lists the requests in flight on each replica that has some: lb1 3, lb2 1.
func (r *row) Where() string {
	if len(r.Reachable) < 2 { // there is one replica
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
