package repocheck

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

// gateMakefile has targets that append their names to bin/ran. The directory bin is ignored.
const gateMakefile = `
first: ## Pass
	echo $@ >>bin/ran
last: ## Pass
	echo $@ >>bin/ran
flaky: ## Fail until it is repaired
	echo $@ >>bin/ran
	test -e bin/repaired
sender: ## Wait for the receiver
	timeout 60 sh -c 'echo $@ >bin/pipe'
receiver: ## Wait for the sender
	timeout 60 cat bin/pipe >>bin/ran
edits: ## Change a file
	echo $@ >>bin/ran
	echo more >>source
`

// A gateClone is a Git repository in which a test runs .ci/gate.
type gateClone struct {
	t           *testing.T
	dir, script string
	env         []string // in addition to PATH
}

func newGateClone(t *testing.T) *gateClone {
	testenv.SkipUnlessLinux(t, "the slow suites")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	readFile(t, ".ci/steps") // the gate sources it
	c := &gateClone{t: t, dir: t.TempDir(), script: scriptPath(t, ".ci/gate")}
	if out, err := c.command("git", "init", "-q").CombinedOutput(); err != nil {
		t.Fatalf("git init: %v\n%s", err, out)
	}
	if err := os.Mkdir(filepath.Join(c.dir, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.write("Makefile", gateMakefile)
	c.write(".gitignore", "/bin/\n")
	c.write("source", "first version\n")
	return c
}

func (c *gateClone) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = c.dir, append([]string{"PATH=" + os.Getenv("PATH")}, c.env...)
	return cmd
}

func (c *gateClone) write(name, text string) {
	c.t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// want runs the gate, and checks its result and that it made the targets in one of the given orders.
// It returns the output.
func (c *gateClone) want(targets string, passes bool, made ...string) string {
	c.t.Helper()
	c.write("bin/ran", "")
	out, err := c.command(c.script, strings.Fields(targets)...).CombinedOutput()
	ran, _ := os.ReadFile(filepath.Join(c.dir, "bin/ran")) // an error shows as a wrong list
	if got := strings.Join(strings.Fields(string(ran)), " "); (err == nil) != passes || !slices.Contains(made, got) {
		c.t.Fatalf("gate %s made %q with error %v, want %q and success = %t:\n%s", targets, got, err, made, passes, out)
	}
	return string(out)
}

func TestGateResumesWithTheStepsThatHaveNotPassed(t *testing.T) {
	c := newGateClone(t)
	c.want("first flaky last", false, "first flaky last")
	c.want("first flaky last", false, "flaky")
	c.write("bin/repaired", "")
	c.want("first flaky last", true, "flaky")
	c.want("first flaky last", true, "")
}

func TestGateRunsJoinedTargetsAtTheSameTime(t *testing.T) {
	c := newGateClone(t)
	if out, err := c.command("mkfifo", "bin/pipe").CombinedOutput(); err != nil {
		t.Fatalf("mkfifo: %v\n%s", err, out)
	}
	c.want("sender+receiver", true, "sender")
	c.want("sender+receiver", true, "")
	c.want("flaky+sender+receiver", false, "flaky sender", "sender flaky")
}

func TestGateStartsAgainAfterAChange(t *testing.T) {
	c := newGateClone(t)
	c.want("first", true, "first")
	c.write("source", "other version\n")
	c.want("first", true, "first")
	c.write("untracked", "")
	c.want("first", true, "first")
}

func TestGateDoesNotCountAPartialRunAsAFullOne(t *testing.T) {
	c := newGateClone(t)
	for _, variable := range []string{"PACKAGES=./fsm", "GOFLAGS=-short"} {
		c.env = []string{variable}
		c.want("first", true, "first")
	}
	c.env = nil
	c.want("first", true, "first")
}

func TestGateIgnoresTheFlagsOfMake(t *testing.T) {
	c := newGateClone(t)
	for _, flags := range []string{"MAKEFLAGS=i", "MAKEFLAGS=n", "MAKEFLAGS=--touch"} {
		c.env = []string{flags}
		c.want("flaky", false, "flaky")
	}
}

func TestGateRefusesStepsThatAreNotTargets(t *testing.T) {
	c := newGateClone(t)
	for _, targets := range []string{"", "first bin", "first+lats", "f.rst"} {
		c.want(targets, false, "")
	}
}

func TestGateRecordsNoStepDuringWhichFilesChanged(t *testing.T) {
	c := newGateClone(t)
	c.want("edits last", false, "edits")
	c.write("source", "first version\n")
	c.want("edits last", false, "edits")
}

func TestGateEndsWithTheSuitesThatHaveNotPassed(t *testing.T) {
	c := newGateClone(t)
	c.env = []string{"SUITES=first flaky last"}
	wantMissing := func(out, want string) {
		t.Helper()
		_, got, _ := strings.Cut(out, "make gate STEPS=")
		if strings.Trim(got, "'\n") != want {
			t.Errorf("want the missing suites %q at the end of:\n%s", want, out)
		}
	}
	wantMissing(c.want("first flaky", false, "first flaky"), "flaky last")
	c.write("bin/repaired", "")
	wantMissing(c.want("flaky+last", true, "flaky last", "last flaky"), "")
	wantMissing(c.want("edits", false, "edits"), "first flaky last")
}

func TestGateKnowsEverySuiteOfTheMakefile(t *testing.T) {
	testenv.SkipUnlessLinux(t, "the slow suites")
	_, rest, _ := strings.Cut(dryRun(t, "gate"), "SUITES='")
	suites, steps, _ := strings.Cut(rest, "' .ci/gate ")
	want := strings.Fields(strings.ReplaceAll(steps, "+", " "))
	want = append(want, regexp.MustCompile(`(?m)^(check|soak)-[a-z0-9-]+`).FindAllString(readFile(t, "Makefile"), -1)...)
	for _, suite := range want {
		if !slices.Contains(strings.Fields(suites), suite) {
			t.Errorf("%s is not among the gate's suites: %s", suite, suites)
		}
	}
}
