package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func rolloutStatusCommand(g *cmdutil.Globals) *cobra.Command {
	var wait bool
	var balancer string
	c := &cobra.Command{
		Use:   "status [APPLICATION]",
		Short: "Show the rollouts with their figures",
		Example: `  quorate rollout status
  quorate rollout status /shop --wait`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if wait && len(args) == 0 {
				return exit.Usagef("--wait requires an APPLICATION")
			}
			return showRollouts(cmd.Context(), g, args, balancer, wait)
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, "wait for the result, as quorate rollout start does")
	c.Flags().StringVar(&balancer, "balancer", "", "only the rollouts in the balancer `NAME`")
	g.AddClientFlags(c)
	return c
}

// showRollouts prints all rollouts, or those that the selector in args and the balancer match. With wait, it follows the only one.
func showRollouts(ctx context.Context, g *cmdutil.Globals, args []string, balancer string, wait bool) error {
	id, selected, err := g.ResolveSite(ctx, appid.Parse(strings.Join(args, "")), balancer)
	if err != nil {
		return err
	}
	list, err := rolloutsAt(ctx, g, id.String())
	list = slices.DeleteFunc(list, func(r api.Rollout) bool { return selected != "" && !strings.EqualFold(selected, r.Balancer) })
	if err == nil && len(list) == 0 && balancer != "" {
		err = checkBalancerExists(ctx, g, balancer)
	}
	var live []api.LiveVersion
	if err == nil && !wait {
		live, err = LiveVersionsAt(ctx, g, id, selected)
	}
	switch {
	case err != nil:
		return err
	case len(list) == 0 && len(args) > 0:
		if g.Format != "json" {
			printLiveVersions(g.Stdout, live)
		}
		return fmt.Errorf("rollout status: no rollout of %s", appid.InBalancer(strconv.Quote(args[0]), balancer))
	case wait && len(list) > 1:
		var choices []string
		for i := range list {
			choices = append(choices, appid.Choice(list[i].Name(), list[i].Qualifier))
		}
		return exit.Usage(appid.Ambiguous(appid.Parse(args[0]), choices))
	case wait:
		return followRollout(ctx, g, &list[0])
	case g.Format == "json":
		return g.PrintJSON(api.Rollouts{Rollouts: list, LiveVersions: live})
	case len(list) == 0:
		fmt.Fprintln(g.Stdout, appid.InBalancer("There are no rollouts", balancer)+".")
	}
	for i := range list {
		fmt.Fprintln(g.Stdout, describeRollout(&list[i]))
	}
	printLiveVersions(g.Stdout, live)
	return nil
}

// checkBalancerExists returns an error if no worker is in the balancer.
func checkBalancerExists(ctx context.Context, g *cmdutil.Globals, balancer string) error {
	list, err := g.Client.Workers(ctx)
	if err != nil {
		return err
	}
	_, err = workerGroup{balancer: balancer}.limitToBalancer(list.Workers)
	return err
}

// rolloutsAt returns the rollouts that a selector matches, or all rollouts if it is "".
func rolloutsAt(ctx context.Context, g *cmdutil.Globals, selector string) ([]api.Rollout, error) {
	list, _, err := api.ListRollouts.Call(ctx, g.Client, endpoint.None{})
	if selector == "" {
		return list.Rollouts, err
	}
	id := appid.Parse(selector)
	atPath := slices.DeleteFunc(list.Rollouts, func(r api.Rollout) bool { return r.Context != string(id.WithoutFinalSlash().Path) })
	if id.Host == "" || len(atPath) == 0 {
		return atPath, err
	}
	byBalancer := map[string][]api.Rollout{}
	for _, r := range atPath {
		byBalancer[r.Balancer] = append(byBalancer[r.Balancer], r)
	}
	var found []api.Rollout
	workers := g.KnownWorkers(ctx)
	for _, balancer := range slices.Sorted(maps.Keys(byBalancer)) {
		found = append(found, rolloutsOfHost(byBalancer[balancer], id.Host, workers)...)
	}
	return found, nil
}

// rolloutsOfHost returns those of the rollouts at one path of one balancer that belong to the application with a host
// name. It follows appid.SelectRollouts, which the actions on a rollout use.
func rolloutsOfHost(all []api.Rollout, host string, workers []api.Worker) []api.Rollout {
	if i := slices.IndexFunc(all, func(r api.Rollout) bool { return r.Alias == host }); i >= 0 {
		return all[i : i+1]
	}
	if !appid.IsSiteName(host) {
		return slices.DeleteFunc(all, func(r api.Rollout) bool { return appid.IsSiteName(r.Alias) })
	}
	selected, _ := appid.ID{Host: host}.Select(view.DeploymentsAt(workers, all[0].Context)) // only a bare path can be ambiguous
	return slices.DeleteFunc(all, func(r api.Rollout) bool {
		scope := fsm.Rollout{Alias: r.Alias}
		return !slices.ContainsFunc(selected, func(d appid.Deployment) bool {
			takesPart := slices.Contains(r.Old.Workers, string(d.Worker)) || slices.Contains(r.New.Workers, string(d.Worker))
			return takesPart && len(d.SiteNames()) > 0 && scope.Covers("", d.Aliases)
		})
	})
}

