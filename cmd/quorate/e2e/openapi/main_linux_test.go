//go:build check

// Package openapi tests the admin API against the OpenAPI description that it serves, with
// independent tools. Run it with `make suite NAME=check-api`.
package openapi

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// isolatedVariable is set in the process that runs in the new network namespace.
const isolatedVariable = "QUORATE_TEST_ISOLATED"

// TestMain runs the tests in a network namespace that has only a loopback interface, because
// generated requests can make a replica connect to any address.
func TestMain(m *testing.M) {
	flag.Parse()
	runsTests := flag.Lookup("test.list").Value.String() == ""
	if runsTests && os.Getenv(isolatedVariable) == "" {
		fmt.Fprintln(os.Stderr, "cannot create a network namespace:", restartIsolated())
		os.Exit(1)
	}
	e2ekit.Main(m)
}

// restartIsolated replaces this process by one in a new network namespace. It returns only if that
// fails.
func restartIsolated() error {
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return err
	}
	args := append([]string{"unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)
	return syscall.Exec(unshare, args, append(os.Environ(), isolatedVariable+"=1"))
}

// tools runs the Python programs that `.ci/install api` installs, in a temporary directory.
type tools struct {
	t        *testing.T
	bin      string // the directory of the programs
	testdata string
	dir      string
	env      []string
}

// newTools returns tools that call the admin API at url. The token can be empty.
func newTools(t *testing.T, url, token string) *tools {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	testdata, err := filepath.Abs("testdata")
	if err != nil {
		t.Fatal(err)
	}
	bin, dir := filepath.Join(cache, "quorate", "openapi-tools", "bin"), t.TempDir()
	return &tools{t: t, bin: bin, testdata: testdata, dir: dir, env: []string{
		"PATH=" + bin + ":" + os.Getenv("PATH"),
		"HOME=" + dir,
		"PYTHONPATH=" + dir + ":" + testdata,
		"PYTHONDONTWRITEBYTECODE=1",
		"PYTHONHASHSEED=0",
		"QUORATE_URL=" + url,
		"QUORATE_TOKEN=" + token,
	}}
}

// try runs a program, and returns its standard output and standard error.
func (p *tools) try(program string, args ...string) (string, error) {
	cmd := exec.CommandContext(p.t.Context(), filepath.Join(p.bin, program), args...)
	cmd.Dir, cmd.Env = p.dir, p.env
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// run is like try, but ends the test if the program fails.
func (p *tools) run(program string, args ...string) string {
	p.t.Helper()
	output, err := p.try(program, args...)
	if err != nil {
		p.t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
	return output
}
