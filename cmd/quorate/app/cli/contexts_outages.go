package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// printRemainingOutages names the applications whose last worker was the given one.
func printRemainingOutages(ctx context.Context, g *cmdutil.Globals, worker string) {
	list, err := g.Client.Workers(ctx)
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
		fmt.Fprintf(g.Stdout, "Clients of %s %s until a worker returns.\nIf none will: %s\n", textfmt.Some(paths, 5), effect, textfmt.Command("quorate", "contexts", "forget").Operands(paths[0]))
	}
}

func contextsForgetCommand(g *cmdutil.Globals) *cobra.Command {
	var target view.Target
	var reason string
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
			if err := cmdutil.SplitSelector(&target.Path, &target.Alias); err != nil {
				return exit.Usage(err)
			}
			done, raw, err := api.ForgetOutage.Call(cmd.Context(), g.Client, api.ForgetOutageRequest{Context: target.Path, Alias: target.Alias, Reason: reason})
			if err != nil {
				return fmt.Errorf("contexts forget: %w", err)
			}
			g.WarnTargetUnconfirmed(target, done.Unconfirmed)
			return g.PrintResult(raw, "The outage of %s%s is forgotten.", target.Alias, done.Context)
		},
	}
	c.Flags().StringVar(&target.Alias, "alias", "", "forget the application only on this virtual `HOST`")
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}
