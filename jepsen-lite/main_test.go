package main

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/jepsen-lite/local"
	"github.com/quorate/quorate/test/testenv"
)

// invoke runs a subcommand and returns its exit code, its output, and the last line of its
// standard output.
func invoke(t *testing.T, args ...string) (code int, out, last string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = dispatch(t.Context(), args, &stdout, &stderr)
	lines := strings.Split(strings.TrimSpace(stdout.String()), "\n")
	return code, stdout.String() + stderr.String(), lines[len(lines)-1]
}

func TestCheckOfShortOrMissingRunIsInconclusive(t *testing.T) {
	recorded := t.TempDir()
	if err := os.CopyFS(recorded, os.DirFS("check/testdata/short")); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"check", recorded}, {"check", "testdata/none"}} {
		if code, out, last := invoke(t, args...); code != 2 || last != "inconclusive" {
			t.Errorf("%v: exit %d, want 2:\n%s", args, code, out)
		}
	}
}

// The results directory has a copy of the tested binary, which later builds do not affect.
func TestProgramIsKept(t *testing.T) {
	testenv.SkipOnWindows(t, "executable shell scripts")
	built := filepath.Join(t.TempDir(), "quorate")
	write := func(version string) {
		if err := os.WriteFile(built, []byte("#!/bin/sh\necho quorate "+version+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("1")
	c := local.Config{Program: built, Dir: t.TempDir()}
	if err := prepareResultsDir(t.Context(), &c, io.Discard); err != nil {
		t.Fatal(err)
	}
	write("2")
	if said, err := exec.Command(filepath.Join(c.Dir, "quorate"), "version").Output(); string(said) != "quorate 1\n" || c.Version != "quorate 1" {
		t.Errorf("%q (%v), tried %q; want quorate 1", said, err, c.Version)
	}
}

func TestInvalidArgumentsAreRejected(t *testing.T) {
	for _, test := range []struct{ args, says string }{
		{"", "jepsen-lite smoke"},
		{"smok", `unknown command "smok"`},
		{"check", "DIR is missing"},
		{"check main.go", "main.go is not a results directory"},
		{"check report", "report is not a results directory"},
		{"run --faults flood", `unknown fault "flood"`},
		{"run --faults freeze,freeze", "freeze is listed twice"},
		{"run --for 90", "such as 90s"},
		{"run --replicas 2", "3, 5 or 7"},
		{"run --workers 1", "3 to 300"},
		{"run --dir report", "report is not empty"},
		{"run --program main.go", "--program: "},
		{"run more", "unexpected argument"},
		{"sim --seeds 0", "--seeds and --jobs must be"},
		{"self-test --bug none", `unknown bug "none"`},
	} {
		if code, out, _ := invoke(t, strings.Fields(test.args)...); code != 2 || !strings.Contains(out, test.says) {
			t.Errorf("%q: exit %d, want 2 and %q:\n%s", test.args, code, test.says, out)
		}
	}
	for _, test := range []struct{ args, says string }{
		{"--help", "jepsen-lite check DIR"},
		{"check --help", "Usage: jepsen-lite check [FLAGS] DIR"},
		{"run --help", "-replicas"},
		{"sim --help", "-seeds"},
		{"list", "kill-leader"},
	} {
		if code, out, _ := invoke(t, strings.Fields(test.args)...); code != 0 || !strings.Contains(out, test.says) {
			t.Errorf("%q: exit %d, want 0 and %q:\n%s", test.args, code, test.says, out)
		}
	}
}

func TestHelpHasSummaryAndExample(t *testing.T) {
	for _, c := range commands() {
		var out strings.Builder
		code := dispatch(t.Context(), []string{c.name, "--help"}, &out, &out)
		summary, _, _ := strings.Cut(out.String(), "\n\nUsage:")
		if code != 0 || len(strings.Fields(summary)) < 2 || !strings.Contains(out.String(), "Example:\n  jepsen-lite "+c.name) {
			t.Errorf("%s --help: exit code %d\n%s", c.name, code, &out)
		}
	}
}
