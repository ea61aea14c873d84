// Package configcmd has `quorate config`, which checks, prints, applies and reverts configuration.
package configcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/cmd/quorate/app/hostenv"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// Command returns `quorate config`.
func Command(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "config",
		Short:   "Validate, print, apply and revert configuration",
		GroupID: cmdutil.GroupStart,
		Example: "  quorate config check quorate.yaml\n  quorate config apply quorate.yaml",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	check := &cobra.Command{
		Use:        "check [FILE|DIR]",
		SuggestFor: []string{"validate", "configtest"},
		Short:      "Validate a configuration file or directory",
		Long: `Reports every error with its line number, and exits with 2 if there are any.
A directory has the files of several teams, as for config apply. If a replica
runs at admin.address or QUORATE_ADDR, the shared settings are compared with it.`,
		Example: `  quorate config check quorate.yaml
  quorate config check quorate.yaml --set traffic.listeners=:8000`,
		Args: cobra.MaximumNArgs(1),
		RunE: cmdutil.InterruptibleCommand(func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				g.ConfigFile = args[0]
			}
			if g.ConfigFile == "" {
				return exit.Usagef("config check requires a file: quorate config check FILE")
			}
			conf, err := loadFileOrDirectory(g)
			if err != nil {
				return err
			}
			if err := sharedsettings.CheckShared(conf); err != nil {
				return localconfig.Error{Err: exit.Unprefixed(err)}
			}
			fmt.Fprintf(g.Stdout, "%s: valid, %s\n", filepath.Base(g.ConfigFile), textfmt.Plural(conf.KeysSet(), "setting", "settings"))
			for _, note := range conf.Notes {
				fmt.Fprintln(g.Stdout, "note: "+note)
			}
			return compareWithCluster(cmd.Context(), g, conf)
		}),
	}
	g.AddConfigFlags(check)
	check.Flags().BoolVar(&g.NoFiles, "no-files", false, "do not read the secrets and certificates, which a build server lacks")
	var effective, cluster bool
	var at string
	show := &cobra.Command{
		Use:   "print",
		Short: "Print a starter file or the current configuration",
		Long: `Without flags, prints a commented starter file. The shared settings of a running
cluster are stored in the Raft log and can differ from the configuration files.`,
		Example: `  quorate config print > quorate.yaml
  quorate config print --effective --config quorate.yaml
  quorate config print --cluster > shared.yaml`,
		Args: cobra.NoArgs,
		RunE: cmdutil.InterruptibleCommand(func(cmd *cobra.Command, _ []string) error {
			if cluster {
				return printClusterSettings(cmd.Context(), g, at)
			} else if at != "" {
				return exit.Usagef("--at requires --cluster")
			}
			if !effective && g.ConfigFile == "" {
				if g.Format == "json" {
					return exit.Usagef("-o json requires --effective or --cluster: the starter file is commented YAML")
				}
				_, err := io.WriteString(g.Stdout, config.Starter())
				return err
			}
			conf, err := g.LoadConfig()
			if err != nil {
				return err
			}
			hostenv.LimitMemory(slog.New(slog.DiscardHandler))
			applyMemoryLimit(g, conf, hostenv.MemoryLimit())
			if g.Format == "json" {
				return conf.EffectiveJSON(g.Stdout)
			}
			return conf.Effective(textfmt.Exact(g.Stdout))
		}),
	}
	g.AddConfigFlags(show)
	g.AddClientFlags(show)
	show.PreRunE = nil // only --cluster needs a replica
	show.Flags().BoolVar(&effective, "effective", false, "print every setting with its value and source")
	show.Flags().BoolVar(&cluster, "cluster", false, "print the running cluster's shared settings, including static workers")
	show.Flags().StringVar(&at, "at", "", "with --cluster, print the settings at this log index or `TIME`")
	show.MarkFlagsMutuallyExclusive("effective", "cluster")
	c.AddCommand(check, show, configApplyCommand(g), configHistoryCommand(g), configRevertCommand(g))
	return c
}

// compareWithCluster prints what applying the checked file would do, if a replica runs. The user may not have named
// that replica, so each finding does.
func compareWithCluster(ctx context.Context, g *cmdutil.Globals, conf *config.Config) error {
	would, err := previewApply(ctx, g, g.ConfigFile, conf)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		if code := endpoint.CodeOf(err); code == endpoint.Refused || code == endpoint.InvalidRequest {
			refusal, _ := errors.AsType[*endpoint.Error](err)
			g.PrintWarning("the cluster at " + g.Client.Addr + " would refuse this file: " + refusal.Detail)
		} else if !errors.Is(err, errNoReplica) {
			g.PrintWarning("not compared with the cluster: " + err.Error() + "; to compare, run `quorate config apply --dry-run` with a token that has the role view or admin")
		}
		for _, what := range describeOpenRules(conf) {
			g.PrintWarning(what)
		}
		return nil
	}
	cluster := "the cluster at " + g.Client.Addr
	for _, what := range would.Doubts {
		g.PrintWarning("in " + cluster + ": " + what)
	}
	for _, application := range would.Impact {
		g.PrintWarning("in " + cluster + ": " + view.DescribeImpact(application))
	}
	for _, d := range would.Changes {
		from, to := textfmt.Differing(d.From, d.To)
		fmt.Fprintf(textfmt.Unedited(g.Stdout), "%s: %s in this file, %s in %s; ", d.Key, to, from, cluster)
		fmt.Fprintln(g.Stdout, "run `quorate config apply` to update the cluster")
	}
	return nil
}

// describeOpenRules returns a warning for each access rule that would not protect in a cluster that is formed from conf.
func describeOpenRules(conf *config.Config) (warnings []string) {
	const maxWarnings = 10
	list := whatif.OpenRulesOfFile(conf)
	source := settingsSource{Config: conf}
	for _, x := range list[:min(len(list), maxWarnings)] {
		warnings = append(warnings, source.placeOf(fmt.Sprintf("shared.rules[%d]", x.Rule))+x.String())
	}
	if more := len(list) - maxWarnings; more > 0 {
		warnings = append(warnings, "shared.rules: clients can also avoid "+textfmt.Plural(more, "more rule", "more rules"))
	}
	return warnings
}

// applyMemoryLimit sets the default that a replica derives from its memory limit, which is 0 if there is none.
func applyMemoryLimit(g *cmdutil.Globals, conf *config.Config, limit int64) {
	budget, isLowered := localconfig.WindowBudget(conf, limit)
	if isLowered {
		conf.Traffic.HTTP2.WindowBudget = config.Size(budget)
		fmt.Fprintln(g.Stderr, "Note: the memory limit of this command lowers the default of traffic.http2.window_budget. A replica uses its own limit.")
	}
}
