package e2ekit

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

// Root is the absolute path of the repository.
var Root = findRoot()

// findRoot returns the closest ancestor of the working directory that contains go.mod.
func findRoot() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			panic("the end-to-end tests must run inside the repository")
		}
		dir = parent
	}
}

// Run runs quorate, expects exit code 0 and returns the standard output.
func Run(t testing.TB, args ...string) string {
	t.Helper()
	return RunWithExitCode(t, 0, args...)
}

// RunWithExitCode is like Run but expects the given exit code.
func RunWithExitCode(t testing.TB, code int, args ...string) string {
	t.Helper()
	cmd := exec.Command(Binary, args...)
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
// its key. The certificate has one of its 90 days left, so the status reports it as expiring.
func WriteCertificate(t testing.TB, names ...string) (cert, key string) {
	t.Helper()
	end := time.Now().Add(24 * time.Hour)
	cert, key, err := testcert.NewBetween(end.AddDate(0, 0, -90), end, names...).Write(t.TempDir(), "cert")
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}
