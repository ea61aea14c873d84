package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

func workersCommand(g *cmdutil.Globals) *cobra.Command {
	var at string
	c := &cobra.Command{
		Use:        "workers [NAME]",
		SuggestFor: []string{"nodes", "backends"},
		Short:      "List the workers and explain their status",
		GroupID:    cmdutil.GroupInspect,
		Long: `With NAME, shows the details of that worker. If the worker has the name of a
subcommand, put -- before it. While a worker is named list,
"quorate workers list" also shows that worker, with a warning.`,
		Example: `  quorate workers
  quorate workers app-3
  quorate workers --at 02:30
  quorate workers -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			spelledList := cmd.Name() == "list" && len(args) == 0
			return showWorkers(cmd.Context(), g, args, at, spelledList)
		},
	}
	c.Flags().StringVar(&at, "at", "", "show the workers at `TIME`: "+history.MomentHelp)
	g.AddClientFlags(c)
	c.AddCommand(workersAddCommand(g), workersRemoveCommand(g), workersWeightCommand(g), deploy.WorkersRollCommand(g))
	return c
}

// showWorkers prints all workers, or the one that args names. A non-empty at selects an earlier state.
// If spelledList is true, the command was `workers list`, which names a worker if one has that name.
func showWorkers(ctx context.Context, g *cmdutil.Globals, args []string, at string, spelledList bool) (err error) {
	var q api.AtRequest
	var moment history.Moment
	if at != "" {
		moment, err = g.MomentFlag("at", at)
		if err != nil {
			return err
		}
		q.At = moment.String()
	}
	list, raw, err := api.ListWorkers.Call(ctx, g.Client, q)
	if err != nil {
		return cmdutil.WithEarliestHint(err)
	}
	if spelledList && mentionsWorker(&list, "list") {
		g.PrintWarning("showing the worker named list; to list all workers, run `quorate workers`")
		args = []string{"list"}
	}
	if len(args) == 1 {
		if err := filterByWorker(&list, args[0]); err != nil {
			return err
		}
	}
	switch {
	case g.Format == "json" && len(args) == 1:
		return json.NewEncoder(g.Stdout).Encode(list)
	case g.Format == "json":
		return g.PrintRaw(raw)
	case at != "":
		return printHistoricalWorkers(g.Stdout, &list, moment, g.ColourMode(), g.TimeZone())
	case len(args) == 1 && len(list.Workers) == 1:
		printWorker(g.Stdout, list.Workers[0], g.ColourMode(), g.TimeZone())
		if list.Workers[0].Hold != nil {
			printStopAdvice(ctx, g, args[0])
		}
		printRefused(g.Stdout, list.Refused)
	default:
		printWorkers(g.Stdout, &list, g.ColourMode())
		if len(args) == 0 && len(list.Workers) == 0 {
			status, _, _ := api.GetStatus.Call(ctx, g.Client, api.AtRequest{}) // an error only skips the advice
			printRegistrationAdvice(g.Stdout, status.Replica.Addresses)
		}
	}
	return nil
}

// printRegistrationAdvice prints where workers can register, if the replica has an MCMP listener.
func printRegistrationAdvice(w io.Writer, a api.Addresses) {
	if len(a.MCMP) > 0 {
		fmt.Fprintf(w, "Workers register at %s (mcmp.listeners).\n", strings.Join(a.MCMP, ", "))
	}
}

// printStopAdvice says whether a draining or held worker can be stopped. It prints nothing if the
// replica does not respond.
func printStopAdvice(ctx context.Context, g *cmdutil.Globals, worker string) {
	now, _, err := api.GetWorkerDrain.Call(ctx, g.Client, api.WorkerDrainRequest{Route: worker})
	if err != nil || now.Hold == nil {
		return
	}
	fmt.Fprintln(g.Stdout, view.WorkerStopAdvice(now)+view.DescribeClients(now, now.RequiredIdle()))
	if warning := now.SessionWarning(now.RequiredIdle()); warning != "" && now.Hold.Mode == "drain" {
		fmt.Fprintf(g.Stdout, "Note: %s.\n", textfmt.Plain(warning))
	}
}

// filterByWorker reduces list to the entries for the named worker. It returns an error if there are
// none.
func filterByWorker(list *api.Workers, name string) error {
	if !mentionsWorker(list, name) {
		return fmt.Errorf("workers: no worker %q; %s", name, describeKnownWorkers(list.Workers))
	}
	list.Workers = slices.DeleteFunc(list.Workers, func(w api.Worker) bool { return w.Route != name })
	list.Away = slices.DeleteFunc(list.Away, func(a api.Away) bool { return a.Route != name })
	list.Refused = slices.DeleteFunc(list.Refused, func(r api.RefusedWorker) bool { return r.Worker != name })
	maps.DeleteFunc(list.AwayWeights, func(route string, _ *api.Weight) bool { return route != name })
	list.Unavailable = slices.DeleteFunc(list.Unavailable, func(u api.Unavailable) bool { return !slices.Contains(u.Workers, name) })
	list.Applications, list.Rollouts = nil, nil
	list.LiveVersions = nil
	return nil
}

// mentionsWorker reports whether the named worker is registered, was rejected, or has a drain, a
// hold or a weight.
func mentionsWorker(list *api.Workers, name string) bool {
	_, hasWeight := list.AwayWeights[name]
	return hasWeight ||
		slices.ContainsFunc(list.Workers, func(w api.Worker) bool { return w.Route == name }) ||
		slices.ContainsFunc(list.Away, func(a api.Away) bool { return a.Route == name }) ||
		slices.ContainsFunc(list.Refused, func(r api.RefusedWorker) bool { return r.Worker == name })
}

func describeKnownWorkers(workers []api.Worker) string {
	var names []string
	for _, w := range workers {
		names = append(names, w.Route)
	}
	slices.SortFunc(names, textfmt.Natural)
	return api.ThereAre("no workers are registered", names)
}

func workersRemoveCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	var dryRun bool
	c := &cobra.Command{
		Use:        "remove NAME",
		SuggestFor: []string{"rm", "delete"},
		Short:      "Remove a static worker, or a worker that is permanently gone",
		Long: `A worker that stopped without unregistering is also removed automatically after
upstream.health.remove_after. In both cases, an application that has no other
worker returns 503 until you run "quorate contexts forget".

Warning: users lose their sessions on the worker, unless the application
replicates them. A running mod_cluster worker registers again; use
"quorate hold" to keep it out of service.`,
		Example: `  quorate workers remove app-9
  quorate workers remove app-9 --reason "host retired"`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if dryRun {
				return previewRemoval(cmd.Context(), g, args[0], reason)
			}
			after := "If it is still running, it will register again."
			for _, w := range g.KnownWorkers(cmd.Context()) {
				if w.Route == args[0] && w.Fixed {
					after = "It was a static worker, so it will not register again."
				} else if w.Route == args[0] && slices.Contains(slices.Collect(maps.Values(w.Reachable)), true) {
					after = reregistrationNote(w)
				}
			}
			did, raw, err := api.RemoveWorker.Call(cmd.Context(), g.Client, api.RemoveWorkerRequest{Route: args[0], Reason: reason})
			if err != nil {
				return fmt.Errorf("workers remove: %w", err)
			}
			g.WarnAboutImpact(did.Impact)
			g.WarnUnconfirmed(did.Unconfirmed)
			if g.Format == "json" {
				return g.PrintRaw(raw)
			}
			fmt.Fprintf(g.Stdout, "%s removed. %s\n", args[0], after)
			printRemainingOutages(cmd.Context(), g, args[0])
			return nil
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the effect without changing anything")
	g.AddClientFlags(c)
	return c
}

// previewRemoval prints the effect of removing a worker.
func previewRemoval(ctx context.Context, g *cmdutil.Globals, worker, reason string) error {
	would, raw, err := api.RemoveWorker.Call(ctx, g.Client, api.RemoveWorkerRequest{Route: worker, Reason: reason, DryRun: true})
	if err != nil {
		return fmt.Errorf("workers remove: %w", err)
	}
	return g.PrintResult(raw, "Dry run of the removal of %s. %s", worker, view.DescribeAvailability(would.Impact, would.Unserved))
}

// reregistrationNote explains what happens after a running worker is removed. The worker cannot be
// held until it has registered again.
func reregistrationNote(w api.Worker) string {
	if w.Hold != nil {
		return "It is still running, so it will register again. Its " + w.Hold.Mode + " remains in effect."
	}
	return "It is still running, so it will register again, usually within a minute.\n" +
		"To keep it out of service, stop it, or wait until `quorate workers` lists it and run: " + textfmt.Command("quorate", "hold").Operands(w.Route).String()
}

const loadLegend = "LOAD is the load factor: 100 idle, 1 busy, 0 standby, -1 out of service."

const provisionalNote = "provisional: only this replica routes to it, because the cluster has not stored its registration"

func workerTable(workers []api.Worker, c textfmt.Colour) *textfmt.Table {
	zones := view.ZoneColumnOf(workers)
	t := &textfmt.Table{
		Head:  zones.Insert("ZONE", "WORKER", "ADDRESS", "LOAD", "CONTEXTS", "IN FLIGHT", "STATUS"),
		Right: map[string]bool{"LOAD": true, "CONTEXTS": true, "IN FLIGHT": true},
	}
	for _, w := range workers {
		var requests int64
		for _, x := range w.Contexts {
			requests += x.Requests
		}
		t.Add(zones.Insert(w.Zone, w.Route, w.Address(), strconv.Itoa(w.Load),
			strconv.Itoa(len(w.Contexts)), strconv.FormatInt(requests, 10), view.ColourStatus(w.ShownStatus(), c))...)
		if !view.IsServingNormally(w) {
			t.Note(w.Why)
		}
		if w.Provisional {
			t.Note(provisionalNote)
		}
		if w.Hold != nil && w.Status != route.StatusHeld && w.Status != route.StatusDraining {
			t.Note(view.HoldNote(w.Hold))
		}
		if w.Weight != nil {
			t.Note(view.WeightNote(w.Weight))
		}
		if len(w.SlowStart) > 0 {
			t.Note(slowStartNote(w.SlowStart))
		}
		if paths := w.AvoidedContexts(); len(paths) > 0 {
			t.Note("has just failed, and briefly gets no new sessions for " + textfmt.Some(paths, 3))
		}
		if paths := w.LaggingContexts(); len(paths) > 0 {
			t.Note("lags, and gets fewer new sessions for " + textfmt.Some(paths, 3))
		}
		if names := heldContexts(w); len(names) > 0 {
			t.Note(textfmt.Some(names, 3))
		}
		for _, note := range unhealthyContexts(w) {
			t.Note(note)
		}
		if len(w.Unrouted) > 0 && !slices.ContainsFunc(w.Contexts, func(c api.Context) bool { return !c.Displaced }) {
			t.Note("no site routes to its applications; see `quorate contexts`")
		}
		for _, m := range w.Missing {
			t.Note(m.String())
		}
	}
	return t
}

func printWorkers(w io.Writer, list *api.Workers, c textfmt.Colour) {
	workers := list.Workers
	slices.SortFunc(workers, func(a, b api.Worker) int { return textfmt.Natural(a.Route, b.Route) })
	switch {
	case len(workers) > 0:
		workerTable(workers, c).Print(w)
		fmt.Fprintf(w, "%s.\n%s\n", view.CountWorkers(workers), loadLegend)
	case len(list.Away)+len(list.AwayWeights)+len(list.Refused) == 0:
		fmt.Fprintln(w, "No workers are registered.")
	}
	view.PrintUnregisteredHolds(w, list.Away)
	view.PrintUnregisteredWeights(w, list.AwayWeights)
	printRefused(w, list.Refused)
	view.PrintApplicationHolds(w, list.Applications)
	view.PrintRolloutLines(w, list.Rollouts)
	view.PrintTruncatedList(w, view.DescribeIdleVersions(list.LiveVersions, view.LiveVersionLine))
	if len(list.Rollouts) > 0 && slices.ContainsFunc(workers, func(x api.Worker) bool { return x.Status == route.StatusStandby }) {
		fmt.Fprintln(w, "In a rollout, the old version keeps its share even if it has only standbys.")
	}
}

// printRefused lists the workers whose registration was rejected.
func printRefused(w io.Writer, list []api.RefusedWorker) {
	for _, r := range list {
		fmt.Fprintln(w, textfmt.Fold(w, fmt.Sprintf("%s from %s was rejected: %s.", cmp.Or(r.Worker, "An unnamed worker"), r.Source, r.Why), "  "))
	}
}

// printHistoricalWorkers prints the workers at a past point in time, in the format of `replay
// state`, followed by any caveats.
func printHistoricalWorkers(w io.Writer, list *api.Workers, m history.Moment, c textfmt.Colour, zone *time.Location) error {
	at := view.FormatPosition(list.Index, list.At, zone)
	if !m.Time.IsZero() { // the last change can be much older than the requested time
		at = fmt.Sprintf("%s: index %d, since %s", textfmt.Time(m.Time, zone), list.Index, view.TimeIn(list.At, zone))
	}
	if err := view.PrintState(w, list, at, c); err != nil {
		return err
	}
	for _, note := range list.Notes {
		fmt.Fprintln(w, textfmt.Fold(w, note+".", ""))
	}
	return nil
}

func printWorker(w io.Writer, x api.Worker, c textfmt.Colour, zone *time.Location) {
	workerTable([]api.Worker{x}, c).Print(w)
	fmt.Fprintln(w, loadLegend)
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
			now = x.Status // the worker receives no requests, so ENABLED would be misleading
		}
		if now == "ENABLED" && k.Health != nil {
			now = k.Health.Label()
		}
		t.Add(k.Path, k.Hosts(), k.Status, now, strconv.FormatInt(k.Requests, 10))
		if k.Health != nil {
			t.Note(k.Health.Reason)
		}
		if k.NotLive {
			t.Note("This is not the live version; see `quorate rollout status`.")
		}
		if k.Hold != nil {
			i := view.Target{Worker: x.Route, Path: k.Path}
			if k.Hold.AllWorkers {
				i.Worker = ""
			}
			t.Note(view.HoldNote(k.Hold) + ".")
			t.Command("To release", i.ReleaseCommandLine())
		}
	}
	t.Print(w)
	printUnrouted(w, groupUnrouted([]api.Worker{x}))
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
	isHeldAndDown := x.Status == "held" && len(yes) == 0 && len(no) > 0
	if x.Awaited {
		fmt.Fprintln(w, textfmt.Fold(w, awaitedAdvice, ""))
	} else if x.Status == "unreachable" || isHeldAndDown {
		fmt.Fprintln(w, restartAdvice([]string{x.Route}, x.Unasked))
	}
	if x.Hold != nil {
		fmt.Fprintf(w, "To release: %s\n", view.Target{Worker: x.Route}.ReleaseCommandLine())
	}
}

