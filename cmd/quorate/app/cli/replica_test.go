package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

// This file has the helpers of the tests that run commands against a real replica.

// commandResult is the outcome of a command line.
type commandResult struct {
	command        string
	code           int
	stdout, stderr string
}

// runAgainst runs a command line against a replica. The further arguments can contain spaces.
func runAgainst(s *servertest.Server, command string, more ...string) commandResult {
	var stdout, stderr strings.Builder
	args := slices.Concat(strings.Fields(command), []string{"--addr", s.Admin}, more)
	code := run(args, strings.NewReader(""), &stdout, &stderr)
	return commandResult{command, code, stdout.String(), stderr.String()}
}

// want stops the test unless the command has the exit code, and its output contains each text.
func (r commandResult) want(t *testing.T, code int, texts ...string) commandResult {
	t.Helper()
	output := r.stdout + r.stderr
	isMissing := func(text string) bool { return !strings.Contains(output, text) }
	if r.code != code || slices.ContainsFunc(texts, isMissing) {
		t.Fatalf("%s: exit code %d, want %d and %q:\n%s", r.command, r.code, code, texts, output)
	}
	return r
}

// decode stores the JSON output of a successful command in the value that into points to.
func (r commandResult) decode(t *testing.T, into any) {
	t.Helper()
	r.want(t, 0)
	if err := json.Unmarshal([]byte(r.stdout), into); err != nil {
		t.Fatalf("%s: %v:\n%s", r.command, err, r.stdout)
	}
}

// addWorkers registers workers of one application, and returns the functions that stop them.
func addWorkers(t *testing.T, s *servertest.Server, path, domain string, names ...string) map[string]func() {
	t.Helper()
	stop := map[string]func(){}
	for _, name := range names {
		stop[name] = s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{path}, Domain: domain})
	}
	return stop
}

// wantHolds checks the drains and holds of the workers whose names start with prefix. Each is given
// as a worker's name, followed by the context path if it has one.
func wantHolds(t *testing.T, s *servertest.Server, prefix string, want ...string) {
	t.Helper()
	var got []string
	for _, h := range s.Status(t).Workers.Holds {
		if strings.HasPrefix(h.Route, prefix) {
			got = append(got, h.Route+h.Context)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("out of service: %q, want %q", got, want)
	}
}
