package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// withOutages adds the outages and shortages of list to the matching rows, and adds a row for each
// application that has no worker.
func withOutages(rows []*contextRow, list *api.Workers) []*contextRow {
	type pathOnHost struct{ path, host string } // host is in lower case, or "" for any host
	index := map[pathOnHost][]*contextRow{}
	addToIndex := func(r *contextRow) {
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
	rowFor := func(path, balancer string, c api.Context) *contextRow {
		at := pathOnHost{path: path}
		if len(c.Aliases) > 0 {
			at.host = strings.ToLower(c.Aliases[0])
		}
		for _, r := range index[at] {
			if balancer == "" || r.Balancer == balancer {
				return r
			}
		}
		row := &contextRow{Path: path, Aliases: append([]string{}, c.Aliases...), More: c.More, Balancer: balancer, Workers: []contextWorker{}, hosts: c.Hosts()}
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
	slices.SortStableFunc(rows, func(a, b *contextRow) int { return textfmt.Natural(a.Path, b.Path) })
	return rows
}

// addOutageNotes adds the outage and the shortage of a row to the table.
func addOutageNotes(t *textfmt.Table, r *contextRow) {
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

// printRemainingOutages names the applications whose last worker was the given one.
func (g *globals) printRemainingOutages(ctx context.Context, worker string) {
	list, err := g.client.workers(ctx)
	if err != nil {
		return // skip the note; the removal itself has succeeded
	}
	var paths []string
	for _, o := range list.Outages {
		if o.Worker == worker {
			paths = append(paths, o.Context)
		}
	}
	if paths = slices.Compact(paths); len(paths) > 0 {
		effect := "receive 503"
		if fsm.Path(paths[0]).IsTCP() {
			effect = "are refused"
		}
		fmt.Fprintf(g.stdout, "Clients of %s %s until a worker returns.\nIf none will: %s\n", textfmt.Some(paths, 5), effect, textfmt.Command("quorate", "contexts", "forget").Operands(paths[0]))
	}
}

func contextsForgetCommand(g *globals) *cobra.Command {
	var target holdTarget
	c := &cobra.Command{
		Use:   "forget PATH",
		Short: "End the outage of an application that will not return",
		Long: `An application that loses its last worker through a failure returns 503 and
remains a problem until a worker returns. Forget the application if it is
permanently gone. Its requests then receive 404, or go to the application with
the next shorter context path.`,
		Example: `  quorate contexts forget /shop --reason "decommissioned"
  quorate contexts forget / --alias old.example.org`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			target.Path = args[0]
			if err := splitSelector(&target.Path, &target.Alias); err != nil {
				return usageError{err}
			}
			done, raw, err := api.ForgetOutage.Call(cmd.Context(), g.client, api.ForgetOutageRequest{Context: target.Path, Alias: target.Alias, Reason: target.Reason})
			if err != nil {
				return fmt.Errorf("contexts forget: %w", err)
			}
			target.warnUnconfirmed(g, done.Unconfirmed)
			return g.printResult(raw, "The outage of %s%s is forgotten.", target.Alias, done.Context)
		},
	}
	c.Flags().StringVar(&target.Alias, "alias", "", "forget the application only on this virtual `HOST`")
	c.Flags().StringVar(&target.Reason, "reason", "", "`TEXT` to record in the history")
	g.addClientFlags(c)
	return c
}
