package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// runOffline runs a command line that needs no replica.
func runOffline(command string) commandResult {
	var stdout, stderr strings.Builder
	code := run(strings.Fields(command), strings.NewReader(""), &stdout, &stderr)
	return commandResult{command, code, stdout.String(), stderr.String()}
}

func TestReleasedCommandsAndFlagsStillParse(t *testing.T) {
	released, err := os.ReadFile("testdata/commands-0.8.0.txt")
	if err != nil {
		t.Fatal(err)
	}
	root, checked := rootCommand(new(globals)), 0
	for line := range strings.Lines(string(released)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		command, flags, _ := strings.Cut(line, ":")
		c, rest, err := root.Find(strings.Fields(command)[1:])
		if err != nil || len(rest) > 0 {
			t.Errorf("%s: not a command: %q, %v", command, rest, err)
			continue
		}
		c.InheritedFlags() // adds them to c.Flags
		for flag := range strings.FieldsSeq(flags) {
			checked++
			ignoreValue := func(*pflag.Flag, string) error { return nil }
			if err := c.Flags().ParseAll([]string{flag, "value"}, ignoreValue); err != nil {
				t.Errorf("%s: %v", command, err)
			}
		}
	}
	if checked < 500 {
		t.Errorf("only %d flags were checked", checked)
	}
}

func TestAlternateFlagSetsTheDocumentedFlag(t *testing.T) {
	for _, s := range spellings {
		if s.flag == "" {
			continue
		}
		for _, alternate := range s.alternates {
			c := mustFindCommand(rootCommand(new(globals)), s.command)
			err := c.ParseFlags([]string{"--" + alternate, "given"})
			if f := c.Flag(s.flag); err != nil || !f.Changed || !strings.Contains(f.Value.String(), "given") {
				t.Errorf("%s --%s: --%s is %s, %v", s.command, alternate, s.flag, f.Value, err)
			}
		}
	}
}

func TestHelpShowsOnlyDocumentedSpellings(t *testing.T) {
	for _, s := range spellings {
		page := helpPage(t, "quorate "+s.command)
		for _, alternate := range s.alternates {
			forbidden := regexp.MustCompile(`--` + alternate + `\b`)
			if s.flag == "" {
				forbidden = regexp.MustCompile(`Aliases:|(quorate|\n ) ` + alternate + `\b`)
				if got := helpPage(t, "quorate "+alternate); got != page {
					t.Errorf("%s does not have the help of %s:\n%s", alternate, s.command, got)
				}
			}
			if found := forbidden.FindString(page + helpPage(t, "quorate")); found != "" {
				t.Errorf("the help of %s or of quorate contains %q", s.command, found)
			}
		}
	}
}

func TestAlternateCommandRunsWithoutAWarning(t *testing.T) {
	r := runOffline("token ops --role drain").want(t, 0, "\nops drain ")
	if r.stderr != "" {
		t.Errorf("standard error: %s", r.stderr)
	}
}

func TestSpellingOfAnUnknownCommandPanics(t *testing.T) {
	defer func() { wantText(t, recover(), "no command replay absent") }()
	mustFindCommand(rootCommand(new(globals)), "replay absent")
}
