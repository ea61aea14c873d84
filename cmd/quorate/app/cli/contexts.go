package cli

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
)

func contextsCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:        "contexts",
		SuggestFor: []string{"applications"},
		Short:      "List the applications and the workers that serve them",
		GroupID:    cmdutil.GroupInspect,
		Example: `  quorate contexts
  quorate contexts -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := g.Client.Workers(cmd.Context())
			if err != nil {
				return err
			}
			rows := view.WithOutages(view.ApplicationsOf(withoutDisplaced(list.Workers)), &list)
			unrouted := groupUnrouted(list.Workers)
			if g.Format == "json" {
				out := map[string]any{"index": list.Index, "contexts": rows}
				if len(unrouted) > 0 {
					out["unrouted"] = unrouted
				}
				return json.NewEncoder(g.Stdout).Encode(out)
			}
			if len(rows) > 0 || len(unrouted) == 0 {
				view.PrintContexts(g.Stdout, rows)
			}
			printUnrouted(g.Stdout, unrouted)
			view.PrintApplicationHolds(g.Stdout, list.Applications)
			return nil
		},
	}
	g.AddClientFlags(c)
	c.AddCommand(contextsForgetCommand(g))
	return c
}
