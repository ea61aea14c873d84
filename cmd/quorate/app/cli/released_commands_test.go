package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/clitest"
)

// runOffline runs a command line that needs no replica.
func runOffline(command string) commandResult {
	var stdout, stderr strings.Builder
	code := run(strings.Fields(command), strings.NewReader(""), &stdout, &stderr)
	return commandResult{command, code, stdout.String(), stderr.String()}
}

func TestReleasedCommandsAndFlagsStillParse(t *testing.T) {
	released, err := os.ReadFile("testdata/commands-0.9.0.txt")
	if err != nil {
		t.Fatal(err)
	}
	root, checked := rootCommand(new(cmdutil.Globals)), 0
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

func TestRemovedSpellingsNameTheirReplacement(t *testing.T) {
	for typed, replacement := range map[string]string{
		"applications":                       "contexts",
		"rollouts -o json":                   "rollout",
		"token ops --role drain":             "tokens generate",
		"replay bisect --from 1h":            "--since",
		"replay bisect --to 1h":              "--until",
		"replay log --from 1h":               "--since",
		"replay log --to=1h":                 "--until",
		"workers add api --cookie A":         "--affinity-cookie",
		"workers add api --session-cookie A": "--affinity-cookie",
		"workers add api --hosts a.example":  "--alias",
		"workers add api --contexts /api":    "--context",
		"workers roll --workers w1 -- true":  "--worker",
	} {
		runOffline(typed).want(t, 2, "did you mean "+replacement+"?")
	}
}

func TestFindingAnUnknownCommandPanics(t *testing.T) {
	defer func() { clitest.WantText(t, recover(), "no command replay absent") }()
	mustFindCommand(rootCommand(new(cmdutil.Globals)), "replay absent")
}
