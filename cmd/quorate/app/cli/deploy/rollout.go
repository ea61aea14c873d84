package deploy

import (
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// RolloutCommand returns `quorate rollout`.
func RolloutCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "rollout",
		Short:   "Move new sessions to a new version, and roll back if it fails",
		GroupID: cmdutil.GroupChange,
		Long: `A rollout sends a growing percentage of an application's new sessions to the
workers of a new version. Existing sessions stay on their version. The cluster
advances the rollout and rolls it back, so no command needs to keep running.
Without a subcommand, it lists the rollouts and the live versions.`,
		Example: `  quorate rollout start /shop --to green
  quorate rollout
  quorate rollout rollback /shop
  quorate rollout finish /shop`,
		Args: cmdutil.UnknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return showRollouts(cmd.Context(), g, nil, "", false) },
	}
	g.AddClientFlags(c)
	c.AddCommand(rolloutStartCommand(g), rolloutStatusCommand(g),
		rolloutActionCommand(g, api.PauseRollout, "pause", "Stay at the current step; an automatic rollback remains possible"),
		rolloutActionCommand(g, api.ResumeRollout, "resume", "Continue a rollout that is paused or in doubt"),
		rolloutActionCommand(g, api.PromoteRollout, "promote", "Begin the next step now"),
		rolloutActionCommand(g, api.RollBackRollout, "rollback", "Send all new sessions to the old version again"),
		rolloutActionCommand(g, api.FinishRollout, "finish", "End a rollout, and keep its result until the next one"),
		rolloutSetLiveCommand(g))
	return c
}

func rolloutStartCommand(g *cmdutil.Globals) *cobra.Command {
	var q api.RolloutRequest
	var noWait bool
	c := &cobra.Command{
		Use:   "start APPLICATION (--to DOMAIN | --to-workers NAMES)",
		Short: "Start a canary or blue/green deployment",
		Long: `APPLICATION is a context path such as /shop, or a host name and a path such as
shop.example/. The host name is required if several sites have the path.

Start an application's first rollout before the new version's workers, so that
they receive no sessions too early. For a later one, first deploy to the idle
workers. The flags override "rollout" in shared.applications.

The command waits, and exits with 0 when the rollout is complete, or with 1
after a rollback. Ctrl-C only stops waiting.`,
		Example: `  quorate rollout start /shop --to green --reason "shop 2.4"
  quorate rollout start shop.example/ --to green --steps 100
  quorate rollout start /shop --to-workers app-3 --manual --preview-cookie qa=1`,
		Args: cobra.ExactArgs(1),
	}
	f, plan := c.Flags(), fsm.DefaultRolloutPlan()
	f.StringVar(&q.To, "to", "", "`DOMAIN` (load-balancing group) of the new version")
	f.StringSliceVar(&q.ToWorkers, "to-workers", nil, "`NAMES` of the new version's workers, instead of a domain")
	f.StringVar(&q.Alias, "alias", "", "limit the rollout to this virtual `HOST`")
	f.StringVar(&q.Balancer, "balancer", "", "balancer `NAME`, if several have the application")
	f.IntSliceVar(&q.Steps, "steps", nil, "`PERCENTAGES` of new sessions, ending with 100 (default 5,25,50,100)")
	interval := f.Duration("interval", time.Duration(plan.Interval)*time.Millisecond, "minimum duration of a step")
	minRequests := f.Int("min-requests", plan.MinRequests, "minimum number of requests to the new version in a step")
	maxIncrease := f.Float64("max-error-increase", float64(plan.MaxErrorIncrease)/1e6, "`FRACTION` by which the error rate can exceed the old version's")
	onFailure := f.String("on-failure", plan.OnFailure(), "`drain` the new version in a rollback, or hold it to move its sessions too")
	f.StringSliceVar(&q.PreviewClients, "preview-clients", nil, "`NETWORKS` of testers, who start on the new version even at 0%")
	cookie := f.String("preview-cookie", "", "cookie that marks a tester, as `NAME=VALUE`")
	f.BoolVar(&q.Manual, "manual", false, "advance only with quorate rollout promote")
	deadline := f.Duration("deadline", 0, "roll back unless the rollout is complete after this time (default: none)")
	f.BoolVar(&q.ReuseWorkers, "reuse-workers", false, "roll out what runs on these workers, although it was replaced or rolled back")
	f.BoolVar(&q.SkipJudgement, "skip-judgement", false, "continue even if the new version seems to harm its users")
	f.BoolVar(&noWait, "no-wait", false, "start the rollout and return immediately")
	f.StringVar(&q.Reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if (q.To == "") == (len(q.ToWorkers) == 0) {
			return exit.Usagef("specify either --to DOMAIN or --to-workers NAMES")
		}
		q.Deadline = deadline.Seconds()
		q.Context = args[0]
		q.Interval = ifGiven(cmd, "interval", new(interval.Seconds()))
		if err := cmdutil.SplitSelector(&q.Context, &q.Alias); err != nil {
			return exit.Usage(err)
		}
		q.MinRequests = ifGiven(cmd, "min-requests", minRequests)
		q.MaxErrorIncrease = ifGiven(cmd, "max-error-increase", maxIncrease)
		q.OnFailure = ifGiven(cmd, "on-failure", onFailure)
		q.PreviewCookie = ifGiven(cmd, "preview-cookie", cookie)
		raw, r, err := changeRollout(cmd, g, api.StartRollout, q)
		if err != nil {
			return err
		}
		if noWait {
			return g.PrintResult(raw, "%s", describeRollout(r))
		}
		return followRollout(cmd.Context(), g, r)
	}
	return c
}

