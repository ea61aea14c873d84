package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin"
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
change shared settings, use "quorate config apply".`,
		Example: "  quorate reload\n  quorate reload --addr 10.0.0.12:7302\n  quorate reload --logs",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			path, summary := "/api/v1/reload", "Configuration reloaded."
			if logs {
				path, summary = "/api/v1/logs/reopen", "Log files reopened."
			}
			raw, err := g.client.do(cmd.Context(), "POST", path, nil)
			if err != nil {
				return fmt.Errorf("reload: %w", err)
			}
			if g.output == "json" {
				return g.printRaw(raw)
			}
			var result admin.ReloadResult
			if err := g.client.decode(path, raw, &result); err != nil {
				return err
			}
			fmt.Fprintln(g.stdout, summary)
			if len(result.Changed) > 0 {
				fmt.Fprintln(g.stdout, "Applied:", strings.Join(result.Changed, ", "))
			}
			if len(result.NeedsRestart) > 0 {
				fmt.Fprintln(g.stdout, "Needs a restart:", strings.Join(result.NeedsRestart, ", "))
			}
			return nil
		},
	}
	c.Flags().BoolVar(&logs, "logs", false, "only reopen the log files, after they have been rotated")
	g.addReplicaFlags(c)
	return c
}
