package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/testenv"
)

func TestCommandsBlockedOnFileCanBeInterrupted(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, command := range []string{"config apply", "config check", "config print --effective --config", "migrate"} {
		// Each command has its own pipe, because an interrupted one can still have it open.
		pipe := fmt.Sprint("pipe", i)
		testenv.Mkfifo(t, pipe)
		args := command + " " + pipe
		ctx, cancel := context.WithCancel(t.Context())
		root := rootCommand(&cmdutil.Globals{Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{}})
		root.SetArgs(strings.Fields(args))
		ended := make(chan error, 1)
		go func() { ended <- root.ExecuteContext(ctx) }()
		end, err := os.OpenFile(pipe, os.O_WRONLY, 0) // blocks until the command opens the pipe
		if err != nil {
			t.Fatal(err)
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", args, err)
		}
		// The interrupted command reads on in the background. A syntax error ends it; after a valid
		// file, `config check` would open the pipe again and wait for a writer forever.
		if _, err := end.WriteString("{"); err != nil {
			t.Error(err)
		}
		end.Close()
	}
}

// A build server does not have the files that a configuration refers to.
func TestConfigCheckCanSkipReferencedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	// Without this, the preview of a valid file would ask whatever listens on the default port.
	notAReplica := httptest.NewServer(http.NotFoundHandler())
	defer notAReplica.Close()
	t.Setenv("QUORATE_ADDR", notAReplica.URL)
	const text = `
cluster: {secret_file: absent/secret, bootstrap_expect: 3, join: ["lb1:7301"]}
admin: {tokens_file: absent/tokens}
acme: {eab_key_file: absent/eab}
traffic:
  listeners:
    - address: ":8443"
      tls: {cert_file: absent/cert.pem, key_file: absent/key.pem, client_auth: request, client_ca_file: absent/ca.pem, client_crl_file: absent/crl.pem}
`
	if err := os.WriteFile("q.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, want := range map[string]int{"": 2, "--no-files": 0, "--no-files --set cluster.bootstrap_expect=4": 2} {
		var output bytes.Buffer
		if code := run(strings.Fields("config check q.yaml "+flags), nil, &output, &output); code != want {
			t.Errorf("with %q: exit code %d, want %d:\n%s", flags, code, want, &output)
		}
	}
}

func TestApplyRejectsOversizedFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("q.yaml", bytes.Repeat([]byte("#\n"), config.MaxFile), 0o600); err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	if code := run([]string{"config", "apply", "q.yaml", "--addr", "127.0.0.1:1"}, nil, &said, &said); code != 2 || said.String() != "quorate: config apply: read q.yaml: larger than 4 MiB\n" {
		t.Errorf("%d %s", code, said.String())
	}
}

func TestConfigCommandsReportTheirEffect(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"local.yaml":  "replica: {name: lb1}",
		"shared.yaml": "shared: {voters: 5}",
		"excess.yaml": "shared: {limits: {contexts_per_worker: 1}, workers: [{name: w1, url: 'http://app.example:80', contexts: [/a, /b]}]}",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// A second request would be refused.
	same := clitest.Stubs{clitest.On(api.ChangeSettings, "{}", 409)}
	differs := clitest.Stubs{clitest.On(api.ChangeSettings, api.Settings{Changes: []api.SettingChange{{Key: "shared.voters", From: "3", To: "5"}}}, 409)}
	const change = "shared.voters   3 -> 5\n"
	runStubbed(t, []stubbedCommand{
		{"config check excess.yaml", nil, 2, "...2 contexts exceed shared.limits.contexts_per_worker...\nexcess.yaml: 1 error\n"},
		{"config apply local.yaml --prune", nil, 2, "quorate: local.yaml contains no shared settings, so --prune would reset all of them\n...\n"},
		{"config apply local.yaml", same, 0, "quorate: warning: local.yaml contains no shared settings...\nNo change.\n"},
		{"config apply shared.yaml --prune", differs, 0, change},
		{"config apply shared.yaml --dry-run", differs, 3, change},
		{"config apply shared.yaml --dry-run", same, 0, "No change.\n"},
		{"config revert --to 7 --dry-run", differs, 3, change},
		{"config revert --to 7", same, 0, "No change.\n"},
		{"config revert --to 7", differs, 1, "\nquorate: config revert: nothing was changed\n  Use --yes to confirm without a terminal\n"},
		{"config print --cluster --at 7", clitest.Stubs{clitest.On(api.GetSettings, clitest.IfSent("at=7", api.SharedKeys{Index: 7}))}, 0, "# ... at index 7. ...\nshared: {}\n"},
		{"config history", clitest.Stubs{clitest.On(api.GetSettingsHistory, api.SettingsHistory{Start: &api.Moment{Index: 7, Time: now}})}, 0,
			"... no change of the shared settings.\nEarlier changes are not listed.\nThis replica's history starts at index 7, 2026-11-...\n"},
	})
}

func TestEffectiveWindowBudgetFollowsTheMemoryLimit(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "1GiB")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	for flags, want := range map[string]string{"": "128MiB", "--set traffic.http2.window_budget=200MiB": "200MiB"} {
		var output strings.Builder
		run(strings.Fields("config print --effective "+flags), nil, &output, &output)
		if !strings.Contains(output.String(), "window_budget: "+want) {
			t.Errorf("%q: the budget is not %s:\n%s", flags, want, &output)
		}
	}
}
