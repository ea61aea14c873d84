package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
	"github.com/quorate/quorate/test/shelltest"
)

func connectionWith(t *testing.T, flags ...string) cmdutil.Connection {
	cmd := mustFindCommand(rootCommand(new(cmdutil.Globals)), "status")
	if err := cmd.ParseFlags(flags); err != nil {
		t.Fatal(err)
	}
	return cmdutil.ConnectionOf(cmd)
}

func TestSuggestionsReceiveTheConnectionFlags(t *testing.T) {
	c := connectionWith(t, "--addr", "https://me:secret@lb1,lb2", "--token-file", "my token", "-o", "json")
	for _, pattern := range []string{ // ^ marks the place of the flags
		"Run `quorate status^`, and then `quorate rollout finish /shop^`.",
		"To release: quorate release 'a ` && -- b' --context /shop^\nTo reset: quorate workers weight w1 100%^\n",
		"To release: quorate release^ -- -x",
		"`quorate rollout rollback /a^ && quorate rollout finish /a^`",
		"`quorate workers roll^ -- sh -c 'echo: quorate status'`",
		"steps:\n  quorate status --wait 60s^\n",
		"and 3 more; see quorate workers^",
		"run quorate init^ on one replica, or set it with quorate config apply^.",
		"`quorate replay state`, `quorate tokens generate` and `quorate status --addr lb3`",
		`hold by ops ("later: quorate release w1")`,
		"hold by ops (\"later\n  quorate release w1\").\nTo release: quorate release w1^",
		"w\"1: hold by ops.\nTo release: quorate release 'w\"1'^",
		"quorate: warning: quorate sets the cookie when quorate requests it",
	} {
		text := strings.ReplaceAll(pattern, "^", "")
		clitest.WantText(t, c.AddToSuggestions(text), strings.ReplaceAll(pattern, "^", " --addr https://lb1,lb2 --token-file 'my token'"))
		clitest.WantText(t, connectionWith(t).AddToSuggestions(text), text)
	}
	clitest.WantText(t, c.AddToSuggestions("run `quorate reload` on each"), "run `quorate reload --addr HOST:PORT --token-file 'my token'` on each")
}

func TestSuggestionsSurviveWrapping(t *testing.T) {
	c := connectionWith(t, "--addr", "lb1")
	const text = "First run quorate init on one replica, and `quorate why URL`. To list them: quorate requests --id 7"
	for width := range len(text) {
		wrapped := c.AddToSuggestions(strings.Join(textfmt.Wrap(text, width), "\n  "))
		clitest.WantText(t, strings.ReplaceAll(wrapped, "\n  ", " "), c.AddToSuggestions(text))
	}
}

func TestEveryClientFlagButTheOutputFormatIsPassedOn(t *testing.T) {
	cmd := new(cobra.Command)
	new(cmdutil.Globals).AddClientFlags(cmd)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "output" && !slices.Contains(cmdutil.ConnectionFlags, f.Name) {
			t.Errorf("connectionFlags lacks %s", f.Name)
		}
	})
}

func TestPastedCommandReachesTheSameCluster(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t)
	path := "/" + strings.Repeat("long", 20)
	addWorkers(t, s, path, "", "w1")
	runAgainst(s, "hold w1 --context "+path).want(t, 0)
	if output := runAgainst(s, "status -o json").stdout; strings.Contains(output, "--addr") {
		t.Errorf("the JSON output was changed: %s", output)
	}
	status := runAgainst(s, "status").stdout
	printed := regexp.MustCompile(`To release: quorate (.* --addr .*)`).FindStringSubmatch(status)
	if printed == nil {
		t.Fatal(status)
	}
	run(shelltest.Words(t, printed[1]), nil, t.Output(), t.Output())
	wantHolds(t, s, "w")
}

func TestOperatorsTextReceivesNoConnectionFlags(t *testing.T) {
	t.Parallel()
	const reason = "check with quorate hosts first, then `quorate hosts`, and once all of that is done: quorate hosts"
	s := servertest.Start(t)
	addWorkers(t, s, "/shop", "", "w1", "w2", "w3")
	settings, backup := filepath.Join(t.TempDir(), "shared.yaml"), filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(settings, []byte("shared: {rules: [{response_headers: {set: {X-Hint: run quorate hosts}}}]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantUnedited := func(r commandResult) {
		t.Helper()
		if output := r.stdout + r.stderr; !strings.Contains(output, "quorate hosts") || strings.Contains(output, "hosts --addr") {
			t.Errorf("%s:\n%s", r.command, output)
		}
	}
	wantUnedited(runAgainst(s, "config apply", settings, "--reason", reason))
	runAgainst(s, "hold w1", "--reason", reason).want(t, 0)
	for _, command := range []string{"status", "workers", "workers w1", "events", "config history", "config history --diff", "release w1 --dry-run"} {
		wantUnedited(runAgainst(s, command))
	}
	wantUnedited(runAgainst(s, "workers roll --context /shop", "--", os.Args[0], "-test.list=^$"))
	runAgainst(s, "backup", backup).want(t, 0)
	runAgainst(s, "release w1").want(t, 0)
	wantUnedited(runAgainst(s, "restore --dry-run", backup))
}
