package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

func rolloutStatusCommand(g *globals) *cobra.Command {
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
				return usageError{errors.New("--wait requires an APPLICATION")}
			}
			return g.showRollouts(cmd.Context(), args, balancer, wait)
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, "wait for the result, as quorate rollout start does")
	c.Flags().StringVar(&balancer, "balancer", "", "only the rollouts in the balancer `NAME`")
	g.addClientFlags(c)
	return c
}

// showRollouts prints all rollouts, or those that the selector in args and the balancer match. With wait, it follows the only one.
func (g *globals) showRollouts(ctx context.Context, args []string, balancer string, wait bool) error {
	id, selected, err := g.resolveSite(ctx, appid.Parse(strings.Join(args, "")), balancer)
	if err != nil {
		return err
	}
	list, err := g.rolloutsAt(ctx, id.String())
	list = slices.DeleteFunc(list, func(r api.Rollout) bool { return selected != "" && !strings.EqualFold(selected, r.Balancer) })
	if err == nil && len(list) == 0 && balancer != "" {
		err = g.checkBalancerExists(ctx, balancer)
	}
	var live []api.LiveVersion
	if err == nil && !wait {
		live, err = g.liveVersionsAt(ctx, id, selected)
	}
	switch {
	case err != nil:
		return err
	case len(list) == 0 && len(args) > 0:
		if g.output != "json" {
			printLiveVersions(g.stdout, live)
		}
		return fmt.Errorf("rollout status: no rollout of %s", appid.InBalancer(strconv.Quote(args[0]), balancer))
	case wait && len(list) > 1:
		var choices []string
		for i := range list {
			choices = append(choices, appid.Choice(list[i].Name(), list[i].Qualifier))
		}
		return usageError{appid.Ambiguous(appid.Parse(args[0]), choices)}
	case wait:
		return g.followRollout(ctx, &list[0])
	case g.output == "json":
		return g.printJSON(api.Rollouts{Rollouts: list, LiveVersions: live})
	case len(list) == 0:
		fmt.Fprintln(g.stdout, appid.InBalancer("There are no rollouts", balancer)+".")
	}
	for i := range list {
		fmt.Fprintln(g.stdout, describeRollout(&list[i]))
	}
	printLiveVersions(g.stdout, live)
	return nil
}

// checkBalancerExists returns an error if no worker is in the balancer.
func (g *globals) checkBalancerExists(ctx context.Context, balancer string) error {
	list, err := g.client.workers(ctx)
	if err != nil {
		return err
	}
	_, err = workerGroup{balancer: balancer}.limitToBalancer(list.Workers)
	return err
}

// rolloutsAt returns the rollouts that a selector matches, or all rollouts if it is "".
func (g *globals) rolloutsAt(ctx context.Context, selector string) ([]api.Rollout, error) {
	list, _, err := api.ListRollouts.Call(ctx, g.client, endpoint.None{})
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
	workers := g.knownWorkers(ctx)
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
	selected, _ := appid.ID{Host: host}.Select(deploymentsAt(workers, all[0].Context)) // only a bare path can be ambiguous
	return slices.DeleteFunc(all, func(r api.Rollout) bool {
		scope := fsm.Rollout{Alias: r.Alias}
		return !slices.ContainsFunc(selected, func(d appid.Deployment) bool {
			takesPart := slices.Contains(r.Old.Workers, string(d.Worker)) || slices.Contains(r.New.Workers, string(d.Worker))
			return takesPart && len(d.SiteNames()) > 0 && scope.Covers("", d.Aliases)
		})
	})
}

// rolloutTitle names the application of a rollout in messages.
func rolloutTitle(r *api.Rollout) string { return appid.InBalancer(r.Alias+r.Context, r.Qualifier) }

// rolloutLine describes a rollout in one line.
func rolloutLine(r *api.Rollout) string {
	return "Rollout of " + rolloutTitle(r) + ": " + strings.Join(textfmt.NonEmpty(r.Progress(), r.Substitution(), r.Waiting, otherDoubt(r)), "; ") + "."
}

// otherDoubt returns the doubt about the new version, unless that is what the rollout is waiting for.
func otherDoubt(r *api.Rollout) string {
	if strings.HasPrefix(r.Waiting, r.Doubt) {
		return ""
	}
	return r.Doubt
}

