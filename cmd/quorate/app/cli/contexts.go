package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
)

// contextRow describes an application and the workers that serve it.
type contextRow struct {
	Path     string          `json:"path"`
	Aliases  []string        `json:"aliases"`
	More     int             `json:"more_aliases,omitempty"`
	Balancer string          `json:"balancer"`
	Usable   int             `json:"usable"` // number of workers that accept new sessions for the application
	Requests int64           `json:"requests"`
	Workers  []contextWorker `json:"workers"`

	Outage   *api.Outage   `json:"outage,omitempty"`
	Shortage *api.Shortage `json:"shortage,omitempty"`

	hosts string // the aliases in human-readable form
}

type contextWorker struct {
	Route  string `json:"route"`
	Usable bool   `json:"usable"`
	Why    string `json:"why"`

	ordinary         bool // the worker is serving normally, so the text output omits the Why field
	heldOnAllWorkers bool // the Why field describes a hold on all workers, so the text output prints it only once
}

func contextsCommand(g *globals) *cobra.Command {
	c := &cobra.Command{
		Use:        "contexts",
		SuggestFor: []string{"applications"},
		Short:      "List the applications and the workers that serve them",
		GroupID:    groupInspect,
		Example: `  quorate contexts
  quorate contexts -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := g.client.workers(cmd.Context())
			if err != nil {
				return err
			}
			rows := withOutages(applicationsOf(withoutDisplaced(list.Workers)), &list)
			unrouted := groupUnrouted(list.Workers)
			if g.output == "json" {
				out := map[string]any{"index": list.Index, "contexts": rows}
				if len(unrouted) > 0 {
					out["unrouted"] = unrouted
				}
				return json.NewEncoder(g.stdout).Encode(out)
			}
			if len(rows) > 0 || len(unrouted) == 0 {
				printContexts(g.stdout, rows)
			}
			printUnrouted(g.stdout, unrouted)
			printApplicationHolds(g.stdout, list.Applications)
			return nil
		},
	}
	g.addClientFlags(c)
	c.AddCommand(contextsForgetCommand(g))
	return c
}

// applicationsOf groups the contexts of workers into applications. An application is identified by
// its path, aliases and balancer.
func applicationsOf(workers []api.Worker) []*contextRow {
	rows := []*contextRow{}
	byKey := map[string]*contextRow{}
	for _, w := range workers {
		for _, c := range w.Contexts {
			key := strings.Join(append([]string{c.Path, w.Balancer}, c.Aliases...), "\n")
			row := byKey[key]
			if row == nil {
				row = &contextRow{Path: c.Path, Aliases: c.Aliases, More: c.More, Balancer: w.Balancer, hosts: c.Hosts()}
				byKey[key] = row
				rows = append(rows, row)
			}
			o := c.Obstacles
			x := contextWorker{Route: w.Route, Usable: o.IsAvailable(), Why: w.Why}
			switch {
			case w.Status == route.StatusHeld || w.Status == route.StatusDraining:
				x.Why = w.Status + " " + w.Why
			case !w.Usable && w.Status != route.StatusUp: // the worker's own status explains it
			case c.Hold != nil:
				x.Why, x.heldOnAllWorkers = describeHold(c.Hold), c.Hold.AllWorkers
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
				x.ordinary = isServingNormally(w)
			}
			if x.Usable {
				row.Usable++
			}
			row.Requests += c.Requests
			row.Workers = append(row.Workers, x)
		}
	}
	slices.SortStableFunc(rows, func(a, b *contextRow) int {
		return cmp.Or(textfmt.Natural(a.Path, b.Path), textfmt.Natural(a.Balancer, b.Balancer))
	})
	return rows
}

func printContexts(w io.Writer, rows []*contextRow) {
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
		slices.SortFunc(r.Workers, func(a, b contextWorker) int { return textfmt.Natural(a.Route, b.Route) })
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
