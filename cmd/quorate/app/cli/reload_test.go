package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/servertest"
)

func TestReloadReportsWhatItApplied(t *testing.T) {
	t.Parallel()
	accessLog := filepath.Join(t.TempDir(), "access.log")
	s := servertest.Start(t, "access_log.enabled=true", "access_log.output="+accessLog)
	if err := os.Rename(accessLog, accessLog+".1"); err != nil {
		t.Fatal(err)
	}
	const unchanged = `{"changed":[],"needs_restart":[]}`
	for _, step := range []struct {
		settings []string
		command  string
		code     int
		want     string
	}{
		{nil, "reload -o json", 0, unchanged},
		{[]string{"log.level=debug", "log.output=stdout"}, "reload", 3, "not all of it is in effect.\nApplied: log.level\nNeeds a restart: log.output\n"},
		{[]string{"log.level=loud"}, "reload", 1, "log.level"},
		{[]string{"log.level=debug"}, "reload -o json", 0, unchanged}, // the failed reload changed nothing
		{[]string{"log.level=debug", "shared.no_context_status=410"}, "reload", 3, "Not applied: shared.no_context_status\n"},
		{[]string{"shared.no_context_status=410"}, "reload -o json", 3, `"ignored_shared"`},
		{[]string{"log.level=loud"}, "reload --logs", 0, "Log files reopened.\n"},
	} {
		s.EditConfig(step.settings...)
		runAgainst(s, step.command).want(t, step.code, step.want)
	}
	if _, err := os.Stat(accessLog); err != nil {
		t.Errorf("the access log was not reopened: %v", err)
	}
}
