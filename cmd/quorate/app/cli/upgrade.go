package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func upgradeCommand(g *cmdutil.Globals) *cobra.Command {
	const examples = "  quorate upgrade finalize --dry-run\n  quorate upgrade finalize"
	c := &cobra.Command{
		Use:     "upgrade",
		Short:   "Finalize an upgrade of quorate",
		GroupID: cmdutil.GroupMaintain,
		Example: examples,
		Args:    cmdutil.UnknownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var dry, yes, force bool
	finalize := &cobra.Command{
		Use:   "finalize",
		Short: "Enable the features that need the new log schema",
		Long: `Run this when all replicas run the new version and you trust it. Afterwards, the
previous release can neither start with this data nor join the cluster. On a
terminal, the command prompts for confirmation.`,
		Example: examples,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			g.Client.HTTP.Timeout = client.StateTimeout
			if !dry && !yes && g.HasOperator() {
				if err := confirmFinalize(cmd.Context(), g, force); err != nil {
					return fmt.Errorf("upgrade finalize: %w", err)
				}
			}
			did, raw, err := finalize(cmd.Context(), g, api.FinalizeRequest{DryRun: dry, Force: force})
			switch {
			case err != nil:
				return fmt.Errorf("upgrade finalize: %w", err)
			case did.From == did.To && did.To < fsm.SchemaVersion:
				return g.PrintResult(raw, "Nothing to finalize: the cluster uses log schema %d. For log schema %d, first upgrade all replicas to this version.", did.To, fsm.SchemaVersion)
			case did.From == did.To:
				return g.PrintResult(raw, "Nothing to finalize: the cluster uses log schema %d.", did.To)
			case dry:
				return g.PrintResult(raw, "Dry run. All replicas can move from log schema %d to %d.%s", did.From, did.To, describeStoredSettings(did))
			}
			return g.PrintResult(raw, "Finalized at index %d: the cluster has moved from log schema %d to %d.%s", did.Index, did.From, did.To, describeStoredSettings(did))
		},
	}
	finalize.Flags().BoolVar(&dry, "dry-run", false, "only check that all replicas are ready for it")
	finalize.Flags().BoolVar(&force, "force", false, "skip the routing check; only the finalization of 0.9.0 has one")
	finalize.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	g.AddClientFlags(finalize)
	c.AddCommand(finalize)
	return c
}

// describeStoredSettings returns the further lines for a finalization that stores a setting, or "".
func describeStoredSettings(did api.Finalized) string {
	if !did.ServeWithoutSite {
		return ""
	}
	return "\nThe finalization sets shared.serve_without_site to true, so that the workers with neither a site\nnor an alias stay in service. Add that setting to your files."
}

// finalize calls the API. A refused upgrade of a package leaves this program beside replicas of 0.9.0, so it
// prints the reasons with which their routing check refuses.
func finalize(ctx context.Context, g *cmdutil.Globals, q api.FinalizeRequest) (api.Finalized, []byte, error) {
	did, raw, err := api.FinalizeUpgrade.Call(ctx, g.Client, q)
	if refusal, ok := errors.AsType[*endpoint.Error](err); ok {
		g.PrintNotes(refusal.Notes)
	} else if err == nil && q.DryRun && did.From < fsm.MinSchema {
		g.PrintWarning("this finalization can change the routing of rare requests; to list them, add --dry-run -o json, or use quorate 0.9.0")
	}
	return did, raw, err
}

// confirmFinalize prompts if there is an upgrade that can be finalized.
func confirmFinalize(ctx context.Context, g *cmdutil.Globals, force bool) error {
	would, _, err := finalize(ctx, g, api.FinalizeRequest{DryRun: true, Force: force})
	if err != nil || would.From == would.To {
		return err
	}
	return g.Confirm(ctx, fmt.Sprintf("The cluster will move from log schema %d to %d, and cannot return to the previous\nrelease. Finalize the upgrade?", would.From, would.To))
}
