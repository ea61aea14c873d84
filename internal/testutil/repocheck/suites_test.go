package repocheck

import (
	"go/build"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
)

const root = "../../.."

// Every test behind a build tag is run by some make target. `make check` runs the TestCheck tests,
// and `make soak` the TestSoak tests.
func TestTargetsSelectEveryTaggedTest(t *testing.T) {
	testenv.SkipUnlessLinux(t, "the slow suites")
	var targets []string
	for _, m := range regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## `).FindAllStringSubmatch(readFile(t, "Makefile"), -1) {
		targets = append(targets, m[1])
	}
	targets = slices.DeleteFunc(targets, func(target string) bool { return target == "test-race" }) // a dry run would run go list
	check, soak, all := testCommands(t, "check"), testCommands(t, "soak"), testCommands(t, targets...)
	tests := taggedTests(t)
	if len(tests) < 100 {
		t.Errorf("found only %d tagged tests", len(tests))
	}
	for _, test := range tests {
		commands, who := all, "any make target"
		switch {
		case test.name == "TestCheckOlderServers": // needs micromamba
		case strings.HasPrefix(test.name, "TestCheck"):
			commands, who = check, "make check"
		case strings.HasPrefix(test.name, "TestSoak"):
			commands, who = soak, "make soak"
		}
		if !slices.ContainsFunc(commands, test.isSelectedBy) {
			t.Errorf("%s in %s is not run by %s", test.name, test.file, who)
		}
	}
}

func TestWorkflowRunsEveryStepOfCheckAndSoak(t *testing.T) {
	testenv.SkipUnlessLinux(t, "the slow suites")
	workflow := readFile(t, ".github/workflows/scheduled.yml")
	for _, target := range []string{"check", "soak"} {
		_, steps, found := strings.Cut(dryRun(t, target), ".ci/steps ")
		if !found {
			t.Fatalf("make %s does not call .ci/steps", target)
		}
		for step := range strings.FieldsSeq(steps) {
			if !strings.Contains(workflow, "- "+target+" STEPS="+step+"\n") {
				t.Errorf("scheduled.yml has no job for %s", step)
			}
		}
	}
}

func TestStepsContinueAfterFailure(t *testing.T) {
	testenv.SkipUnlessLinux(t, "the slow suites")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "Makefile"), []byte("bad: ## Fail\n\tfalse\ngood: ## Pass\n\ttrue\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := scriptPath(t, ".ci/steps")
	for targets, table := range map[string]string{
		"bad good": `s  make bad +failed\n +\d+ s  make good +ok\n`,
		"good":     `s  make good +ok\n`,
	} {
		cmd := exec.Command(script, strings.Fields(targets)...)
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		if (err == nil) != (targets == "good") || !regexp.MustCompile(table).Match(out) {
			t.Errorf("steps %s: got error %v, want the table %q in:\n%s", targets, err, table, out)
		}
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// scriptPath returns the absolute path of a script, and makes go test's cache depend on the script.
func scriptPath(t *testing.T, name string) string {
	t.Helper()
	readFile(t, name)
	path, err := filepath.Abs(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// dryRun returns the commands that make would run for the targets.
func dryRun(t *testing.T, targets ...string) string {
	t.Helper()
	readFile(t, "Makefile") // makes go test's cache depend on it
	cmd := exec.Command("make", append([]string{"--dry-run"}, targets...)...)
	cmd.Dir, cmd.Env = root, []string{"PATH=" + os.Getenv("PATH")} // without the variables of a make that runs this test
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// testCommands returns the arguments of each go test command of the targets and their steps.
func testCommands(t *testing.T, targets ...string) (commands [][]string) {
	t.Helper()
	goTest := regexp.MustCompile(`\bgo ?test (.*)`)
	for line := range strings.Lines(dryRun(t, targets...)) {
		if _, steps, ok := strings.Cut(line, ".ci/steps "); ok {
			commands = append(commands, testCommands(t, strings.Fields(steps)...)...)
		} else if m := goTest.FindStringSubmatch(line); m != nil {
			commands = append(commands, strings.Fields(strings.ReplaceAll(m[1], "'", "")))
		}
	}
	return commands
}

// A taggedTest is a test function and its file, relative to the root.
type taggedTest struct{ name, file string }

// taggedTests returns the tests whose build constraint names more than a platform.
func taggedTests(t *testing.T) (tests []taggedTest) {
	platforms := []string{"linux", "unix", "windows", "darwin", "freebsd", "solaris", "illumos", "amd64", "race"}
	constraint, word := regexp.MustCompile(`(?m)^//go:build (.*)`), regexp.MustCompile(`\w+`)
	function := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)
	_ = fs.WalkDir(os.DirFS(root), ".", func(file string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && file == ".git" {
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, "_test.go") {
			return nil
		}
		source := readFile(t, file)
		m := constraint.FindStringSubmatch(source)
		if m != nil && slices.ContainsFunc(word.FindAllString(m[1], -1), func(tag string) bool { return !slices.Contains(platforms, tag) }) {
			for _, f := range function.FindAllStringSubmatch(source, -1) {
				tests = append(tests, taggedTest{f[1], file})
			}
		}
		return nil
	})
	return tests
}

// isSelectedBy reports whether go test runs the test on Linux, given these arguments.
func (test taggedTest) isSelectedBy(args []string) bool {
	flags := map[string]string{"-skip": "^$"}
	dir, inPackages := "./"+path.Dir(test.file), false
	for i, arg := range args {
		if i > 0 {
			flags[args[i-1]] = arg
		}
		tree, isTree := strings.CutSuffix(arg, "/...")
		inPackages = inPackages || arg == dir || (isTree && strings.HasPrefix(dir+"/", tree+"/"))
	}
	if !inPackages || !regexp.MustCompile(flags["-run"]).MatchString(test.name) || regexp.MustCompile(flags["-skip"]).MatchString(test.name) {
		return false
	}
	linux := build.Default
	linux.GOOS, linux.GOARCH, linux.BuildTags = "linux", "amd64", strings.Split(flags["-tags"], ",")
	compiled, _ := linux.MatchFile(filepath.Join(root, dir), path.Base(test.file))
	return compiled
}
