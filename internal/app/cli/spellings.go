package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A spelling is another name for a command or a flag. It works without a warning, but appears
// neither in help nor in completions.
type spelling struct {
	command    string // the documented command, without "quorate"
	flag       string // the documented flag, or "" if the spelling names the command
	alternates []string
}

// spellings lists every alternate name. That of a command is a top-level command.
var spellings = []spelling{
	{"contexts", "", []string{"applications"}},
	{"replay bisect", "since", []string{"from"}},
	{"replay bisect", "until", []string{"to"}},
	{"replay log", "since", []string{"from"}},
	{"replay log", "until", []string{"to"}},
	{"rollout", "", []string{"rollouts"}},
	{"tokens generate", "", []string{"token"}},
	{"workers add", "affinity-cookie", []string{"cookie", "session-cookie"}},
	{"workers add", "alias", []string{"hosts"}},
	{"workers add", "context", []string{"contexts"}},
	{"workers roll", "worker", []string{"workers"}},
}

// addSpellings makes the commands accept the alternate names.
func addSpellings(root *cobra.Command) {
	for _, s := range spellings {
		c := mustFindCommand(root, s.command)
		for _, alternate := range s.alternates {
			switch {
			case s.flag != "":
				addFlagSpelling(c.Flags(), alternate, s.flag)
			case c.Parent() == root:
				c.Aliases = append(c.Aliases, alternate)
			default:
				root.AddCommand(hiddenCopy(c, alternate))
			}
		}
	}
}

func addFlagSpelling(flags *pflag.FlagSet, alternate, documented string) {
	previous := flags.GetNormalizeFunc()
	flags.SetNormalizeFunc(func(f *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == alternate {
			name = documented
		}
		return previous(f, name)
	})
}

// hiddenCopy returns a hidden command with the behavior and the help page of target.
func hiddenCopy(target *cobra.Command, name string) *cobra.Command {
	c := copyCommand(target, name)
	c.Hidden = true
	c.SetHelpFunc(func(_ *cobra.Command, args []string) {
		target.InitDefaultHelpFlag()
		target.HelpFunc()(target, args)
	})
	return c
}

// copyCommand returns a command that has another name, but the flags and the behavior of target.
func copyCommand(target *cobra.Command, name string) *cobra.Command {
	c := &cobra.Command{
		Use: name, Short: target.Short, Example: target.Example,
		Args:    target.Args,
		PreRunE: target.PreRunE, RunE: target.RunE,
	}
	c.Flags().AddFlagSet(target.Flags())
	return c
}

// mustFindCommand returns the command with a name such as "replay log". It panics if there is none.
func mustFindCommand(root *cobra.Command, name string) *cobra.Command {
	c, rest, err := root.Find(strings.Fields(name))
	if err != nil || len(rest) > 0 {
		panic("no command " + name)
	}
	return c
}
