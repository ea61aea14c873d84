// Package e2ekit provides the helpers that the end-to-end tests share: clusters of real quorate
// processes, workers, clients and MCMP messages. Unless a helper returns an error, it fails the test
// itself. A package that starts replicas with e2ekit must call Main from its TestMain.
//
//	c := e2ekit.StartCluster(t)
//	c.StartWorker("w1", "/shop")
//	c.KillReplica(c.LeaderIndex())
//	status, worker, err := e2ekit.Get(c.Replicas[c.FollowerIndex()].Traffic, "/shop/", "")
package e2ekit

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/internal/childproc"
	"github.com/quorate/quorate/test/testenv"
)

// Binary is the path of the quorate binary under test: the value of QUORATE_BINARY, or else the
// binary that Main builds.
var Binary = os.Getenv("QUORATE_BINARY")

// Main builds Binary if necessary, runs the tests and checks for leaked goroutines.
func Main(m *testing.M) {
	flag.Parse()
	remove := func() {}
	if listOnly := flag.Lookup("test.list").Value.String() != ""; Binary == "" && !listOnly {
		var err error
		if remove, err = buildBinary(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		remove()
		os.Exit(code)
	}))
}

// runMain is the environment variable that makes a test binary behave as quorate.
const runMain = "QUORATE_TEST_RUN_MAIN"

// MainInProcess is like Main for the package of the quorate command, whose main function it takes.
// The test binary then serves as Binary. Nothing else is built, and Go's test cache notices every
// change to the code. Under -short it skips all tests.
func MainInProcess(m *testing.M, main func()) {
	if os.Getenv(runMain) != "" {
		main()
		return
	}
	flag.Parse()
	if testing.Short() {
		fmt.Println("skipping the end-to-end tests in short mode")
		return
	}
	var err error
	if Binary, err = os.Executable(); err == nil {
		err = os.Setenv(runMain, "1")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	Main(m)
}

// RequireBinary returns Binary for a test in a package that does not call Main. Without
// QUORATE_BINARY, it builds a binary for this test.
func RequireBinary(t testing.TB) string {
	t.Helper()
	if Binary != "" {
		return Binary
	}
	path := childproc.BinaryPath(t.TempDir(), "quorate")
	if err := build(path); err != nil {
		t.Fatal(err)
	}
	return path
}

// buildBinary builds quorate and sets Binary. A background shell deletes the binary's temporary
// directory when the returned function is called or the test process exits, even after a test timeout.
func buildBinary() (remove func(), err error) {
	dir, err := os.MkdirTemp("", "quorate-e2e-")
	if err != nil {
		return nil, err
	}
	cleaner := exec.Command("sh", "-c", `read -r _; rm -rf "$0"`, dir)
	cleaner.SysProcAttr = childproc.Detached() // a separate process group, so that Ctrl-C does not kill the shell
	end, err := cleaner.StdinPipe()
	if err == nil {
		err = cleaner.Start()
	}
	if err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	remove = func() {
		end.Close()
		cleaner.Wait()
	}
	Binary = filepath.Join(dir, "quorate")
	if err := build(Binary); err != nil {
		remove()
		return nil, err
	}
	return remove, nil
}

// build builds quorate at path, with the race detector if the tests use it.
func build(path string) error {
	args := []string{"build", "-buildvcs=false", "-ldflags", "-s -w", "-o", path}
	if testenv.Race {
		args = append(args, "-race")
	}
	if out, err := exec.Command("go", append(args, "github.com/quorate/quorate/cmd/quorate")...).CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
}
