package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// ContextRow describes an application and the workers that serve it.
type ContextRow struct {
	Path     string          `json:"path"`
	Aliases  []string        `json:"aliases"`
	More     int             `json:"more_aliases,omitempty"`
	Balancer string          `json:"balancer"`
	Usable   int             `json:"usable"` // number of workers that accept new sessions for the application
	Requests int64           `json:"requests"`
	Workers  []ContextWorker `json:"workers"`

	Outage   *api.Outage   `json:"outage,omitempty"`
	Shortage *api.Shortage `json:"shortage,omitempty"`

	hosts string // the aliases in human-readable form
}

// ContextWorker describes one worker of an application.
type ContextWorker struct {
	Route  string `json:"route"`
	Usable bool   `json:"usable"`
	Why    string `json:"why"`

	ordinary         bool // the worker is serving normally, so the text output omits the Why field
	heldOnAllWorkers bool // the Why field describes a hold on all workers, so the text output prints it only once
}

// ApplicationsOf groups the contexts of workers into applications. An application is identified by
// its path, aliases and balancer.
func ApplicationsOf(workers []api.Worker) []*ContextRow {
	rows := []*ContextRow{}
	byKey := map[string]*ContextRow{}
	for _, w := range workers {
		for _, c := range w.Contexts {
			key := strings.Join(append([]string{c.Path, w.Balancer}, c.Aliases...), "\n")
			row := byKey[key]
			if row == nil {
				row = &ContextRow{Path: c.Path, Aliases: c.Aliases, More: c.More, Balancer: w.Balancer, hosts: c.Hosts()}
				byKey[key] = row
				rows = append(rows, row)
			}
			o := c.Obstacles
			x := ContextWorker{Route: w.Route, Usable: o.IsAvailable(), Why: w.Why}
			switch {
			case w.Status == route.StatusHeld || w.Status == route.StatusDraining:
				x.Why = w.Status + " " + w.Why
			case !w.Usable && w.Status != route.StatusUp: // the worker's own status explains it
			case c.Hold != nil:
				x.Why, x.heldOnAllWorkers = DescribeHold(c.Hold), c.Hold.AllWorkers
			case c.NotLive:
				x.Why = "not the live version"
			case c.Status == "STOPPED" && c.Effective == "DISABLED":
				x.Why = "the worker reports STOPPED, and has yet to confirm that no other version runs"
			case c.Effective != "ENABLED":
				x.Why = "the worker reports " + c.Effective
			case c.Health != nil:
				x.Why = c.Health.String()
			case !x.Usable:
				x.Why = o.WhyNot(eligibility.Obstacles.IsAvailable)
			default:
				x.ordinary = IsServingNormally(w)
			}
			if x.Usable {
				row.Usable++
			}
			row.Requests += c.Requests
			row.Workers = append(row.Workers, x)
		}
	}
	slices.SortStableFunc(rows, func(a, b *ContextRow) int {
		return cmp.Or(textfmt.Natural(a.Path, b.Path), textfmt.Natural(a.Balancer, b.Balancer))
	})
	return rows
}

// PrintContexts prints the table of `quorate contexts`.
func PrintContexts(w io.Writer, rows []*ContextRow) {
	if len(rows) == 0 {
		fmt.Fprintln(w, "No worker has an application.")
		return
	}
	t := &textfmt.Table{
		Head:  []string{"CONTEXT", "ALIASES", "BALANCER", "WORKERS", "AVAILABLE", "IN FLIGHT"},
		Right: map[string]bool{"WORKERS": true, "AVAILABLE": true, "IN FLIGHT": true},
	}
	served := 0
	for _, r := range rows {
		t.Add(r.Path, r.hosts, r.Balancer, strconv.Itoa(len(r.Workers)), strconv.Itoa(r.Usable), strconv.FormatInt(r.Requests, 10))
		addOutageNotes(t, r)
		slices.SortFunc(r.Workers, func(a, b ContextWorker) int { return textfmt.Natural(a.Route, b.Route) })
		for _, x := range r.Workers {
			if !x.ordinary && !x.heldOnAllWorkers {
				t.Note(textfmt.Short(x.Route) + ": " + x.Why)
			}
		}
		if r.Usable > 0 {
			served++
		}
	}
	t.Print(w)
	fmt.Fprintf(w, "%s, %d accepting new sessions.\n", textfmt.Plural(len(rows), "context", "contexts"), served)
}

// WithOutages adds the outages and shortages of list to the matching rows, and adds a row for each
// application that has no worker.
func WithOutages(rows []*ContextRow, list *api.Workers) []*ContextRow {
	type pathOnHost struct{ path, host string } // host is in lower case, or "" for any host
	index := map[pathOnHost][]*ContextRow{}
	addToIndex := func(r *ContextRow) {
		for _, host := range append([]string{""}, r.Aliases...) {
			at := pathOnHost{r.Path, strings.ToLower(host)}
			index[at] = append(index[at], r)
		}
	}
	if len(list.Outages)+len(list.Shortages) > 0 {
		for _, r := range rows {
			addToIndex(r)
		}
	}
	rowFor := func(path, balancer string, c api.Context) *ContextRow {
		at := pathOnHost{path: path}
		if len(c.Aliases) > 0 {
			at.host = strings.ToLower(c.Aliases[0])
		}
		for _, r := range index[at] {
			if balancer == "" || r.Balancer == balancer {
				return r
			}
		}
		row := &ContextRow{Path: path, Aliases: append([]string{}, c.Aliases...), More: c.More, Balancer: balancer, Workers: []ContextWorker{}, hosts: c.Hosts()}
		rows = append(rows, row)
		addToIndex(row)
		return row
	}
	for i, o := range list.Outages {
		rowFor(o.Context, o.Balancer, api.Context{Path: o.Context, Aliases: o.Aliases, More: o.More}).Outage = &list.Outages[i]
	}
	for i, s := range list.Shortages {
		rowFor(s.Context, s.Balancer, api.Context{Aliases: s.Hosts}).Shortage = &list.Shortages[i]
	}
	slices.SortStableFunc(rows, func(a, b *ContextRow) int { return textfmt.Natural(a.Path, b.Path) })
	return rows
}

// addOutageNotes adds the outage and the shortage of a row to the table.
func addOutageNotes(t *textfmt.Table, r *ContextRow) {
	if o := r.Outage; o != nil {
		t.Note("outage: " + o.Why + " " + textfmt.Duration(max(0, time.Since(o.Since))) + " ago")
	}
	if r.Shortage != nil {
		t.Note(r.Shortage.Why())
	}
}

// printOutages prints one line for each outage and shortage of a past state.
func printOutages(w io.Writer, list *api.Workers) {
	for _, o := range list.Outages {
		fmt.Fprintf(w, "%s on %s has an outage: %s\n", o.Context, o.Aliases[0], o.Why)
	}
	for _, s := range list.Shortages {
		fmt.Fprintf(w, "%s has too few workers: %s\n", s.Context, s.Why())
	}
}
