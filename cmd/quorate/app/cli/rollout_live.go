package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func rolloutSetLiveCommand(g *globals) *cobra.Command {
	var q api.LiveVersionRequest
	c := &cobra.Command{
		Use:   "set-live APPLICATION",
		Short: "Name the workers that get new sessions, without a rollout",
		Long: `A finished rollout names the live version of its application. Other workers keep
their sessions, and get no new ones. This command replaces the live version at
once, and does not judge it. Use it to go back to a version that still runs, or
to add a worker to the list. Specify --to, --to-workers or --all.`,
		Example: `  quorate rollout set-live /shop --to blue --reason "back to 2.3"
  quorate rollout set-live /shop --to-workers app-3,app-4,app-5
  quorate rollout set-live /shop --all`,
		Args: cobra.ExactArgs(1),
	}
	f := c.Flags()
	f.StringVar(&q.To, "to", "", "`DOMAIN` (load-balancing group) of the live version")
	f.StringSliceVar(&q.ToWorkers, "to-workers", nil, "`NAMES` of the live version's workers, instead of a domain")
	f.BoolVar(&q.All, "all", false, "let all workers get new sessions, whatever version they have")
	f.StringVar(&q.Balancer, "balancer", "", "balancer `NAME`, if several have the application")
	f.BoolVar(&q.Force, "force", false, "continue even if these workers are not registered or not available")
	f.StringVar(&q.Reason, "reason", "", "`TEXT` to record in the history")
	c.MarkFlagsMutuallyExclusive("to", "to-workers", "all")
	g.addClientFlags(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if q.To == "" && len(q.ToWorkers) == 0 && !q.All {
			return usageError{errors.New("specify --to DOMAIN, --to-workers NAMES or --all")}
		}
		q.Context = args[0]
		result, raw, err := api.SetLiveVersion.Call(cmd.Context(), g.client, q)
		if statusCodeOf(err) == http.StatusBadRequest {
			err = usageError{err}
		}
		if err != nil {
			return fmt.Errorf("rollout set-live: %w", err)
		}
		g.warnUnconfirmed(result.Unconfirmed)
		g.warnAboutImpact(result.Impact)
		return g.printResult(raw, "%s", liveVersionLine(&result.LiveVersion))
	}
	return c
}

// liveVersionsAt returns the live versions that a selector and a balancer match. Without a selector, it
// omits those of applications without workers.
func (g *globals) liveVersionsAt(ctx context.Context, id appid.ID, balancer string) ([]api.LiveVersion, error) {
	all, _, err := api.ListRollouts.Call(ctx, g.client, endpoint.None{})
	list := slices.DeleteFunc(all.LiveVersions, func(v api.LiveVersion) bool {
		hasPath := (id.Path == "" && !v.IsUnused()) || v.Context == string(id.Path) || v.Context+"/" == string(id.Path)
		return !hasPath || (balancer != "" && !strings.EqualFold(balancer, v.Balancer))
	})
	if id.Host == "" || len(list) == 0 {
		return list, err
	}
	selected, _ := appid.ID{Host: id.Host}.Select(deploymentsAt(g.knownWorkers(ctx), list[0].Context)) // only a bare path can be ambiguous
	return slices.DeleteFunc(list, func(v api.LiveVersion) bool {
		isItsWorker := func(d appid.Deployment) bool {
			return slices.Contains(slices.Concat(v.Workers, v.Others), string(d.Worker))
		}
		return v.Alias != id.Host && !slices.ContainsFunc(selected, isItsWorker)
	}), nil
}

// liveVersionLine describes a live version, and names the workers that get no new sessions because of it.
func liveVersionLine(v *api.LiveVersion) string {
	line := "Live version of " + appid.InBalancer(v.Application, v.Qualifier) + ": " + v.Target
	if workers := cmp.Or(textfmt.Some(v.Workers, 5), "no worker is registered"); workers != v.Target {
		line += " (" + workers + ")"
	}
	if len(v.Others) > 0 {
		line += "; no new sessions for " + textfmt.Some(v.Others, 5)
	}
	return line + "."
}

// describeLiveVersion adds the command that changes the live version, if it has no worker left.
func describeLiveVersion(v *api.LiveVersion) string {
	if v.Command == "" {
		return liveVersionLine(v)
	}
	return liveVersionLine(v) + "\nTo use another version instead: " + v.Command
}

func printLiveVersions(w io.Writer, list []api.LiveVersion) {
	for i := range list {
		fmt.Fprintln(w, describeLiveVersion(&list[i]))
	}
}

// describeIdleVersions describes the live versions that exclude a registered worker.
func describeIdleVersions(list []api.LiveVersion, describe func(*api.LiveVersion) string) (lines []string) {
	for i := range list {
		if len(list[i].Others) > 0 {
			lines = append(lines, describe(&list[i]))
		}
	}
	return lines
}
