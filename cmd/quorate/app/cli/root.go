package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/configcmd"
	"github.com/quorate/quorate/cmd/quorate/app/cli/demo"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/replay"
)

func rootCommand(g *cmdutil.Globals) *cobra.Command {
	showVersion := false
	root := &cobra.Command{
		Use:   "quorate",
		Short: "Run and operate a highly available load balancer for Tomcat and WildFly",
		Long: `quorate is an HTTP reverse proxy and load balancer that replaces Apache httpd
with mod_cluster. Workers register through mod_cluster's protocol (MCMP), and
the replicas share the registrations through Raft.`,
		Example: `  quorate demo
  quorate serve --config /etc/quorate/quorate.yaml
  quorate status`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cmdutil.UnknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return writeVersion(g.Stdout)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "show version information")
	root.SetOut(g.Stdout)
	root.SetErr(g.Stderr)
	root.AddGroup(
		&cobra.Group{ID: cmdutil.GroupStart, Title: "Setup commands:"},
		&cobra.Group{ID: cmdutil.GroupInspect, Title: "Inspection commands:"},
		&cobra.Group{ID: cmdutil.GroupChange, Title: "Traffic control commands:"},
		&cobra.Group{ID: cmdutil.GroupHistory, Title: "History commands:"},
		&cobra.Group{ID: cmdutil.GroupCluster, Title: "Cluster commands:"},
		&cobra.Group{ID: cmdutil.GroupMaintain, Title: "Maintenance commands:"},
	)
	root.SetHelpCommandGroupID(cmdutil.GroupMaintain)
	root.SetCompletionCommandGroupID(cmdutil.GroupMaintain)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		args := c.Flags().Args()
		if len(args) > 0 && (c == root || len(cmdutil.SuggestCommands(c, args[0])) > 0) { // a misspelled command explains the unknown flag
			return exit.Usage(cmdutil.UnknownCommand(c, args))
		}
		if similar := suggestFlags(c, err); len(similar) > 0 {
			return exit.Usagef("%w; did you mean %s?", err, strings.Join(similar, " or "))
		}
		return exit.Usage(err)
	})
	root.PersistentFlags().BoolVar(&g.NoColor, "no-color", false, "disable colored output")
	root.AddCommand(
		serveCommand(g),
		agentCommand(g),
		demo.Command(g),
		initCommand(g),
		secretCommand(g),

		statusCommand(g),
		workersCommand(g),
		replicasCommand(g),
		floatingIPsCommand(g),
		certificatesCommand(g),
		requestsCommand(g),
		whyCommand(g),
		eventsCommand(g),
		contextsCommand(g),
		hostsCommand(g),
		healthCommand(g),

		deploy.DrainCommand(g),
		deploy.HoldCommand(g),
		deploy.ReleaseCommand(g),
		deploy.RolloutCommand(g),
		cacheCommand(g),

		replay.Command(g),

		configcmd.Command(g),
		reloadCommand(g),
		restartCommand(g),
		tokensCommand(g),
		upgradeCommand(g),
		backupCommand(g),
		restoreCommand(g),
		migrateCommand(g),
		compareCommand(g),
		doctorCommand(g),
		profileCommand(g),
		recoverCommand(g),
		versionCommand(g),
		checkLogCommand(g),
	)
	addListCommands(root)
	addCompletions(g, root)
	wrapArgs(root)
	setUpHelp(root)
	return root
}

// flagSynonyms maps names that users may try to the flag with that meaning.
var flagSynonyms = map[string]string{
	"from": "since", "to": "until",
	"cookie": "affinity-cookie", "session-cookie": "affinity-cookie",
	"hosts": "alias", "contexts": "context", "workers": "worker",
}

// suggestFlags returns the synonym of an unknown flag, and the flags that start with its name, such as
// --config for -c.
func suggestFlags(c *cobra.Command, err error) (names []string) {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return nil
	}
	typed := unknown.GetSpecifiedName()
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && (strings.HasPrefix(f.Name, typed) || f.Name == flagSynonyms[typed]) {
			names = append(names, "--"+f.Name)
		}
	})
	return names
}

// wrapArgs turns cobra's errors about arguments, conflicting flags and unknown commands into usage errors.
func wrapArgs(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(cmd *cobra.Command, args []string) error {
			if err := cmd.ValidateFlagGroups(); err != nil {
				return exit.Usage(err)
			}
			err := check(cmd, args)
			switch {
			case err == nil:
				return nil
			case len(args) > 0 && len(cmdutil.SuggestCommands(cmd, args[0])) > 0:
				return exit.Usage(cmdutil.UnknownCommand(cmd, args))
			}
			return exit.Usage(err)
		}
	}
	for _, sub := range c.Commands() {
		wrapArgs(sub)
	}
}
