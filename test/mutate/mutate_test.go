package main

import (
	"errors"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func sampleMutants(t *testing.T) []mutant {
	t.Helper()
	testenv.SkipIfShort(t)
	testenv.DependOnSources("testdata")
	packages, err := listPackages(t.Context(), []string{"./testdata/sample"})
	if err != nil {
		t.Fatal(err)
	}
	mutants, err := selectMutants(t.Context(), packages, options{files: regexp.MustCompile(""), kinds: allKinds})
	if err != nil {
		t.Fatal(err)
	}
	return mutants
}

func TestSampleListsSurvivorsAndSkipsWhatDoesNotCompile(t *testing.T) {
	mutants := sampleMutants(t)
	slices.Reverse(mutants) // the subtraction of strings comes first, and must not use up the sample
	scores, err := testSample(t.Context(), io.Discard, mutants, 2)
	if err != nil {
		t.Fatal(err)
	}
	var summary strings.Builder
	if err := writeSummary(&summary, 7, scores); err != nil {
		t.Fatal(err)
	}
	const want = `
Survivors with seed 7: 1
test/mutate/testdata/sample/sample.go:3:41: func isAdult(age int) bool { return age «>= → >» 18 }

PACKAGE                      MUTANTS  TESTED  CAUGHT
test/mutate/testdata/sample  3        2       1 (50%)
all                          3        2       1 (50%)
`
	if summary.String() != want {
		t.Errorf("got:%s\nwant:%s", &summary, want)
	}
}

func TestFailingTestsGetNoScore(t *testing.T) {
	mutants := sampleMutants(t)
	t.Setenv("SAMPLE_FAILS", "1")
	_, err := testSample(t.Context(), io.Discard, mutants, 1)
	if _, failed := errors.AsType[*testFailure](err); !failed {
		t.Errorf("got error %v, want a failure of the tests", err)
	}
}

func TestCauseOfAFailure(t *testing.T) {
	for output, want := range map[string]string{
		"log\n--- FAIL: TestA (0.01s)\n    --- FAIL: TestA/b (0.00s)\npanic: x\n": "TestA",
		"panic: test timed out after 15s\n\trunning tests:\n":                     "panic: test timed out after 15s",
		"fatal error: out of memory\n":                                            "fatal error: out of memory",
	} {
		if got := (&testFailure{output: output}).cause(); got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}

func TestSeedSelectsTheOrder(t *testing.T) {
	order := func(seed uint64) []mutant {
		mutants := make([]mutant, 20)
		for i := range mutants {
			mutants[i].line = i
		}
		shuffle(mutants, seed)
		return mutants
	}
	first, again, other := order(1), order(1), order(2)
	if !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("seed 1: %v, seed 1 again: %v, seed 2: %v", first, again, other)
	}
}

func TestDeletions(t *testing.T) {
	const head, tail = "package p\nfunc f() {\n", "\n}"
	for body, want := range map[string][]string{
		"save()":                         {"if false { save() }"},
		"defer save()":                   {"if false { defer save() }"},
		"x = 1":                          {"if false { x = 1 }"},
		"x := 1":                         nil,
		"if a { return }":                {"if false { if a { return } }"},
		"if a { x++ }":                   {"if a { if false { x++ } }"},
		"for ; ; x++ {}":                 nil,
		"switch { default: save() }":     {"switch { default: if false { save() } }"},
		"select { case c <- 1: save() }": {"select { case c <- 1: if false { save() } }"},
		"return a || b":                  {"return (false && a) || b", "return a || (false && b)"},
		"return a && b && c":             {"return a && b && (true || c)", "return (true || a) && b && c", "return a && (true || b) && c"},
	} {
		mutants, err := findMutants(&sourceFile{pkg: &goPackage{}, text: head + body + tail})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, m := range mutants {
			if m.kind != kindOperator {
				got = append(got, strings.TrimSuffix(strings.TrimPrefix(m.apply(), head), tail))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func TestDiffGivesTheNewLines(t *testing.T) {
	const diff = "+++ b/a.go\n@@ -1 +1 @@\n-x\n+y\n@@ -5 +4,0 @@\n-z\n+++ b/b.go\n@@ -6,0 +7,2 @@ func f() {\n+x\n+y\n"
	a, b := filepath.Join("dir", "a.go"), filepath.Join("dir", "b.go")
	want := map[sourceLine]bool{{a, 1}: true, {b, 7}: true, {b, 8}: true}
	if got := parseDiff("dir", diff); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWrongOptionsAreNamed(t *testing.T) {
	testenv.SkipIfShort(t) // it runs go and git
	for _, c := range []struct{ seed, count, files, kinds, since, want string }{
		{"-1", "20", "", "", "", `SEED is "-1"`},
		{"1", "ten", "", "", "", `COUNT is "ten"`},
		{"1", "0", "", "", "", `COUNT is "0"`},
		{"1", "20", "*.go", "", "", `FILES is "*.go"`},
		{"1", "20", "sample/sample.go", "", "", `FILES is "sample/sample.go", which matches no source file`},
		{"1", "20", "", "calls", "", `KINDS is "calls"`},
		{"1", "20", "", "statement,condition", "", "nothing was tested"},
		{"1", "20", "", "", "no-such-commit", `SINCE is "no-such-commit"`},
	} {
		o, err := parseOptions(c.seed, c.count, c.files, c.kinds, c.since)
		if err == nil {
			err = run(t.Context(), io.Discard, o, []string{"./testdata/sample"})
		}
		if err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("got error %v, want %s", err, c.want)
		}
	}
}
