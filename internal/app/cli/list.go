package cli

import (
	"fmt"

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
		list := copyCommand(parent, "list")
		list.Short = fmt.Sprintf("Same as %q without a subcommand", parent.CommandPath())
		list.Example = fmt.Sprintf("  %s list\n  %[1]s list -o json", parent.CommandPath())
		parent.AddCommand(list)
	}
}
