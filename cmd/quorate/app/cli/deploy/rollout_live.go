package deploy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

func rolloutSetLiveCommand(g *cmdutil.Globals) *cobra.Command {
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
	g.AddClientFlags(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if q.To == "" && len(q.ToWorkers) == 0 && !q.All {
			return exit.Usagef("specify --to DOMAIN, --to-workers NAMES or --all")
		}
		q.Context = args[0]
		result, raw, err := api.SetLiveVersion.Call(cmd.Context(), g.Client, q)
		if client.StatusCodeOf(err) == http.StatusBadRequest {
			err = exit.Usage(err)
		}
		if err != nil {
			return fmt.Errorf("rollout set-live: %w", err)
		}
		g.WarnUnconfirmed(result.Unconfirmed)
		g.WarnAboutImpact(result.Impact)
		return g.PrintResult(raw, "%s", view.LiveVersionLine(&result.LiveVersion))
	}
	return c
}

// LiveVersionsAt returns the live versions that a selector and a balancer match. Without a selector, it
// omits those of applications without workers.
func LiveVersionsAt(ctx context.Context, g *cmdutil.Globals, id appid.ID, balancer string) ([]api.LiveVersion, error) {
	all, _, err := api.ListRollouts.Call(ctx, g.Client, endpoint.None{})
	list := slices.DeleteFunc(all.LiveVersions, func(v api.LiveVersion) bool {
		hasPath := (id.Path == "" && !v.IsUnused()) || v.Context == string(id.Path) || v.Context+"/" == string(id.Path)
		return !hasPath || (balancer != "" && !strings.EqualFold(balancer, v.Balancer))
	})
	if id.Host == "" || len(list) == 0 {
		return list, err
	}
	selected, _ := appid.ID{Host: id.Host}.Select(view.DeploymentsAt(g.KnownWorkers(ctx), list[0].Context)) // only a bare path can be ambiguous
	return slices.DeleteFunc(list, func(v api.LiveVersion) bool {
		isItsWorker := func(d appid.Deployment) bool {
			return slices.Contains(slices.Concat(v.Workers, v.Others), string(d.Worker))
		}
		return v.Alias != id.Host && !slices.ContainsFunc(selected, isItsWorker)
	}), nil
}

func printLiveVersions(w io.Writer, list []api.LiveVersion) {
	for i := range list {
		fmt.Fprintln(w, view.DescribeLiveVersion(&list[i]))
	}
}