// describeRollout describes a rollout with its figures and the next thing to do.
func describeRollout(r *api.Rollout) string {
	workers := func(v api.RolloutVersion) string { return cmp.Or(textfmt.Some(v.Workers, 5), "no workers") }
	if r.State == "finished" {
		losers := r.Old
		if r.Percent == 0 {
			losers = r.New
		}
		if len(losers.Workers) == 0 {
			return fmt.Sprintf("Rollout of %s finished.", view.RolloutTitle(r))
		}
		line := fmt.Sprintf("Rollout of %s finished. No new sessions for %s.", view.RolloutTitle(r), workers(losers))
		return strings.Join(append([]string{line}, r.Warnings...), "\n")
	}
	lines := []string{view.RolloutLine(r), "  New version (" + workers(r.New) + "): " + r.New.String(), "  Old version (" + workers(r.Old) + "): " + r.Old.String()}
	if r.Deadline != nil {
		lines = append(lines, "  Deadline: "+textfmt.Time(*r.Deadline, time.Local))
	}
	if r.State == "rolled_back" {
		reason := r.Reason
		if r.By != "" && reason != "" {
			reason = strconv.Quote(reason) // an operator's text
		}
		lines = append(lines, "  "+strings.Join(textfmt.NonEmpty("Rolled back by "+cmp.Or(r.By, "quorate"), reason), ": "))
	}
	lines = append(lines, sharedWorkerLines(r)...)
	return strings.Join(append(lines, view.RolloutCommands(r)), "\n")
}

// sharedWorkerLines describes the other applications of a rollout's workers, and their effect on it.
func sharedWorkerLines(r *api.Rollout) (lines []string) {
	if len(r.OtherApplications) > 0 {
		lines = append(lines, "  Also on the new workers, but not part of this rollout: "+textfmt.Some(r.OtherApplications, 10))
	}
	return append(lines, r.Warnings...)
}

// followRollout prints the transitions of a rollout until it is complete or has been rolled back.
func followRollout(ctx context.Context, g *cmdutil.Globals, r *api.Rollout) error {
	p := textfmt.NewProgress(g.Stderr)
	defer p.End()
	hasAdvised := false
	isShown := map[string]bool{}
	for printed := ""; r.State == "running" || r.State == "paused"; {
		if r.Progress() != printed {
			p.End()
			printed = r.Progress()
			fmt.Fprintf(g.Stderr, "Rollout of %s: %s.\n", view.RolloutTitle(r), printed)
		}
		for _, line := range sharedWorkerLines(r) {
			if !isShown[line] {
				p.End()
				isShown[line] = true
				fmt.Fprintln(g.Stderr, line)
			}
		}
		if r.Doubt != "" && view.OtherDoubt(r) == "" && !hasAdvised {
			p.End()
			hasAdvised = true
			fmt.Fprintf(g.Stderr, "The new version is in doubt: %s.\n%s\n", r.Doubt, view.RolloutCommands(r))
		}
		if err := syncutil.Sleep(ctx, 500*time.Millisecond); err != nil {
			return textfmt.WithHint(err, fmt.Sprintf("The rollout continues. To follow it: `%s`", textfmt.Command("quorate", "rollout", "status").Operands(r.Name()).Flag("--balancer", r.Qualifier).Switch("--wait", true)))
		}
		list, err := rolloutsAt(ctx, g, r.Context)
		list = slices.DeleteFunc(list, func(other api.Rollout) bool { return other.ID != r.ID })
		switch {
		case err != nil && !client.IsTransient(err):
			return err
		case err != nil:
			p.Say("%v", err)
		case len(list) == 0:
			p.End()
			return reportEndedRollout(ctx, g, r)
		default:
			if r = &list[0]; r.Waiting != "" {
				p.Say("%s; new version: %s", strings.Join(textfmt.NonEmpty(r.Waiting, view.OtherDoubt(r)), "; "), r.New)
			}
		}
	}
	p.End()
	raw, _ := json.Marshal(r)
	if err := g.PrintResult(append(raw, '\n'), "%s", describeRollout(r)); err != nil || r.State == "complete" {
		return err
	}
	return exit.Code(1)
}

// reportEndedRollout reports a rollout that another command has finished or replaced while it was being
// followed. It succeeds only if the workers show that the new version has won.
func reportEndedRollout(ctx context.Context, g *cmdutil.Globals, r *api.Rollout) error {
	list, err := g.Client.Workers(ctx)
	if err != nil {
		return err
	}
	if !hasWon(r, list) {
		return textfmt.WithHint(fmt.Errorf("the rollout of %s was ended by another command", view.RolloutTitle(r)), "Run `quorate events` to see the result")
	}
	r.State = "finished"
	r.Percent = 100
	r.Waiting = ""
	r.Doubt = ""
	raw, _ := json.Marshal(r)
	return g.PrintResult(append(raw, '\n'), "%s", describeRollout(r))
}

// hasWon reports whether the new version of a rollout accepts new sessions, and the old one does not.
func hasWon(r *api.Rollout, list api.Workers) (won bool) {
	id := appid.ID{Host: r.Alias, Path: fsm.Path(r.Context)}
	for _, w := range list.Workers {
		accepts := slices.ContainsFunc(w.Contexts, func(c api.Context) bool {
			return id.Selects(c.Aliases, fsm.Path(c.Path)) && c.Effective == fsm.Enabled.String()
		})
		switch {
		case !accepts || w.Balancer != r.Balancer:
		case slices.Contains(r.Old.Workers, w.Route):
			return false
		default:
			won = won || w.Domain == r.Target || slices.Contains(r.New.Workers, w.Route)
		}
	}
	return won
}
