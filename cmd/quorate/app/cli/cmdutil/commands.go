package cmdutil

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
)

// The groups of commands on the first help page.
const (
	GroupStart    = "start"
	GroupInspect  = "look"
	GroupChange   = "change"
	GroupHistory  = "history"
	GroupCluster  = "cluster"
	GroupMaintain = "maintain"
)

// UnknownCommand rejects the arguments of a command that has only subcommands, and suggests similar commands.
func UnknownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	suggestion := ""
	if similar := SuggestCommands(root, args[0]); len(similar) > 0 {
		suggestion = "; did you mean " + strings.Join(similar, " or ") + "?"
	}
	return fmt.Errorf("unknown command %q for %q%s", args[0], root.CommandPath(), suggestion)
}

// SuggestCommands returns the subcommands that the user may have meant. A command that lists the
// name in SuggestFor is the only result, because a similar name can mean the opposite, as "drain"
// does for "undrain". A top-level command that was typed as a subcommand has its full name.
func SuggestCommands(parent *cobra.Command, name string) []string {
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

// InterruptibleCommand wraps run so that SIGTERM and Ctrl-C stop the command even while it reads or
// checks files, which can be large or on an unresponsive disk.
func InterruptibleCommand(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return output.Interruptible(cmd.Context(), func() error { return run(cmd, args) })
	}
}
