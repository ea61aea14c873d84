package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

func cacheCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "cache",
		Short:   "Purge cached responses",
		GroupID: cmdutil.GroupChange,
		Example: "  quorate cache purge shop.example/sale/\n  quorate cache purge /static/",
		Args:    cmdutil.UnknownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(cachePurgeCommand(g))
	return c
}

func cachePurgeCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "purge URL-PREFIX",
		Short: "Delete cached responses on all replicas",
		Long: `Deletes the responses whose path starts with that of URL-PREFIX, also under the
other host names of their application. The scheme, the port and the query are
ignored. A path without a host selects all hosts.

The command fails unless every replica confirms the purge within 2 seconds. The
purge is then still recorded, and each replica applies it when it catches up.`,
		Example: `  quorate cache purge https://shop.example/sale/ --reason "new prices"
  quorate cache purge shop.example
  quorate cache purge /static/`,
		SuggestFor: []string{"clear", "flush", "invalidate"},
		Args:       cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			done, raw, err := api.PurgeCache.Call(cmd.Context(), g.Client, api.PurgeRequest{URLPrefix: args[0], Reason: reason})
			if err != nil {
				return fmt.Errorf("cache purge: %w", err)
			}
			for _, warning := range done.Warnings {
				g.PrintWarning(warning)
			}
			if done.Host == "" {
				return g.PrintResult(raw, "Every replica has purged the paths that start with %s, for all hosts.", done.Prefix)
			}
			return g.PrintResult(raw, "Every replica has purged the URLs that start with %s.", done.Host+done.Prefix)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}
