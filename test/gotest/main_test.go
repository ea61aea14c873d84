package main

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) {
	if os.Getenv("QUORATE_RUN_MAIN") != "" {
		main()
		return
	}
	m.Run()
}

// The command runs the tests in testdata through the real go test.
func TestOutputAndExitCode(t *testing.T) {
	testenv.SkipIfShort(t)
	testenv.SkipUnlessLinux(t, "a list of allowed skips")
	testenv.DependOnSources("testdata")
	for _, c := range []struct {
		args         string
		ok           bool
		want, hidden []string
	}{
		{"-run Passes|AllowedSkip ./sample", true,
			[]string{"ok  \t", "sample TestAllowedSkip: node is not installed\n"}, []string{"chatter", "stray", "PASS", "==="}},
		{"-run Passes|OtherSkip ./sample", false, []string{"FAIL\t", "TestOtherSkip/inner skipped", "the host is busy"}, []string{"chatter"}},
		{"-run Passes|Fails ./sample", false, []string{"--- FAIL: TestFails", "wrong result", "stray", "FAIL\t"}, []string{"chatter", "==="}},
		{"-run BuriesItsError ./sample", false, []string{"(repeated) sample_test.go:", ": the cause\n--- FAIL: TestBuriesItsError"}, nil},
		{"-run Exits ./sample", false, []string{"last words", "FAIL\t"}, nil},
		{"-v -run Passes ./sample", true, []string{"chatter", "--- PASS: TestPasses", "ok  \t"}, nil},
		{"-run Misspelled ./sample", false, []string{"no test ran"}, nil},
		{"-run AllowedSkip ./sample", false, []string{"no test ran"}, nil},
		{"./broken", false, []string{"undefined: missing", "FAIL\t"}, nil},
	} {
		t.Run(c.args, func(t *testing.T) {
			cmd := exec.Command(os.Args[0], strings.Fields("-vet=off "+c.args)...)
			cmd.Dir, cmd.Env = "testdata", append(os.Environ(), "QUORATE_RUN_MAIN=1")
			out, err := cmd.CombinedOutput()
			printed := func(s string) bool { return bytes.Contains(out, []byte(s)) }
			if (err == nil) != c.ok || slices.ContainsFunc(c.hidden, printed) || slices.ContainsFunc(c.want, func(s string) bool { return !printed(s) }) {
				t.Errorf("got error %v, want success = %t and output with %q but without %q:\n%s", err, c.ok, c.want, c.hidden, out)
			}
		})
	}
}

func TestEveryAllowedSkipIsUsed(t *testing.T) {
	testenv.SkipIfShort(t)
	unused, root := slices.Clone(allowedSkips), os.DirFS("../..")
	_ = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (name == ".git" || name == "test/gotest") {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") {
			source, _ := fs.ReadFile(root, name)
			unused = slices.DeleteFunc(unused, func(s string) bool { return bytes.Contains(source, []byte(s)) })
		}
		return nil
	})
	if len(unused) > 0 {
		t.Errorf("no test skips with %q: remove it from skips.go", unused)
	}
}
