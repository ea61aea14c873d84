// Package testkit provides the test helpers shared by raftnode and its internal packages.
package testkit

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/panictest"
	"github.com/quorate/quorate/test/testenv"
)

// Slowdown is the factor by which tests stretch their timeouts, including Raft's own.
var Slowdown = ifRace(2, 1)

// Timeout is how long any operation may take on a busy host.
var Timeout = time.Duration(Slowdown) * testenv.Timeout

// parallel is the number of concurrent tests on a small host. Most tests wait for an election or a
// timeout, so it can exceed the number of CPUs. The race detector needs a lower number, because its
// CPU overhead would keep the clusters from electing leaders.
var parallel = ifRace(2, 6)

func ifRace(with, without int) int {
	if testenv.Race {
		return with
	}
	return without
}

// Eventually is like testenv.Eventually, but waits for up to Timeout.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	testenv.EventuallyWithin(t, Timeout, what, condition)
}

// childEnv is the environment variable that makes the test binary run a command instead of the
// tests.
const childEnv = "QUORATE_TEST_CHILD"

// Main runs the tests of a package and fails if they leak goroutines. It chooses the parallelism
// unless -parallel is given. In a process started by Child, it runs the requested function from the
// commands map instead.
func Main(m *testing.M, commands map[string]func(args []string) error) {
	if line := os.Getenv(childEnv); line != "" {
		args := strings.Split(line, "|")
		if err := commands[args[0]](args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	flag.Parse()
	if given := flag.Lookup("test.parallel"); given.Value.String() == given.DefValue && runtime.GOMAXPROCS(0) < 6 {
		_ = flag.Set("test.parallel", strconv.Itoa(parallel))
	}
	goleak.VerifyTestMain(panictest.Guard(m))
}

// Child returns a subprocess that runs one of the commands passed to Main, for code that may crash
// or be killed.
func Child(command string, args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+strings.Join(append([]string{command}, args...), "|"))
	return cmd
}

// CheckLog adapts a log corruption check to a command for Main.
func CheckLog(check func(path string, thorough bool) error) func(args []string) error {
	return func(args []string) error { return check(args[0], args[1] == "true") }
}

// CheckLogInChild returns a function that runs the "check-log" command in a subprocess, because
// bbolt can crash on a corrupt file. If the command fails, the function returns the given sentinel
// error, wrapped with the first line of the output.
func CheckLogInChild(damaged error) func(path string, thorough bool) error {
	return func(path string, thorough bool) error {
		if out, err := Child("check-log", path, fmt.Sprint(thorough)).CombinedOutput(); err != nil {
			first, _, _ := strings.Cut(string(out), "\n")
			return fmt.Errorf("%w: %s", damaged, first)
		}
		return nil
	}
}
