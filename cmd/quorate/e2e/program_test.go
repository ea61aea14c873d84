package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testcert"
)

// root is the folder of the whole project.
const root = "../../.."

// output runs the program and returns what it prints. It must end with exit code 0.
func output(t testing.TB, args ...string) string {
	t.Helper()
	return outputOf(t, 0, args...)
}

// outputOf is output for a program that must end with this exit code.
func outputOf(t testing.TB, code int, args ...string) string {
	t.Helper()
	cmd := exec.Command(binary, args...)
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		t.Errorf("quorate %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, code, out, &complaints)
	}
	return string(out)
}

// certificate writes a new certificate for names, and returns its file and that of its key.
func certificate(t testing.TB, names ...string) (cert, key string) {
	t.Helper()
	cert, key, err := testcert.New(names...).Write(t.TempDir(), "cert")
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}
