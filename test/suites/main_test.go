package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

// runMain makes the test binary behave as the command.
const runMain = "SUITES_TEST_RUN_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(runMain) != "" {
		main()
		return
	}
	m.Run()
}

// sampleMakefile has the target last, which is also a suite, like test in the real Makefile.
const sampleMakefile = `
suite:
	@$(SUITES) run '$(NAME)'
last:
	echo $@$(if $(SHORT),,-full) $(PACKAGES) >>bin/ran
	$(RECORD)
`

// sampleCatalog has suites that append their names and forms to bin/ran. Git ignores bin.
const sampleCatalog = `
definitions: |
  note() {
    if [ "$SHORT" ]; then echo $1 $PACKAGES; else echo $1-full $PACKAGES; fi >>bin/ran
  }
suites:
  - {name: first, description: Pass at once, alone: true, run: note first}
  - name: flaky
    description: Fail until it is repaired
    alone: true
    run: |
      echo flaky >>bin/ran
      test -e bin/repaired || { echo '--- FAIL: TestFlaky'; false; }
      echo This command must not hide the failure.
  - {name: last, description: Make a target, alone: true, takes_packages: true, run: make last}
  - {name: soak-long, description: Soak, alone: true, run: note soak-long}
  - {name: windows, description: Use Wine, alone: true, not_in_gate: needs Wine, run: note windows}
  - name: edits
    description: Edit a file
    alone: true
    not_in_gate: edits a file
    run: |
      echo edits >>bin/ran
      echo more >>source
changes:
  - {subject: The source, paths: [source, parser], suites: [last, windows]}
  - {subject: A guide, paths: ['**/*.txt'], suites: [first]}
`

// A clone is a Git repository with the sample suites, on a host of its own.
type clone struct {
	t   *testing.T
	dir string
	env []string
}

func newClone(t *testing.T) *clone {
	testenv.SkipUnlessLinux(t, "the slow suites")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git is not installed")
	}
	t.Parallel()
	c := &clone{t: t, dir: t.TempDir()}
	c.env = []string{"PATH=" + os.Getenv("PATH"), "XDG_CACHE_HOME=" + t.TempDir(), runMain + "=1"}

	// The sample target records its runs with the line of the real Makefile.
	makefile, err := os.ReadFile(filepath.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	record := regexp.MustCompile(`(?m)^RECORD += .*`).Find(makefile)
	c.write("Makefile", "SUITES = "+os.Args[0]+"\n"+string(record)+sampleMakefile)
	c.write(catalogFile, sampleCatalog)
	c.write(".gitignore", "/bin/\n")
	c.write("source", "first version\n")
	c.git("init", "-q", "-b", "main")
	c.commit()
	return c
}

