package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/server"
	"github.com/quorate/quorate/internal/text"
	"github.com/spf13/cobra"
)

// interruptibly makes SIGTERM and Ctrl-C end a command also while it reads or checks its files, which may
// be long or on a disk that hangs.
func interruptibly(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return interruptible(cmd.Context(), func() error { return run(cmd, args) })
	}
}

func configCommand(g *globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "config",
		Short:   "Check, show and apply configurations",
		GroupID: groupMaintain,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	check := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Say whether a file is valid, and what is wrong with it",
		Long:  "Shows all errors of the file at once, each with its line.\nExit 2 if there are any.",
		Example: `  quorate config check quorate.yaml
  quorate config check quorate.yaml --set traffic.listeners=:8000`,
		Args: cobra.MaximumNArgs(1),
		RunE: interruptibly(func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				g.file = args[0]
			}
			if g.file == "" {
				return usageError{errors.New("config check needs a file: quorate config check FILE")}
			}
			conf, err := g.load()
			if err != nil {
				return err
			}
			if err := server.CheckShared(conf); err != nil {
				return server.ConfigError{Err: ownText{err}}
			}
			fmt.Fprintf(g.stdout, "%s: valid, %s set\n", filepath.Base(g.file), text.Plural(conf.KeysSet(), "key", "keys"))
			would := g.wouldApply(cmd.Context(), g.file, conf)
			for _, what := range would.Doubts {
				g.warning(what)
			}
			for _, d := range would.Changes {
				from, to := text.Differing(d.From, d.To)
				fmt.Fprintf(g.stdout, "%s: %s here, %s in the log: `quorate config apply` changes it\n", d.Key, to, from)
			}
			return nil
		}),
	}
	g.configFlags(check)
	var effective, cluster bool
	show := &cobra.Command{
		Use:   "print",
		Short: "Print a commented starter, all keys, or those of a cluster",
		Long: `The shared keys of a running cluster are in its log, not in the files of its
replicas. --cluster prints them, with workers that were added by commands, so
that a file can have them.`,
		Example: `  quorate config print > quorate.yaml
  quorate config print --effective --config quorate.yaml
  quorate config print --cluster > shared.yaml`,
		Args: cobra.NoArgs,
		RunE: interruptibly(func(cmd *cobra.Command, _ []string) error {
			if cluster {
				return g.printCluster(cmd.Context())
			}
			if !effective && g.file == "" {
				if g.output == "json" {
					return usageError{errors.New("-o json needs --effective or --cluster: the starter file is commented YAML")}
				}
				_, err := io.WriteString(g.stdout, config.Starter())
				return err
			}
			conf, err := g.load()
			if err != nil {
				return err
			}
			if g.output == "json" {
				return conf.EffectiveJSON(g.stdout)
			}
			return conf.Effective(text.Exact(g.stdout))
		}),
	}
	g.configFlags(show)
	g.clientFlags(show)
	show.Flags().BoolVar(&effective, "effective", false, "every key with its value and where it comes from")
	show.Flags().BoolVar(&cluster, "cluster", false, "the shared keys that a running cluster has, as a file")
	show.MarkFlagsMutuallyExclusive("effective", "cluster")
	c.AddCommand(check, show, configApplyCommand(g))
	return c
}