// userOf returns the user name in the source of a change, such as "ops" for "cli:ops".
func userOf(source string) string {
	for _, kind := range []string{"cli:", "api:", "console:"} {
		if user, ok := strings.CutPrefix(source, kind); ok {
			return user
		}
	}
	return source
}

const awaitedAdvice = "A running worker returns by itself, normally with its next STATUS. If it does not, check what listens at its address."

// restartAdvice returns advice for one or more workers that no responding replica can reach. The
// unasked replicas may still be using them.
func restartAdvice(names, unasked []string) string {
	if len(unasked) > 0 {
		return "Check the network to " + strings.Join(unasked, ", ") + " before you restart or remove a worker."
	}
	remove := textfmt.Command("quorate", "workers", "remove").Operands(names[0]).String()
	if len(names) == 1 {
		return "Restart the worker, or remove it: " + remove
	}
	return "Restart the workers, or remove each, as in: " + remove
}

// heldContexts describes the contexts that are drained or held on this worker only.
func heldContexts(w api.Worker) (list []string) {
	for _, c := range w.Contexts {
		if c.Hold != nil && !c.Hold.AllWorkers {
			list = append(list, c.Path+" "+view.DescribeHold(c.Hold))
		}
	}
	return list
}

// unhealthyContexts describes the first few applications that are unhealthy on a reachable worker.
func unhealthyContexts(w api.Worker) (list []string) {
	const limit = 3
	for _, c := range w.Contexts {
		if c.Health != nil && !c.Health.Standby && w.Status != "unreachable" {
			list = append(list, c.Path+" "+c.Health.String())
		}
	}
	if len(list) > limit {
		list = append(list[:limit], fmt.Sprintf("and %d more", len(list)-limit))
	}
	return list
}