func (c *clone) write(name, text string) {
	c.t.Helper()
	file := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// run runs a command line, which can start with settings of variables.
func (c *clone) run(line string) (string, error) {
	cmd := exec.Command("env", strings.Fields(strings.Replace(line, "suites ", os.Args[0]+" ", 1))...)
	cmd.Dir, cmd.Env = c.dir, c.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c *clone) git(args ...string) string {
	c.t.Helper()
	out, err := c.run("git -c user.name=test -c user.email=test@example.org " + strings.Join(args, " "))
	if err != nil {
		c.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(out)
}

// commit commits all files, and returns the abbreviated hash.
func (c *clone) commit() string {
	c.t.Helper()
	c.git("add", "--all")
	c.git("commit", "-q", "--allow-empty", "-m", "change")
	return c.git("rev-parse", "--short=8", "HEAD")
}

// want runs a command line, and checks its result, the suites that it has made, and that its output
// matches some regular expressions.
func (c *clone) want(line string, passes bool, made string, patterns ...string) {
	c.t.Helper()
	c.write("bin/ran", "")
	out, err := c.run(line)
	ran, _ := os.ReadFile(filepath.Join(c.dir, "bin/ran")) // an error shows as a wrong list
	if got := strings.Join(strings.Fields(string(ran)), " "); (err == nil) != passes || got != made {
		c.t.Fatalf("%s made %q with error %v, want %q and success = %t:\n%s", line, got, err, made, passes, out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			c.t.Errorf("%s: want %q in:\n%s", line, pattern, out)
		}
	}
}

func TestSuiteNeedsAKnownName(t *testing.T) {
	c := newClone(t)
	c.want("make suite", false, "", `name a suite`)
	c.want("make suite NAME=frist", false, "", `frist is not a suite`)
	c.want("suites list", true, "", `first +Pass at once\n`)
}

func TestGateContinuesAfterAFailureAndResumes(t *testing.T) {
	c := newClone(t)
	c.want("suites gate", false, "first flaky last soak-long",
		`--- FAIL: TestFlaky`, `flaky +\S+ +\S+ +FAILED, see bin/suites/flaky.log`, `not passed: flaky\n`, `windows .* never +needs Wine`)
	c.want("suites gate", false, "flaky", `first .* ok in an earlier run`)
	c.write("bin/repaired", "")
	c.want("suites gate", true, "flaky", `All 4 suites of the gate have passed at`)
	c.want("suites gate", true, "")
}

func TestGateRepeatsASuiteThatHasFailedSinceItPassed(t *testing.T) {
	c := newClone(t)
	c.write("bin/repaired", "")
	c.want("suites gate flaky", true, "flaky")
	c.want("rm bin/repaired", true, "")
	c.want("FRESH=1 suites gate flaky", false, "flaky")
	c.want("suites gate flaky", false, "flaky")
}

func TestGateRepeatsASuiteWhoseFullFormHasFailedSinceItPassed(t *testing.T) {
	c := newClone(t)
	c.write("bin/repaired", "")
	c.want("suites check flaky", true, "flaky")
	c.want("rm bin/repaired", true, "")
	c.want("suites check flaky", false, "flaky")
	c.want("suites gate flaky", false, "flaky")
}

func TestGateRepeatsASuiteThatPassedWithAnotherGoVersionOrUser(t *testing.T) {
	c := newClone(t)
	c.env = append(c.env, "XDG_CACHE_HOME="+filepath.Join(c.dir, "bin"))
	c.want("suites gate first", true, "first")
	const file = "bin/quorate/suites/first.short.json"
	record, err := os.ReadFile(filepath.Join(c.dir, file))
	if err != nil {
		t.Fatal(err)
	}
	c.write(file, strings.Replace(string(record), runtime.Version(), "go1.0", 1))
	c.want("suites gate first", true, "first")
	c.write(file, strings.Replace(string(record), `"UserID":`, `"UserID":1`, 1))
	c.want("suites gate first", true, "first")
}

func TestGateStartsAgainAfterAChange(t *testing.T) {
	c := newClone(t)
	c.want("suites gate first", true, "first")
	c.write("untracked", "")
	c.want("suites gate first", true, "first", `-dirty`)
	c.want("suites list", true, "", `first +0:\d\d +\w+-dirty on`)
	c.want("suites gate first", true, "first")
	c.commit()
	c.want("suites gate first", true, "first")
	c.want("suites gate first", true, "")
}

func TestGateAcceptsAFullRunButNoPartialOne(t *testing.T) {
	c := newClone(t)
	c.want("make suite NAME=first PACKAGES=./fsm", true, "first-full ./fsm")
	c.want("GOFLAGS=-short suites gate first", true, "first", `does not count for a release, because GOFLAGS is set`)
	c.want("QUORATE_BINARY=/usr/bin/quorate suites gate first", true, "first")
	c.want("suites gate first", true, "first")
	c.want("EVENTS=dns suites gate first", true, "first")
	c.want("make last", true, "last-full")
	c.want("suites gate last", true, "")
}

func TestFlagsOfMakeCannotPassASuite(t *testing.T) {
	c := newClone(t)
	c.want("make --ignore-errors suite NAME=flaky", true, "flaky", `the suite flaky has failed`)
	c.want("make --ignore-errors last", true, "last-full", `will not show this run`)
	for _, flags := range []string{"i", "n", "--touch"} {
		c.want("MAKEFLAGS="+flags+" suites gate flaky", false, "flaky")
	}
	c.want("GNUMAKEFLAGS=-n suites gate flaky", false, "flaky")
}

func TestGateRefusesStepsThatAreNotSuites(t *testing.T) {
	c := newClone(t)
	for _, steps := range []string{"first bin", "first+lats", "f.rst"} {
		c.want("suites gate "+steps, false, "", `is not a suite`)
	}
	c.want("suites gate last+first", true, "first last", `The selected suites have passed`)
}

func TestGateFailsIfTheFilesChange(t *testing.T) {
	c := newClone(t)
	c.want("suites gate edits", false, "edits", `the checkout changed`)
	c.want("suites list", true, "", `edits +- +never +- +never`)
}

func TestCheckAndSoakRunTheFullForms(t *testing.T) {
	c := newClone(t)
	c.want("SHORT=1 suites check", false, "first-full flaky last-full")
	c.want("suites soak", true, "soak-long-full")
}

func TestListShowsWhereEachFormLastPassed(t *testing.T) {
	c := newClone(t)
	earlier := c.commit()
	c.want("make suite NAME=first", true, "first-full")
	later := c.commit()
	c.want("make suite NAME=first SHORT=1", true, "first")
	c.want("make suite NAME=flaky SHORT=1", false, "flaky")
	c.want("suites list", true, "", `first +0:\d\d +`+later+` on \S+ +0:\d\d +`+earlier+` on `, `flaky +- +never +- +never`)
}

func TestChangedRunsWhatTheDifferenceNeeds(t *testing.T) {
	c := newClone(t)
	c.want("suites changed", true, "", `No file differs`)
	c.write("docs/with space.txt", "untracked")
	c.want("suites changed", true, "first", `first +A guide: docs/with space.txt\n`)
	c.want("FULL=1 suites changed", true, "first-full")
	c.want("PACKAGES=./fsm suites changed", true, "first ./fsm", `may lack tests .* PACKAGES is set`)
	c.want("suites needed", true, "", `first +A guide`)

	c.git("switch", "-q", "-c", "topic")
	guide := c.commit()
	c.git("mv", "source", "source.txt")
	c.commit()
	c.want("suites changed", true, "first last", `A guide: docs/with space.txt and 1 more`, `Run make suite NAME=windows yourself: it needs Wine.\n$`)
	c.want("suites changed "+guide, true, "first last", `A guide: source.txt\n`, `last +The source: source\n`)
	c.want("suites changed no-such-commit", false, "", `SINCE=no-such-commit`)
	c.git("branch", "-D", "main")
	c.want("suites changed", false, "", `name a commit with SINCE`)
}

func TestChangedIncludesUnpublishedCommitsOnMain(t *testing.T) {
	c := newClone(t)
	c.git("update-ref", "refs/remotes/origin/main", "HEAD")
	c.write("guide.txt", "")
	c.commit()
	c.want("suites changed", true, "first")
}

func TestChangedPassesThePackagesToASuiteThatTakesThem(t *testing.T) {
	c := newClone(t)
	for _, file := range []string{"parser/a.go", "parser/testdata/input", "parser/inner/b.go", "other/c.go", "guide.txt"} {
		c.write(file, "")
	}
	c.want("suites changed", true, "first last ./parser ./parser/inner")
}
