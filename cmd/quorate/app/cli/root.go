package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	groupStart    = "start"
	groupInspect  = "look"
	groupChange   = "change"
	groupHistory  = "history"
	groupCluster  = "cluster"
	groupMaintain = "maintain"
)

func rootCommand(g *globals) *cobra.Command {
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
		Args:          unknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return writeVersion(g.stdout)
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&showVersion, "version", false, "show version information")
	root.SetOut(g.stdout)
	root.SetErr(g.stderr)
	root.AddGroup(
		&cobra.Group{ID: groupStart, Title: "Setup commands:"},
		&cobra.Group{ID: groupInspect, Title: "Inspection commands:"},
		&cobra.Group{ID: groupChange, Title: "Traffic control commands:"},
		&cobra.Group{ID: groupHistory, Title: "History commands:"},
		&cobra.Group{ID: groupCluster, Title: "Cluster commands:"},
		&cobra.Group{ID: groupMaintain, Title: "Maintenance commands:"},
	)
	root.SetHelpCommandGroupID(groupMaintain)
	root.SetCompletionCommandGroupID(groupMaintain)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		args := c.Flags().Args()
		if len(args) > 0 && (c == root || len(suggestCommands(c, args[0])) > 0) { // a misspelled command explains the unknown flag
			return usageError{unknownCommand(c, args)}
		}
		if similar := suggestFlags(c, err); len(similar) > 0 {
			return usageError{fmt.Errorf("%w; did you mean %s?", err, strings.Join(similar, " or "))}
		}
		return usageError{err}
	})
	root.PersistentFlags().BoolVar(&g.noColor, "no-color", false, "disable colored output")
	root.AddCommand(
		serveCommand(g),
		agentCommand(g),
		demoCommand(g),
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

		drainCommand(g),
		holdCommand(g),
		releaseCommand(g),
		rolloutCommand(g),

		replayCommand(g),

		configCommand(g),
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
	g.addCompletions(root)
	wrapArgs(root)
	setUpHelp(root)
	return root
}

// unknownCommand rejects the arguments of a command that has only subcommands, and suggests similar commands.
func unknownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	suggestion := ""
	if similar := suggestCommands(root, args[0]); len(similar) > 0 {
		suggestion = "; did you mean " + strings.Join(similar, " or ") + "?"
	}
	return fmt.Errorf("unknown command %q for %q%s", args[0], root.CommandPath(), suggestion)
}

// suggestCommands returns the subcommands that the user may have meant. A command that lists the
// name in SuggestFor is the only result, because a similar name can mean the opposite, as "drain"
// does for "undrain". A top-level command that was typed as a subcommand has its full name.
func suggestCommands(parent *cobra.Command, name string) []string {
	for _, c := range parent.Commands() {
		if slices.Contains(c.SuggestFor, strings.ToLower(name)) {
			return []string{c.Name()}
		}
	}
	var nested []string
	for _, c := range parent.Commands() {
		for _, sub := range c.Commands() {
			if slices.Contains(sub.SuggestFor, strings.ToLower(name)) {
				nested = append(nested, c.Name()+" "+sub.Name())
			}
		}
	}
	if nested != nil {
		return nested
	}
	for _, c := range parent.Root().Commands() {
		if parent.HasSubCommands() && c != parent && c.Name() == name {
			return []string{strconv.Quote(c.CommandPath())}
		}
	}
	parent.SuggestionsMinimumDistance = 2
	return parent.SuggestionsFor(name)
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
				return usageError{err}
			}
			err := check(cmd, args)
			switch {
			case err == nil:
				return nil
			case len(args) > 0 && len(suggestCommands(cmd, args[0])) > 0:
				return usageError{unknownCommand(cmd, args)}
			}
			return usageError{err}
		}
	}
	for _, sub := range c.Commands() {
		wrapArgs(sub)
	}
}
