package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/endpoint"
)

func reloadCommand(g *globals) *cobra.Command {
	var logs bool
	c := &cobra.Command{
		Use:     "reload",
		Short:   "Reload the configuration of a running replica",
		GroupID: groupMaintain,
		Long: `The replica at --addr rereads its configuration, certificates, tokens and
secrets, as it does on SIGHUP. If they are invalid, the command fails and the
replica keeps its current configuration. Other replicas are not affected. To
change shared settings, use "quorate config apply".

The exit code is 3 if the replica has applied what it can, but a setting of its
file is not in effect: it needs a restart, differs from a shared setting, or
names a certificate that clients would reject.`,
		Example: "  quorate reload\n  quorate reload --addr 10.0.0.12:7302\n  quorate reload --logs",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if logs {
				return g.reopenLogs(cmd.Context())
			}
			result, raw, err := admin.ReloadConfiguration.Call(cmd.Context(), g.client, endpoint.None{})
			if err != nil {
				return fmt.Errorf("reload: %w", err)
			}
			summary, incomplete := "Configuration reloaded.", error(nil)
			if len(result.NeedsRestart)+len(result.IgnoredShared)+len(result.UnusableFiles) > 0 {
				summary, incomplete = "Configuration reloaded, but not all of it is in effect.", exitCodeError(3)
			}
			if g.output == "json" {
				return cmp.Or(g.printRaw(raw), incomplete)
			}
			fmt.Fprintln(g.stdout, summary)
			if len(result.Changed) > 0 {
				fmt.Fprintln(g.stdout, "Applied:", strings.Join(result.Changed, ", "))
			}
			if len(result.NeedsRestart) > 0 {
				fmt.Fprintln(g.stdout, "Needs a restart:", strings.Join(result.NeedsRestart, ", "))
			}
			if len(result.IgnoredShared) > 0 {
				fmt.Fprintln(g.stdout, "Not applied:", strings.Join(result.IgnoredShared, ", "))
				fmt.Fprintln(g.stdout, "A reload does not change shared settings. Run quorate config apply with the replica's file.")
				fmt.Fprintln(g.stdout, "If the cluster's values are the right ones, delete these settings from the file.")
			}
			for _, cause := range result.UnusableFiles {
				fmt.Fprintf(g.stdout, "Not loaded: %s. The previous contents remain in use until the file is valid.\n", cause)
			}
			return incomplete
		},
	}
	c.Flags().BoolVar(&logs, "logs", false, "only reopen the log files, after they have been rotated")
	g.addReplicaFlags(c)
	return c
}

func (g *globals) reopenLogs(ctx context.Context) error {
	_, raw, err := admin.ReopenLogs.Call(ctx, g.client, endpoint.None{})
	if err != nil {
		return fmt.Errorf("reload: %w", err)
	}
	return g.printResult(raw, "Log files reopened.")
}
