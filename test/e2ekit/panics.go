package e2ekit

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
)

// isPanic reports whether a line of a replica's output reports a recovered or a fatal panic.
func isPanic(line string) bool {
	return strings.Contains(line, "request panicked") || strings.Contains(line, "message panicked") || strings.Contains(line, "panic: ")
}

// FailOnPanic fails the test if the output of a replica reports a panic. Cluster and StartServer
// check their replicas themselves.
func FailOnPanic(t testing.TB, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		if isPanic(line) {
			t.Errorf("a replica panicked: %s", line)
		}
	}
}

// StartServer runs quorate with arguments that a Cluster cannot express, and appends its output to
// the log file. When the test ends, the process is killed, and a panic in the log fails the test.
func StartServer(t testing.TB, log string, args ...string) *localcluster.Process {
	t.Helper()
	p, err := localcluster.Start(exec.Command(Binary, args...), log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
		output, err := os.ReadFile(log)
		if err != nil {
			t.Error(err)
		}
		FailOnPanic(t, string(output))
	})
	return p
}
