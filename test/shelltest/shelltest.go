// Package shelltest runs printed commands through a real shell, for tests.
package shelltest

import (
	"os/exec"
	"strings"
	"testing"
)

// Names are arguments that a shell or a flag parser would alter if they were printed without quoting.
var Names = []string{"app-1", "app 1", "two  spaces", "$(echo 1)", "`echo 1`", "$HOME", "a;echo b", "a&b|c", "*", "~", "#1", "{a,b}",
	"=a", "a!b", "-x", "--help", "größe", "no\u00a0break", "right\u202eleft"}

// Words returns the words into which sh splits a command line, including the program. The program is not run.
func Words(t testing.TB, line string) []string {
	t.Helper()
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Skip("sh is not installed")
	}
	cmd := exec.Command(sh, "-c", `printf '%s\000' `+line)
	cmd.Dir = t.TempDir()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("sh cannot run %s: %v", line, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}
