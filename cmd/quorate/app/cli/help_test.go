package cli

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
)

// allCommands returns a command and its descendants, each parent before its subcommands.
func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

// helpPage returns the output of `quorate COMMAND --help`.
func helpPage(t *testing.T, command string) string {
	t.Helper()
	var out strings.Builder
	if code := run(append(strings.Fields(command)[1:], "--help"), nil, &out, &out); code != 0 {
		t.Fatalf("%s --help: exit %d: %s", command, code, &out)
	}
	return out.String()
}

// Every help page starts with what the command does, has examples and fits a terminal.
func TestHelpPagesHaveSummaryAndExamples(t *testing.T) {
	commands := allCommands(rootCommand(new(cmdutil.Globals)))
	if len(commands) < 40 {
		t.Errorf("only %d commands were found", len(commands))
	}
	for _, c := range commands {
		name := c.CommandPath()
		page := helpPage(t, name)
		if c.Short == "" || !strings.HasPrefix(page, c.Short+".\n\n") {
			t.Errorf("%s: the help does not start with the summary:\n%s", name, page)
		}
		if !strings.Contains(page, "Examples:\n"+c.Example) || !strings.Contains(c.Example, name) {
			t.Errorf("%s: the help has no example of the command:\n%s", name, page)
		}
		if n := strings.Count(c.Example, "\n") + 1; n < 2 || n > 4 {
			t.Errorf("%s: %d examples, want 2 to 4", name, n)
		}
		for line := range strings.Lines(c.Example) {
			if !strings.HasPrefix(strings.Replace(line, "source <(", "", 1), "  quorate ") {
				t.Errorf("%s: example %q is not a command line", name, line)
			}
		}
		if n := strings.Count(c.Long, "\n") + 1; n > 12 {
			t.Errorf("%s: the description has %d lines, want at most 12", name, n)
		}
		for line := range strings.Lines(page) {
			if n := utf8.RuneCountInString(strings.TrimRight(line, "\n")); n > 80 {
				t.Errorf("%s: %d columns: %s", name, n, line)
			}
		}
	}
}

func TestDangerousCommandsStateTheRisk(t *testing.T) {
	for command, risk := range map[string]string{
		"recover":         "permanently lost",
		"restore":         "are lost",
		"init":            "split brain",
		"replicas remove": "permanently banned",
		"workers remove":  "lose their sessions",
		"config apply":    "are removed",
		"drain":           "lose their sessions",
		"hold":            "lose their sessions",
		"doctor":          "secrets in rules",
		"secret":          "can join the cluster",
	} {
		_, warning, _ := strings.Cut(helpPage(t, "quorate "+command), "\nWarning: ")
		warning, _, _ = strings.Cut(warning, "\n\n")
		if !strings.Contains(strings.ReplaceAll(warning, "\n", " "), risk) {
			t.Errorf("%s: the warning %q does not mention %q", command, warning, risk)
		}
	}
}

func TestTopLevelHelpNamesTheTechnology(t *testing.T) {
	page := helpPage(t, "quorate")
	for _, term := range []string{"mod_cluster", "Raft", "reverse proxy", "load balancer"} {
		if !strings.Contains(page, term) {
			t.Errorf("the help does not mention %q:\n%s", term, page)
		}
	}
}

// The error describes the valid values instead of quoting a strconv error.
func TestInvalidFlagValuesAreExplained(t *testing.T) {
	for args, want := range map[string]string{
		"workers add a --load x":      "for \"--load\" flag: must be an integer\n",
		"why /a --port 70000":         "--port: 70000: must be 1 to 65535\n",
		"config apply f --dry-run=si": "for \"--dry-run\" flag: must be true or false\n",
	} {
		var out, errs strings.Builder
		if code := run(strings.Fields(args), nil, &out, &errs); code != 2 || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: exit %d, %s", args, code, &errs)
		}
	}
}
