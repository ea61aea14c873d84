// Package e2ekit provides the helpers that the end-to-end tests share: clusters of real quorate
// processes, workers, clients and MCMP messages. Unless a helper returns an error, it fails the test
// itself. A package that uses e2ekit must call Main from its TestMain.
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

	"github.com/quorate/quorate/internal/base/childproc"
	"github.com/quorate/quorate/internal/testutil/testenv"
)

// Binary is the path of the quorate binary under test: the value of QUORATE_BINARY, or else the
// binary that Main builds.
var Binary = os.Getenv("QUORATE_BINARY")

// Main builds Binary if necessary, runs the tests and checks for leaked goroutines. Under -short it
// skips all tests without building anything.
func Main(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		fmt.Println("skipping the end-to-end tests in short mode")
		return
	}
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

// buildBinary builds quorate, with the race detector if the tests use it, and sets Binary. A
// background shell deletes the binary's temporary directory when the returned function is called or
// the test process exits, even after a test timeout.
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
	args := []string{"build", "-buildvcs=false", "-pgo=off", "-ldflags", "-s -w", "-o", Binary}
	if testenv.Race {
		args = append(args, "-race")
	}
	if out, err := exec.Command("go", append(args, "github.com/quorate/quorate/cmd/quorate")...).CombinedOutput(); err != nil {
		remove()
		return nil, fmt.Errorf("go build: %w\n%s", err, out)
	}
	return remove, nil
}