// printRollLines describes each rolling deployment in one line.
func printRollLines(w io.Writer, list []api.Roll) {
	for i := range list {
		r := &list[i]
		fmt.Fprintf(w, "Rolling deployment of %s, last progress at %s: %s.\n", appid.InBalancer(r.ID().String(), r.Qualifier), textfmt.Time(r.Since, time.Local), r.Progress())
		if r.Failure != "" {
			fmt.Fprintf(w, "To continue, repeat its command with --resume. To go back, use --start-over with the previous version. To give up: %s\n",
				textfmt.Command("quorate", "workers", "roll").Flag("--context", r.ID().String()).Flag("--balancer", r.Qualifier).Switch("--abandon", true))
		}
	}
}

func printRolloutLines(w io.Writer, list []api.Rollout) {
	for i := range list {
		fmt.Fprintln(w, rolloutLine(&list[i]))
	}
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
			return fmt.Sprintf("Rollout of %s finished.", rolloutTitle(r))
		}
		line := fmt.Sprintf("Rollout of %s finished. No new sessions for %s.", rolloutTitle(r), workers(losers))
		return strings.Join(append([]string{line}, r.Warnings...), "\n")
	}
	lines := []string{rolloutLine(r), "  New version (" + workers(r.New) + "): " + r.New.String(), "  Old version (" + workers(r.Old) + "): " + r.Old.String()}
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
	return strings.Join(append(lines, rolloutCommands(r)), "\n")
}

// sharedWorkerLines describes the other applications of a rollout's workers, and their effect on it.
func sharedWorkerLines(r *api.Rollout) (lines []string) {
	if len(r.OtherApplications) > 0 {
		lines = append(lines, "  Also on the new workers, but not part of this rollout: "+textfmt.Some(r.OtherApplications, 10))
	}
	return append(lines, r.Warnings...)
}

// rolloutCommands returns a line for each command that continues or reverts the rollout.
func rolloutCommands(r *api.Rollout) string {
	var lines []string
	for purpose, command := range r.Commands() {
		lines = append(lines, purpose+": "+command)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// followRollout prints the transitions of a rollout until it is complete or has been rolled back.
func (g *globals) followRollout(ctx context.Context, r *api.Rollout) error {
	p := textfmt.NewProgress(g.stderr)
	defer p.End()
	hasAdvised := false
	isShown := map[string]bool{}
	for printed := ""; r.State == "running" || r.State == "paused"; {
		if r.Progress() != printed {
			p.End()
			printed = r.Progress()
			fmt.Fprintf(g.stderr, "Rollout of %s: %s.\n", rolloutTitle(r), printed)
		}
		for _, line := range sharedWorkerLines(r) {
			if !isShown[line] {
				p.End()
				isShown[line] = true
				fmt.Fprintln(g.stderr, line)
			}
		}
		if r.Doubt != "" && otherDoubt(r) == "" && !hasAdvised {
			p.End()
			hasAdvised = true
			fmt.Fprintf(g.stderr, "The new version is in doubt: %s.\n%s\n", r.Doubt, rolloutCommands(r))
		}
		if err := syncutil.Sleep(ctx, 500*time.Millisecond); err != nil {
			return textfmt.WithHint(err, fmt.Sprintf("The rollout continues. To follow it: `%s`", textfmt.Command("quorate", "rollout", "status").Operands(r.Name()).Flag("--balancer", r.Qualifier).Switch("--wait", true)))
		}
		list, err := g.rolloutsAt(ctx, r.Context)
		list = slices.DeleteFunc(list, func(other api.Rollout) bool { return other.ID != r.ID })
		switch {
		case err != nil && !isTransient(err):
			return err
		case err != nil:
			p.Say("%v", err)
		case len(list) == 0:
			p.End()
			return g.reportEndedRollout(ctx, r)
		default:
			if r = &list[0]; r.Waiting != "" {
				p.Say("%s; new version: %s", strings.Join(textfmt.NonEmpty(r.Waiting, otherDoubt(r)), "; "), r.New)
			}
		}
	}
	p.End()
	raw, _ := json.Marshal(r)
	if err := g.printResult(append(raw, '\n'), "%s", describeRollout(r)); err != nil || r.State == "complete" {
		return err
	}
	return exitCodeError(1)
}

// reportEndedRollout reports a rollout that another command has finished or replaced while it was being
// followed. It succeeds only if the workers show that the new version has won.
func (g *globals) reportEndedRollout(ctx context.Context, r *api.Rollout) error {
	list, err := g.client.workers(ctx)
	if err != nil {
		return err
	}
	if !hasWon(r, list) {
		return textfmt.WithHint(fmt.Errorf("the rollout of %s was ended by another command", rolloutTitle(r)), "Run `quorate events` to see the result")
	}
	r.State = "finished"
	r.Percent = 100
	r.Waiting = ""
	r.Doubt = ""
	raw, _ := json.Marshal(r)
	return g.printResult(append(raw, '\n'), "%s", describeRollout(r))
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
