package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// An unroutedRow is a context that is not routed, with the workers of one balancer that have it.
type unroutedRow struct {
	api.Unrouted
	Balancer string   `json:"balancer"`
	Workers  []string `json:"workers"`
}

// groupUnrouted combines the equal items of Worker.Unrouted, and sorts them by path.
func groupUnrouted(workers []api.Worker) (groups []unroutedRow) {
	type key struct{ path, aliases, balancer string }
	positions := map[key]int{}
	for _, w := range workers {
		for _, u := range w.Unrouted {
			k := key{u.Path, strings.Join(u.Aliases, ","), w.Balancer}
			if _, isKnown := positions[k]; !isKnown {
				positions[k] = len(groups)
				groups = append(groups, unroutedRow{Unrouted: u, Balancer: w.Balancer})
			}
			g := &groups[positions[k]]
			g.Workers = append(g.Workers, w.Route)
		}
	}
	slices.SortStableFunc(groups, func(a, b unroutedRow) int { return textfmt.Natural(a.Path, b.Path) })
	return groups
}

// withoutDisplaced removes the contexts that only printUnrouted lists. It modifies its argument.
func withoutDisplaced(workers []api.Worker) []api.Worker {
	for i := range workers {
		workers[i].Contexts = slices.DeleteFunc(workers[i].Contexts, func(c api.Context) bool { return c.Displaced })
	}
	return workers
}

// printUnrouted prints the contexts that shared.sites keeps requests from, if there are any.
func printUnrouted(w io.Writer, groups []unroutedRow) {
	if len(groups) == 0 {
		return
	}
	fmt.Fprintln(w)
	t := &textfmt.Table{Head: []string{"NOT ROUTED", "ALIASES", "BALANCER", "WORKERS"}}
	for _, g := range groups {
		t.Add(g.Path, (&api.Context{Aliases: g.Aliases}).Hosts(), g.Balancer, textfmt.Some(g.Workers, 3))
		t.Note(g.Why)
	}
	t.Print(w)
}
