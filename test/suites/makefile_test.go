package main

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

	"github.com/quorate/quorate/test/testenv"
)

const root = "../.."

// Every test behind a build tag belongs to the full form of some suite.
func TestSuitesSelectEveryTaggedTest(t *testing.T) {
	var commands [][]string
	for _, m := range regexp.MustCompile(`(?:\bgo |/go)test (.*)`).FindAllStringSubmatch(dryRun(t), -1) {
		commands = append(commands, strings.Fields(strings.ReplaceAll(m[1], "'", "")))
	}
	tests := taggedTests(t)
	if len(tests) < 100 {
		t.Errorf("found only %d tagged tests", len(tests))
	}
	for _, test := range tests {
		if !slices.ContainsFunc(commands, test.isSelectedBy) {
			t.Errorf("no suite runs %s in %s", test.name, test.file)
		}
	}
}

func TestHelpFitsOnOneScreen(t *testing.T) {
	lines := slices.Collect(strings.Lines(runMake(t, "help")))
	if len(lines) < 10 || len(lines) > 30 {
		t.Errorf("make help prints %d lines, want 10 to 30", len(lines))
	}
	for _, line := range lines {
		if len(strings.TrimSpace(line)) > 120 {
			t.Errorf("this line has more than 120 columns: %s", line)
		}
	}
}

func TestWorkflowRunsTheFullFormOfEverySuiteInTheGate(t *testing.T) {
	workflow, ci := readFile(t, ".github/workflows/scheduled.yml"), readFile(t, ".ci/run")
	for _, s := range readRealCatalog(t).Suites {
		isStep := strings.Contains(ci, "step make "+s.Name+"\n") || strings.Contains(ci, "step make suite NAME="+s.Name+"\n")
		if s.isInGate() && !isStep && !strings.Contains(workflow, "- "+s.Name+"\n") {
			t.Errorf("scheduled.yml has no job for %s", s.Name)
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

// dryRun returns the commands of the full forms of all suites.
func dryRun(t *testing.T) string {
	t.Helper()
	testenv.SkipUnlessLinux(t, "the slow suites")
	c := readRealCatalog(t)
	var commands strings.Builder
	for _, s := range c.Suites {
		if s.Run == "make "+s.Name {
			commands.WriteString(strings.ReplaceAll(runMake(t, "--dry-run", s.Name), "\\\n", ""))
		} else {
			commands.WriteString(traceScript(t, c.script(s)))
		}
	}
	return commands.String()
}

// traceScript returns the commands that a suite's script prints. It runs none of them, because the
// working directory and the PATH are empty. Bash continues after each command that it cannot find.
func traceScript(t *testing.T, script string) string {
	t.Helper()
	empty := t.TempDir()
	cmd := exec.Command("bash", "--norc", "-c", script)
	cmd.Dir, cmd.Env = empty, []string{"PATH=" + empty}
	out, err := cmd.CombinedOutput()
	if len(out) == 0 || strings.Contains(string(out), "syntax error") {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// runMake runs the real Makefile, and returns the output.
func runMake(t *testing.T, args ...string) string {
	t.Helper()
	testenv.SkipUnlessLinux(t, "the slow suites")
	readFile(t, "Makefile") // makes go test's cache depend on it
	cmd := exec.Command("make", args...)
	cmd.Dir, cmd.Env = root, []string{"PATH=" + os.Getenv("PATH")} // without the variables of a make that runs this test
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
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
