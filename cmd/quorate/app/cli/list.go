package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// listingCommands print a list if they are given no subcommand.
var listingCommands = []string{
	"certificates", "contexts", "events", "floating-ips", "hosts", "replicas", "requests", "rollout", "tokens", "workers",
}

// addListCommands gives each of the listingCommands the subcommand "list", which does the same.
func addListCommands(root *cobra.Command) {
	for _, name := range listingCommands {
		parent := mustFindCommand(root, name)
		list := &cobra.Command{
			Use:     "list",
			Short:   fmt.Sprintf("Same as %q without a subcommand", parent.CommandPath()),
			Example: fmt.Sprintf("  %s list\n  %[1]s list -o json", parent.CommandPath()),
			Args:    parent.Args,
			PreRunE: parent.PreRunE,
			RunE:    parent.RunE,
		}
		list.Flags().AddFlagSet(parent.Flags())
		parent.AddCommand(list)
	}
}

// mustFindCommand returns the command with a name such as "replay log". It panics if there is none.
func mustFindCommand(root *cobra.Command, name string) *cobra.Command {
	c, rest, err := root.Find(strings.Fields(name))
	if err != nil || len(rest) > 0 {
		panic("no command " + name)
	}
	return c
}