// ifGiven returns v if the user has specified the flag, and otherwise nil.
func ifGiven[T any](cmd *cobra.Command, flag string, v *T) *T {
	if cmd.Flags().Changed(flag) {
		return v
	}
	return nil
}

func rolloutActionCommand(g *cmdutil.Globals, e endpoint.Endpoint[api.RolloutActionRequest, api.RolloutResult], action, short string) *cobra.Command {
	var q api.RolloutActionRequest
	c := &cobra.Command{
		Use:     action + " APPLICATION",
		Short:   short,
		Example: fmt.Sprintf("  quorate rollout %s /shop\n  quorate rollout %[1]s /shop --reason \"ticket 4711\"", action),
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Context = args[0]
			raw, r, err := changeRollout(cmd, g, e, q)
			if err != nil {
				return err
			}
			return g.PrintResult(raw, "%s", describeRollout(r))
		},
	}
	c.Flags().StringVar(&q.Balancer, "balancer", "", "balancer `NAME`, if several have a rollout of the application")
	c.Flags().StringVar(&q.Reason, "reason", "", "`TEXT` to record in the history")
	if action == "resume" {
		c.Flags().BoolVar(&q.SkipJudgement, "skip-judgement", false, "continue even if the new version seems to harm its users")
	}
	if action == "finish" || action == "promote" {
		c.Flags().BoolVar(&q.Force, "force", false, "continue even if an application or one of its host names would become unavailable")
	}
	g.AddClientFlags(c)
	return c
}

func changeRollout[Q any](cmd *cobra.Command, g *cmdutil.Globals, e endpoint.Endpoint[Q, api.RolloutResult], q Q) ([]byte, *api.Rollout, error) {
	result, raw, err := e.Call(cmd.Context(), g.Client, q)
	if client.StatusCodeOf(err) == http.StatusBadRequest { // the exit code must differ from that of a rollback
		err = exit.Usage(err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("rollout %s: %w", cmd.Name(), err)
	}
	g.WarnUnconfirmed(result.Unconfirmed)
	g.WarnAboutImpact(result.Impact)
	return raw, &result.Rollout, nil
}
