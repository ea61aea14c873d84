package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/clitest"
)

// openTerminal returns the user's and the program's side of a new pseudo-terminal.
func openTerminal(t *testing.T) (user, program *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("this machine has no pseudo-terminals:", err)
	}
	t.Cleanup(func() { user.Close() })
	number, err := unix.IoctlGetUint32(int(user.Fd()), unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close() })
	return user, program
}

func TestPromptNeedsATerminalInBothDirections(t *testing.T) {
	_, terminal := openTerminal(t)
	if (&cmdutil.Globals{Stdin: terminal}).CanPrompt() || (&cmdutil.Globals{Stderr: terminal}).CanPrompt() {
		t.Error("one terminal is enough for a prompt")
	}
}

func TestCommandsPromptAndAdviseOnATerminal(t *testing.T) {
	change := api.Settings{Diff: "+voters: 5", Doubts: []string{"too few replicas"}, Changes: []api.SettingChange{{Key: "shared.voters", From: "3", To: "5"}}}
	t.Setenv("QUORATE_ADDR", clitest.Stubs{
		clitest.On(api.ChangeSettings, change),
		clitest.On(api.RemoveReplica, "{}"),
		clitest.On(api.RunDoctor, "{}"),
		clitest.On(api.SearchRequests, requestlog.Result{Requests: []requestlog.Request{{ID: "r1"}}}),
	}.Start(t))
	for _, c := range []struct{ command, stdout, screen string }{
		{"config revert --to 7", "shared.voters   3 -> 5\n", "+voters: 5\nquorate: warning: too few replicas\nApply this change? [y/N] "},
		{"replicas remove lb2", "", "quorate: replicas remove lb2: ...: refused\n"},
		{"replicas remove lb2 --yes -o json", "{}", ""},
		{"recover", "", "quorate: recover: this replica is standalone...\n"},
		{"doctor", "0 ok\n", "\r\x1b[Krunning checks, which can take up to 30s\r\x1b[K"},
		{"requests", "TIME ...\n...\n", "To explain a request: quorate why --id r1\n"},
	} {
		keyboard, stdin := openTerminal(t)
		screen, stderr := openTerminal(t)
		keyboard.WriteString("y\n")
		var stdout strings.Builder
		run(strings.Fields(c.command), stdin, &stdout, stderr)
		stderr.Close()
		shown, _ := io.ReadAll(screen) // a closed terminal ends with an error
		clitest.WantText(t, &stdout, c.stdout)
		clitest.WantText(t, strings.ReplaceAll(string(shown), "\r\n", "\n"), c.screen)
	}
}

func TestFinalizeConfirmsOnlyOnATerminal(t *testing.T) {
	const pending, done = `{"from": 10, "to": 11}`, `{"from": 11, "to": 11}`
	for _, c := range []struct {
		flags, typed string
		response     any
		stdout       string
	}{
		{"", "y\n", pending, "Finalized ...\n"},
		{"", "n\n", pending, ""},
		{"--yes", "n\n", pending, "Finalized ...\n"},
		{"--dry-run", "n\n", clitest.IfSent("dry_run", pending), "Dry run...\n"},
		{"", "n\n", done, "Nothing to finalize: the cluster uses log schema 11.\n"},
		{"", "n\n", `{"from": 7, "to": 7}`, "Nothing to finalize: the cluster uses log schema 7. For log schema 11, first upgrade all replicas to this version.\n"},
	} {
		t.Setenv("QUORATE_ADDR", clitest.Stubs{clitest.On(api.FinalizeUpgrade, c.response)}.Start(t))
		keyboard, terminal := openTerminal(t)
		keyboard.WriteString(c.typed)
		var stdout strings.Builder
		run(strings.Fields("upgrade finalize "+c.flags), terminal, &stdout, terminal)
		clitest.WantText(t, &stdout, c.stdout)
	}
	runStubbed(t, []stubbedCommand{
		{"upgrade finalize", clitest.Stubs{clitest.On(api.FinalizeUpgrade, pending)}, 0, "Finalized ...\n"},
		{"upgrade finalize", clitest.Stubs{clitest.On(api.FinalizeUpgrade, api.Finalized{From: 10, To: 11, ServeWithoutSite: true})}, 0,
			"Finalized ...\nThe finalization sets shared.serve_without_site to true...\n...\n"},
	})
}

func TestPipedOutputSkipsNoConfirmation(t *testing.T) {
	running := api.Status{Replicas: []api.Replica{{Name: "lb2", Reachable: true}}}
	t.Setenv("QUORATE_ADDR", clitest.Stubs{
		clitest.On(api.FinalizeUpgrade, `{"from": 10, "to": 11}`), clitest.On(api.GetStatus, running), clitest.On(api.RemoveReplica, "{}"),
	}.Start(t))
	for _, command := range []string{"upgrade finalize", "replicas remove lb2 -o json"} {
		for flags, want := range map[string]int{"": 1, " --yes": 0} {
			_, stdin := openTerminal(t)
			var output strings.Builder
			code := run(strings.Fields(command+flags), stdin, &output, &output)
			if code != want || strings.Contains(output.String(), "nothing was changed") != (want == 1) {
				t.Errorf("%s%s: exit code %d, want %d:\n%s", command, flags, code, want, &output)
			}
		}
	}
}

func TestRemovalOfARunningReplicaFollowsTheAnswer(t *testing.T) {
	addr, _ := serveMembers(t)
	for answer, continues := range map[string]bool{"y\n": true, "\n": false, "no\n": false} {
		keyboard, stdin := openTerminal(t)
		screen, stderr := openTerminal(t)
		keyboard.WriteString(answer)
		code := run([]string{"replicas", "remove", "lb2", "-o", "json", "--addr", addr}, stdin, io.Discard, stderr)
		stderr.Close()
		shown, _ := io.ReadAll(screen)
		if (code == 0) != continues || !strings.Contains(string(shown), "lb2 (id2) is running") {
			t.Errorf("%q: exit code %d:\n%s", answer, code, shown)
		}
	}
}
