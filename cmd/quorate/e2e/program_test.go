package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testcert"
)

// Root is the root directory of the repository.
const root = "../../.."

// Run runs quorate, expects exit code 0 and returns the standard output.
func output(t testing.TB, args ...string) string {
	t.Helper()
	return outputOf(t, 0, args...)
}

// RunWithExitCode is like Run but expects the given exit code.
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

// WriteCertificate writes a new certificate for names and returns the paths of the certificate and
// its key.
func certificate(t testing.TB, names ...string) (cert, key string) {
	t.Helper()
	cert, key, err := testcert.New(names...).Write(t.TempDir(), "cert")
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}
