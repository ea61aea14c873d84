package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/agent"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/test/clitest"
)

func TestAgentErrorsNameTheFlag(t *testing.T) {
	t.Setenv("QUORATE_AGENT_MCMP", "127.0.0.1:1")
	t.Setenv("QUORATE_AGENT_PORT", "1")
	for args, want := range map[string]string{
		"--port 70000":                                  "--port: 70000",
		"--mcmp lb1/secret":                             "a token belongs in --token-file",
		"--mcmp lb1:x":                                  `--mcmp: "lb1:x"`,
		"--context shop":                                "--context",
		"--context /shop/*":                             "--context",
		"--alias a/b":                                   "--alias",
		"--name a,b":                                    "--name",
		"--host lb1:80":                                 `--host: "lb1:80"`,
		"--scheme h2":                                   `--scheme: "h2"`,
		"--ready health":                                `--ready: "health"`,
		"--scheme ajp --ready /health":                  `--ready: "/health"`,
		"--scheme ajp --ready grpc":                     `--ready: "grpc:"`,
		"--ready grpc://localhost:9090":                 "grpc or grpc:SERVICE",
		"--ready http://me:secret@localhost/":           "must not contain credentials",
		"--scheme tcp":                                  `--balancer: "": is required for a TCP worker`,
		"--scheme tcp --balancer db --context /x":       "--context: [/x]: applies only to HTTP",
		"--scheme tcp --balancer db --alias db.example": "--alias: [db.example]: applies only to HTTP",
		"--scheme tcp --ready /health":                  `--ready: "/health"`,
		"--scheme tcp --ready grpc":                     `--ready: "grpc:"`,
		"--scheme tcp --load /load":                     `--load: "/load"`,
		"--scheme tcp --idle 5s":                        "a TCP worker has no sessions",
		"--load 101":                                    `--load: "101"`,
		"--load cpu":                                    "--load cpu requires a command",
		"--idle 30m":                                    "--stop-timeout: 25s: must be longer than --idle (30m0s)",
		"--token-file missing":                          "--token-file",
		"java -jar shop.jar":                            "put -- before the command",
		"-- no-such-program":                            "cannot start the command",
	} {
		var out bytes.Buffer
		if code := run(append([]string{"agent"}, strings.Fields(args)...), nil, &out, &out); code != 2 || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "secret") {
			t.Errorf("%s: exit %d: %s", args, code, &out)
		}
	}
	t.Setenv("QUORATE_AGENT_STOP_TIMEOUT", "30")
	var out bytes.Buffer
	if code := run([]string{"agent"}, nil, &out, &out); code != 2 || !strings.Contains(out.String(), "QUORATE_AGENT_STOP_TIMEOUT") {
		t.Errorf("exit %d: %s", code, &out)
	}
}

func TestAgentUsesTheFirstTokenOfItsFile(t *testing.T) {
	const invalid = "--token-file: ...:1: must be a token without spaces, / or ?"
	for content, want := range map[string]string{
		"ONE\nTWO\n":               "ONE",
		"# shop\n!~ balancer=shop": "!~",
		"":                         "--token-file: ... contains no token",
		"\nONE balancer=a b":       "--token-file: ...:2: must be TOKEN balancer=NAME, ...",
		"open sesame":              invalid,
		"a/b":                      invalid,
		"a?b":                      invalid,
		"größe":                    invalid,
	} {
		g := &cmdutil.Globals{}
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, _, err := agentCredentials(g, file)
		if err != nil {
			got = err.Error()
		}
		clitest.WantText(t, got, want)
	}
}

func TestAgentIgnoresTheAdminTokenFile(t *testing.T) {
	args := strings.Fields("agent --mcmp 127.0.0.1:1 --port 1 -- no-such-program")
	for variable, want := range map[string]string{
		"QUORATE_TOKEN_FILE":       "cannot start the command",
		"QUORATE_AGENT_TOKEN_FILE": "--token-file",
	} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, filepath.Join(t.TempDir(), "missing"))
			var out bytes.Buffer
			run(args, nil, &out, &out)
			if !strings.Contains(out.String(), want) {
				t.Errorf("got %q, want %q", &out, want)
			}
		})
	}
}

func TestAgentDerivesTheContextOfATCPWorker(t *testing.T) {
	a := agent.Config{Name: "db-1", Scheme: "tcp", Balancer: "db", Contexts: []string{"/"}, Aliases: []string{defaultAgentAlias}}
	if err := normalizeAgentWorker(&a); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(a.Contexts, a.Aliases); got != "[/tcp:db] [*]" {
		t.Errorf("got %s", got)
	}
}
