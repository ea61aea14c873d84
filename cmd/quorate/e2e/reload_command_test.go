package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/localcluster"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
)

func TestReloadCommandReportsTheResult(t *testing.T) {
	t.Parallel()
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.ExpectedError = "configuration not reloaded"
	c.StartAll()
	r := c.Replicas[0]
	original, err := os.ReadFile(r.File)
	c.Must(err)
	c.Must(os.Rename(r.AccessLog, r.AccessLog+".1"))
	for _, step := range []struct {
		log, args string // the added lines of the log section, and the command line
		code      int
		want      string
	}{
		{"", "reload -o json", 0, `{"changed":[],"needs_restart":[]}`},
		{"  level: debug\n  output: stdout\n", "reload", 0, "Configuration reloaded.\nApplied: log.level\nNeeds a restart: log.output\n"},
		{"  level: loud\n", "reload", 1, "log.level"},
		{"  level: debug\n", "reload -o json", 0, `{"changed":[],"needs_restart":[]}`}, // the failed reload changed nothing
		{"  level: loud\n", "reload --logs", 0, "Log files reopened.\n"},
	} {
		c.WriteFile(r.File, strings.Replace(string(original), "\nlog:\n", "\nlog:\n"+step.log, 1))
		if code, stdout, stderr := c.RunCLI(0, strings.Fields(step.args)...); code != step.code || !strings.Contains(stdout+stderr, step.want) {
			t.Errorf("%s with %q: exit %d, want %d and %q:\n%s%s", step.args, step.log, code, step.code, step.want, stdout, stderr)
		}
	}
	if _, err := os.Stat(r.AccessLog); err != nil {
		t.Errorf("the access log was not reopened: %v", err)
	}
}
