package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
	"github.com/spf13/cobra"
)

func workersCommand(g *globals) *cobra.Command {
	var at string
	c := &cobra.Command{
		Use:     "workers [NAME]",
		Short:   "List the workers and explain their status",
		GroupID: groupLook,
		Example: `  quorate workers
  quorate workers app-3
  quorate workers --at 02:30
  quorate workers -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			client, err := g.client()
			if err != nil {
				return err
			}
			path := "/api/v1/workers"
			var m history.Moment
			if at != "" {
				if m, err = g.momentFlag("at", at); err != nil {
					return err
				}
				path += "?at=" + url.QueryEscape(m.String())
			}
			var list admin.Workers
			raw, err := client.getJSON(cmd.Context(), path, &list)
			if err != nil {
				return earliest(err)
			}
			if at != "" && list.At == "" {
				return errors.New("this replica runs an older version that does not support --at; run `quorate replay state` on its data directory instead")
			}
			if len(args) == 1 {
				if err := only(&list, args[0]); err != nil {
					return err
				}
				if raw, err = json.Marshal(list); err != nil {
					return err
				}
				raw = append(raw, '\n')
			}
			if g.output == "json" {
				_, err := g.stdout.Write(raw)
				return err
			}
			if at != "" {
				return printPast(g.stdout, &list, m, g.colour(), g.zone())
			}
			if len(args) == 1 && len(list.Workers) == 1 {
				printWorker(g.stdout, list.Workers[0], g.colour(), g.zone())
				if list.Workers[0].Hold != nil {
					var now admin.Drain
					if _, err := client.getJSON(cmd.Context(), admin.URLFor(workerPattern+"/drain", args[0], nil), &now); err == nil && now.Hold != nil {
						fmt.Fprintln(g.stdout, mayStop(now))
					}
				}
				printRefused(g.stdout, list.Refused)
			} else {
				printWorkers(g.stdout, &list, g.colour())
			}
			return nil
		},
	}
	c.Flags().StringVar(&at, "at", "", "show the workers at `TIME`: "+history.MomentHelp)
	c.ValidArgsFunction = g.completeWorkers
	g.clientFlags(c)
	c.AddCommand(workersAddCommand(g), workersRemoveCommand(g))
	return c
}

// only leaves in a list what it has of one worker.
func only(list *admin.Workers, name string) error {
	all := list.Workers
	list.Workers = slices.DeleteFunc(slices.Clone(all), func(w admin.Worker) bool { return w.Route != name })
	list.Away = slices.DeleteFunc(list.Away, func(a admin.Away) bool { return a.Route != name })
	list.Refused = slices.DeleteFunc(list.Refused, func(r admin.RefusedWorker) bool { return r.Worker != name })
	list.Applications = nil
	if len(list.Workers)+len(list.Away)+len(list.Refused) == 0 {
		return fmt.Errorf("workers: no worker %q; %s", name, thereAre(all))
	}
	return nil
}

func thereAre(workers []admin.Worker) string {
	var names []string
	for _, w := range workers {
		names = append(names, w.Route)
	}
	slices.SortFunc(names, textfmt.Natural)
	return admin.ThereAre("no workers are registered", names)
}

func workersRemoveCommand(g *globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove a static worker, or a worker that is permanently gone",
		Long: `A worker that stopped without unregistering is also removed automatically after
upstream.health.remove_after.

Warning: the worker's sessions fail over to other workers. A running mod_cluster
worker registers again; use "quorate hold" to keep it out of service.`,
		Example: `  quorate workers remove app-9
  quorate workers remove app-9 --reason "host retired"`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completeWorkers,
		RunE: func(cmd *cobra.Command, args []string) error {
			client, err := g.client()
			if err != nil {
				return err
			}
			after := "If it is still running, it will register again."
			for _, w := range g.knownWorkers(cmd.Context()) {
				if w.Route == args[0] && w.Fixed {
					after = "It was a static worker, so it will not register again."
				} else if w.Route == args[0] && slices.Contains(slices.Collect(maps.Values(w.Reachable)), true) {
					after = comesBack(w)
				}
			}
			path := admin.URLFor(workerPattern, args[0], nil)
			raw, err := client.change(cmd.Context(), "DELETE", path, map[string]string{"reason": reason})
			var did admin.Dropped
			if err == nil {
				err = client.decode(path, raw, &did)
			}
			if err != nil {
				return fmt.Errorf("workers remove: %w", err)
			}
			g.unconfirmed(did.Unconfirmed)
			if g.output == "json" {
				_, err := g.stdout.Write(raw)
				return err
			}
			fmt.Fprintf(g.stdout, "%s removed. %s\n", args[0], after)
			return nil
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.clientFlags(c)
	return c
}

// comesBack says what follows when a worker that runs is removed. It cannot be held before it is back.
func comesBack(w admin.Worker) string {
	if w.Hold != nil {
		return "It is still running, so it will register again. Its " + w.Hold.Mode + " remains in effect."
	}
	return "It is still running, so it will register again, usually within a minute.\n" +
		"To keep it out of service, stop it, or wait until `quorate workers` lists it and run: " + textfmt.Command("quorate", "hold").Operands(w.Route).String()
}

// workerPattern is the API path of one worker, for admin.URLFor.
const workerPattern = "/api/v1/workers/{route}"

// completeWorkers completes the name of a worker, if a replica answers.
func (g *globals) completeWorkers(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return g.completeMoreWorkers(cmd, args, "")
}

// completeMoreWorkers is completeWorkers for a command that takes several. It leaves out those that are there.
func (g *globals) completeMoreWorkers(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	for _, w := range g.knownWorkers(cmd.Context()) {
		if !slices.Contains(args, w.Route) {
			names = append(names, w.Route)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completeContexts completes a context of the worker that is already on the command line.
func (g *globals) completeContexts(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	for _, w := range g.knownWorkers(cmd.Context()) {
		if len(args) == 0 || slices.Contains(args, w.Route) {
			for _, c := range w.Contexts {
				names = append(names, c.Path)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

// knownWorkers lists the workers for completion. It waits for a second at most, and reports no
// error.
func (g *globals) knownWorkers(ctx context.Context) []admin.Worker {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var list admin.Workers
	if client, err := g.client(); err == nil {
		client.getJSON(ctx, "/api/v1/workers", &list)
	}
	return list.Workers
}

func workerTable(workers []admin.Worker, c textfmt.Colour) *textfmt.Table {
	t := &textfmt.Table{
		Head:  []string{"WORKER", "ADDRESS", "LOAD", "CONTEXTS", "IN FLIGHT", "STATUS"},
		Right: map[string]bool{"LOAD": true, "CONTEXTS": true, "IN FLIGHT": true},
	}
	for _, w := range workers {
		var requests int64
		for _, x := range w.Contexts {
			requests += x.Requests
		}
		t.Add(w.Route, w.Address(), strconv.Itoa(w.Load),
			strconv.Itoa(len(w.Contexts)), strconv.FormatInt(requests, 10), paintStatus(w.Status, c))
		if !ordinary(w) {
			t.Note(w.Why)
		}
		if w.Hold != nil && w.Status != route.StatusHeld && w.Status != route.StatusDraining {
			t.Note(holdNote(w.Hold))
		}
		if names := heldContexts(w); len(names) > 0 {
			t.Note(textfmt.Some(names, 3))
		}
		for _, m := range w.Missing {
			t.Note(m.String())
		}
	}
	return t
}

// ordinary says that a worker gets its share of new sessions, so that nothing needs to be
// explained.
func ordinary(w admin.Worker) bool { return w.Usable && w.Status == route.StatusUp }

func paintStatus(s string, c textfmt.Colour) string {
	switch s {
	case "up":
		return c.Green(s)
	case "down", "unreachable", "removed":
		return c.Red(s)
	}
	return c.Yellow(s)
}

func printWorkers(w io.Writer, list *admin.Workers, c textfmt.Colour) {
	workers := list.Workers
	slices.SortFunc(workers, func(a, b admin.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	usable := 0
	for _, x := range workers {
		if x.Usable {
			usable++
		}
	}
	switch {
	case len(workers) > 0:
		workerTable(workers, c).Print(w)
		fmt.Fprintf(w, "%s, %d available.\nLOAD is the load factor: 100 idle, 1 busy, 0 standby, -1 out of service.\n",
			textfmt.Plural(len(workers), "worker", "workers"), usable)
	case len(list.Away) == 0:
		fmt.Fprintln(w, "No worker has registered yet.")
	}
	printAway(w, list.Away)
	printRefused(w, list.Refused)
	printApplications(w, list.Applications)
}

// printRefused names the workers that want to register, and are refused.
func printRefused(w io.Writer, list []admin.RefusedWorker) {
	for _, r := range list {
		fmt.Fprintln(w, textfmt.Fold(w, fmt.Sprintf("%s from %s was rejected: %s.", cmp.Or(r.Worker, "An unnamed worker"), r.Source, r.Why), "  "))
	}
}

// printApplications names the applications that all workers drain or hold.
func printApplications(w io.Writer, list []admin.Intent) {
	for _, x := range list {
		i := intent{Path: x.Context, Alias: x.Alias}
		fmt.Fprintf(w, "%s: %s.\n  To release: %s\n", &i, holdNote(&x.Hold), i.release())
	}
}

// printPast prints the workers of an earlier moment as `replay state` does, and what is not certain.
func printPast(w io.Writer, list *admin.Workers, m history.Moment, c textfmt.Colour, zone *time.Location) error {
	at := placeOf(list.Index, list.At, zone)
	if !m.Time.IsZero() { // the last change may be much older
		at = fmt.Sprintf("%s: index %d, since %s", textfmt.Time(m.Time, zone), list.Index, timeIn(list.At, zone))
	}
	if err := printState(w, list, at, c); err != nil {
		return err
	}
	printAway(w, list.Away)
	printApplications(w, list.Applications)
	for _, note := range list.Notes {
		fmt.Fprintln(w, textfmt.Fold(w, note+".", ""))
	}
	return nil
}

// printAway names the drains and holds of workers that are not registered.
func printAway(w io.Writer, list []admin.Away) {
	for _, x := range list {
		i := intent{worker: x.Route, Path: x.Context}
		fmt.Fprintf(w, "%s is not registered: %s.\n  To release: %s\n", &i, holdNote(&x.Hold), i.release())
	}
}

func printWorker(w io.Writer, x admin.Worker, c textfmt.Colour, zone *time.Location) {
	workerTable([]admin.Worker{x}, c).Print(w)
	from := "Registered %s from %s."
	if x.Fixed {
		from = "Static worker, added %s by %s."
	}
	fmt.Fprintf(w, "Balancer %s, domain %s.\n"+from+"\n", x.Balancer, textfmt.Dash(x.Domain),
		textfmt.Time(x.RegisteredAt, zone), textfmt.Dash(userOf(x.Source)))
	if x.SessionCookie != "" {
		fmt.Fprintf(w, "quorate sets the session cookie %s.\n", x.SessionCookie)
	}
	fmt.Fprintln(w)
	t := &textfmt.Table{Head: []string{"CONTEXT", "ALIASES", "REPORTED", "EFFECTIVE", "IN FLIGHT"}, Right: map[string]bool{"IN FLIGHT": true}}
	for _, k := range x.Contexts {
		now := k.Effective
		if now == "ENABLED" && slices.Contains([]string{"new", "down", "unreachable"}, x.Status) {
			now = x.Status // nobody gets there, whatever was said
		}
		t.Add(k.Path, k.Hosts(), k.Status, now, strconv.FormatInt(k.Requests, 10))
		if k.Hold != nil {
			i := intent{worker: x.Route, Path: k.Path}
			if k.Hold.AllWorkers {
				i.worker = ""
			}
			t.Note(holdNote(k.Hold) + ".")
			t.Command("To release", i.release())
		}
	}
	t.Print(w)
	var yes, no []string
	for name, ok := range x.Reachable {
		if ok {
			yes = append(yes, name)
		} else {
			no = append(no, name)
		}
	}
	slices.SortFunc(yes, textfmt.Natural)
	slices.SortFunc(no, textfmt.Natural)
	switch {
	case len(yes) == 0:
		fmt.Fprintf(w, "Not reachable from %s.\n", textfmt.Dash(strings.Join(no, ", ")))
	case len(no) == 0:
		fmt.Fprintf(w, "Reachable from %s.\n", strings.Join(yes, ", "))
	default:
		fmt.Fprintf(w, "Reachable from %s, not from %s.\n", strings.Join(yes, ", "), strings.Join(no, ", "))
	}
	if x.Status == "unreachable" || x.Status == "held" && len(yes) == 0 && len(no) > 0 {
		fmt.Fprintln(w, startAgain([]string{x.Route}))
	}
	if x.Hold != nil {
		fmt.Fprintf(w, "To release: %s\n", (&intent{worker: x.Route}).release())
	}
}

// userOf is the name in the source of a change: ops in cli:ops.
func userOf(source string) string {
	for _, kind := range []string{"cli:", "api:", "console:"} {
		if user, ok := strings.CutPrefix(source, kind); ok {
			return user
		}
	}
	return source
}

// startAgain says what to do about workers that no replica can reach.
func startAgain(names []string) string {
	if len(names) == 1 {
		return "Restart the worker, or remove it: " + textfmt.Command("quorate", "workers", "remove").Operands(names[0]).String()
	}
	return "Restart the workers, or remove them: quorate workers remove NAME"
}

// heldContexts names the contexts that operators drain or hold on this worker alone.
func heldContexts(w admin.Worker) (list []string) {
	for _, c := range w.Contexts {
		if c.Hold != nil && !c.Hold.AllWorkers {
			list = append(list, c.Path+" "+held(c.Hold))
		}
	}
	return list
}

// held says what an operator's drain or hold does: held by ops.
func held(h *admin.Hold) string {
	text := map[string]string{"drain": "draining", "hold": "held"}[h.Mode] + " by " + h.By
	if h.AllWorkers {
		text += " on all workers"
	}
	return text
}

// holdNote describes an operator's drain or hold: hold by ops ("kernel update").
func holdNote(h *admin.Hold) string {
	text := h.Mode + " by " + h.By
	if h.Reason != "" {
		text += fmt.Sprintf(" (%q)", h.Reason)
	}
	return text
}
