package cmdutil

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/shelltest"
	"github.com/quorate/quorate/test/testenv"
)

func TestUnreadableFileGetsPermissionAdvice(t *testing.T) {
	testenv.SkipOnWindows(t, "chown")
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, nil, 0); err != nil {
		t.Fatal(err)
	}
	for me, want := range map[string]string{
		"quorate": "User quorate must be able to read it: chown quorate: " + file,
		"ops":     "This command runs as ops, so try it with sudo. User quorate must be able to read it: chown quorate: " + file,
	} {
		all := config.Errors{List: []config.Error{
			{Key: "cluster.secret_file", Value: file, Rule: "other words", IsDenied: true},
			{Key: "cluster.tls.ca_file", Value: file, Rule: "has no PEM certificate"},
		}}
		addPermissionAdvice(all, "quorate", me)
		if got := all.List[0].Advice; got != want {
			t.Errorf("as %s: %q, want %q", me, got, want)
		}
		if got := all.List[1].Advice; got != "" {
			t.Errorf("a file that can be read gets the advice %q", got)
		}
	}
}

func TestPermissionAdviceCanBeCopied(t *testing.T) {
	file := t.TempDir() + "/my $(key).pem"
	_, line, _ := strings.Cut(permissionAdvice(file, "ops", "ops"), "read it: ")
	if got := shelltest.Words(t, line); !slices.Equal(got, []string{"chown", "ops:", file}) {
		t.Errorf("%s: %q", line, got)
	}
}
