package cli

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/golden"
)

const referenceIntro = `# CLI reference

<!-- Generated from the commands: go test ./cmd/quorate/app/cli -run TestCLIReference -rewrite -->

This page describes every quorate command and flag. Exit codes are listed in the [API reference](api.md#exit-codes).

A command that is named after a plural noun, such as ` + "`quorate workers`" + `, prints a list, and so does ` + "`quorate rollout`" + `.
Each also accepts the subcommand ` + "`list`" + `, with the same flags. Shell completion gets names from the replica at
` + "`--addr` or `QUORATE_ADDR`" + `. Commands prompt only on a terminal.

## Global flags

Every command accepts ` + "`--help` and `--no-color`" + `. Each command lists which of the following groups it accepts.
Uppercase names in parentheses are environment variables.
TIME is ` + history.MomentHelp + ".\n"

// flagGroup is a set of flags that several commands share. The reference lists them once.
type flagGroup struct {
	name  string
	flags *pflag.FlagSet
}

func sharedFlagGroups() []flagGroup {
	group := func(name string, add func(*cobra.Command)) flagGroup {
		c := new(cobra.Command)
		add(c)
		return flagGroup{name, c.Flags()}
	}
	g := new(cmdutil.Globals)
	return []flagGroup{
		group("Output", g.AddOutputFlag),
		group("Connection", g.AddClientFlags),
		group("Configuration", g.AddConfigFlags),
		group("Pager", g.AddPagerFlag),
		group("Filter", new(cmdutil.EventFilter).AddFlags),
		group("Target", flagsOfBoth("hold", "release")),
		group("Drain and hold", flagsOfBoth("hold", "drain")),
		group("Request", new(cmdutil.RequestFlags).AddFlags),
	}
}

// flagsOfBoth returns a function that adds the flags that two commands have with the same meaning.
func flagsOfBoth(first, second string) func(*cobra.Command) {
	root := rootCommand(new(cmdutil.Globals))
	others := mustFindCommand(root, second).Flags()
	return func(c *cobra.Command) {
		mustFindCommand(root, first).Flags().VisitAll(func(f *pflag.Flag) {
			if other := others.Lookup(f.Name); other != nil && other.Usage == f.Usage {
				c.Flags().AddFlag(f)
			}
		})
	}
}

// acceptedBy reports whether a command has all flags of the group, with the same meaning.
func (g flagGroup) acceptedBy(c *cobra.Command) bool {
	all := true
	g.flags.VisitAll(func(f *pflag.Flag) {
		own := c.LocalFlags().Lookup(f.Name)
		all = all && own != nil && own.Usage == f.Usage
	})
	return all
}

// flagTable formats the flags that are not yet in the listed set, and adds them to that set.
func flagTable(flags *pflag.FlagSet, listed map[string]bool) string {
	rest := pflag.NewFlagSet("", pflag.ContinueOnError)
	rest.SortFlags = flags.SortFlags
	flags.VisitAll(func(f *pflag.Flag) {
		if !listed[f.Name] {
			listed[f.Name] = true
			short := *f
			short.Usage = strings.TrimSuffix(f.Usage, ": "+history.MomentHelp) // the introduction of docs/cli.md already explains the time syntax
			rest.AddFlag(&short)
		}
	})
	if !rest.HasAvailableFlags() {
		return ""
	}
	return "\n```text\n" + formatFlags(rest, 110) + "```\n"
}

// toMarkdown converts a description: it marks warnings, and formats quoted commands and flags as code.
func toMarkdown(description string) string {
	if strings.ContainsAny(description, "<*") {
		return "```text\n" + description + "\n```"
	}
	description = strings.ReplaceAll(description, "Warning:", "**Warning:**")
	return codeInHelp.ReplaceAllStringFunc(description, func(s string) string { return "`" + strings.Trim(s, `"`) + "`" })
}

var codeInHelp = regexp.MustCompile(`"[^"]+"|--[a-z][a-z-]*|\b[a-z]+(\.[a-z_]{3,})+|~`)

func writeCommandReference(page *strings.Builder, c *cobra.Command, groups []flagGroup) {
	path := strings.Fields(c.CommandPath())
	fmt.Fprintf(page, "\n%s %s\n\n%s.\n", strings.Repeat("#", max(2, len(path))), strings.Join(append(path[:len(path)-1], c.Use), " "), c.Short)
	if c.Long != "" {
		fmt.Fprintf(page, "\n%s\n", toMarkdown(c.Long))
	}
	fmt.Fprintf(page, "\n```sh\n%s\n```\n", strings.ReplaceAll(strings.TrimSpace(c.Example), "\n  ", "\n"))
	listed := map[string]bool{"help": true, "no-color": true}
	var links []string
	for _, g := range groups {
		if g.acceptedBy(c) {
			g.flags.VisitAll(func(f *pflag.Flag) { listed[f.Name] = true })
			name := strings.ToLower(g.name)
			links = append(links, fmt.Sprintf("[%s](#%s-flags)", name, strings.ReplaceAll(name, " ", "-")))
		}
	}
	if helpGroupsOf(c) == nil {
		page.WriteString(flagTable(c.LocalFlags(), listed))
	}
	for _, section := range flagSections(c) {
		if table := flagTable(section.flags, listed); table != "" && helpGroupsOf(c) != nil {
			fmt.Fprintf(page, "\n%s:\n%s", section.title, table)
		}
	}
	if len(links) > 0 {
		fmt.Fprintf(page, "\nGlobal flags: %s.\n", strings.Join(links, ", "))
	}
}

// TestCLIReference checks that docs/cli.md matches the commands. With -rewrite it generates the page.
func TestCLIReference(t *testing.T) {
	for _, name := range []string{"QUORATE_ADDR", "QUORATE_CONFIG", "QUORATE_TOKEN_FILE"} { // these variables would change the flag defaults in the output
		t.Setenv(name, "")
	}
	var page strings.Builder
	page.WriteString(referenceIntro)
	groups, listed := sharedFlagGroups(), map[string]bool{}
	for _, g := range groups {
		fmt.Fprintf(&page, "\n### %s flags\n%s", g.name, flagTable(g.flags, listed))
	}
	for _, c := range slices.DeleteFunc(allCommands(rootCommand(new(cmdutil.Globals))), func(c *cobra.Command) bool {
		return c.Hidden || c.Name() == "help" || c.Name() == "list" || (c.HasParent() && c.Parent().Name() == "completion")
	}) {
		writeCommandReference(&page, c, groups)
	}
	golden.File(t, filepath.Join("..", "..", "..", "..", "docs", "cli.md"), page.String())
}
