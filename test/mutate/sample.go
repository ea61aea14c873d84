package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

var errNotCompiled = errors.New("the tests do not compile")

// A testFailure is a run of a test binary that did not succeed.
type testFailure struct {
	exit   *exec.ExitError
	output string
}

func (f *testFailure) Error() string { return fmt.Sprintf("the tests fail: %v\n%s", f.exit, f.output) }

var failureLine = regexp.MustCompile(`(?m)^--- FAIL: (\S+)|^(?:panic|fatal error): .*`)

// cause names the first test that failed, or else what ended the process. It shows when a mutant
// only seems to be caught, because an unrelated test failed or the host was too slow.
func (f *testFailure) cause() string {
	match := failureLine.FindStringSubmatch(f.output)
	if match == nil {
		return f.exit.Error()
	}
	return cmp.Or(match[1], match[0])
}

// maxMemory is the memory limit of a test binary in KiB. A mutant can make a loop allocate forever.
const maxMemory = "4194304"

// A tester runs the tests of one package.
type tester struct {
	pkg     *goPackage
	dir     string        // for the mutated file and the test binary
	timeout time.Duration // zero until the tests have passed without a mutant
	score   score
}

// testSample tests the first count mutants that compile, and prints the result of each. It returns the
// scores in the order of the packages' names.
func testSample(ctx context.Context, out io.Writer, mutants []mutant, count int) ([]score, error) {
	dir, err := os.MkdirTemp("", "quorate-mutate-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	testers := map[*goPackage]*tester{}
	for _, m := range mutants {
		p := m.file.pkg
		if testers[p] == nil {
			testers[p] = &tester{pkg: p, dir: dir, score: score{pkg: p.name()}}
		}
		testers[p].score.possible++
	}
	tested := 0
	for _, m := range mutants {
		if tested == count {
			break
		}
		t := testers[m.file.pkg]
		if err := t.calibrate(ctx); err != nil {
			return nil, err
		}
		err := t.runMutant(ctx, m)
		failed, caught := errors.AsType[*testFailure](err)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, errNotCompiled): // such as the subtraction of strings
		case caught:
			tested++
			t.score.caught++
			fmt.Fprintf(out, "[%d/%d] caught    %s by %s\n", tested, count, m.place(), failed.cause())
		case err != nil:
			return nil, err
		default:
			tested++
			t.score.survivors = append(t.score.survivors, m.place()+": "+m.markedLine())
			fmt.Fprintf(out, "[%d/%d] survived  %s\n", tested, count, m.place())
		}
	}
	var scores []score
	for _, t := range testers {
		scores = append(scores, t.score)
	}
	slices.SortFunc(scores, func(a, b score) int { return strings.Compare(a.pkg, b.pkg) })
	return scores, nil
}

// calibrate checks once that the tests pass without a mutant, and derives the timeout from their duration.
func (t *tester) calibrate(ctx context.Context) error {
	if t.timeout != 0 {
		return nil
	}
	t.timeout = 10 * time.Minute
	took, err := t.runTests(ctx, nil)
	if err != nil {
		return fmt.Errorf("%s, without a mutant: %w", t.pkg.name(), err)
	}
	t.timeout = 4*took + 15*time.Second
	return nil
}

// runMutant runs the tests with m.
func (t *tester) runMutant(ctx context.Context, m mutant) error {
	changed := filepath.Join(t.dir, "mutant.go")
	if err := os.WriteFile(changed, []byte(m.apply()), 0o600); err != nil {
		return err
	}
	_, err := t.runTests(ctx, map[string]string{m.file.path(): changed})
	return err
}

// runTests compiles the tests with some files replaced, runs them, and returns how long they ran.
func (t *tester) runTests(ctx context.Context, replace map[string]string) (time.Duration, error) {
	overlay, binary := filepath.Join(t.dir, "overlay.json"), filepath.Join(t.dir, "mutant.test")
	text, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return 0, err
	}
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		return 0, err
	}
	compile := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, ".")
	compile.Dir, compile.Env = t.pkg.Dir, append(os.Environ(), "GOTMPDIR="+t.dir)
	if messages, err := compile.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%w: %w\n%s", errNotCompiled, err, messages)
	}
	if _, err := os.Stat(binary); errors.Is(err, os.ErrNotExist) {
		return 0, nil // the package has no tests, so every mutant survives
	}
	defer os.Remove(binary)

	// The deadline also covers a mutant that hangs before the tests start, and so before their timeout.
	ctx, cancel := context.WithTimeout(ctx, t.timeout+5*time.Second)
	defer cancel()
	test := exec.CommandContext(ctx, "sh", "-c", "ulimit -d "+maxMemory+`; exec "$0" "$@"`, binary,
		"-test.failfast", "-test.parallel=4", "-test.timeout="+t.timeout.String(), "-test.paniconexit0")
	test.Dir, test.WaitDelay = t.pkg.Dir, time.Second
	// A test that is killed cannot delete its temporary files, and a failed property test saves its input.
	test.Env = append(os.Environ(), "TMPDIR="+t.dir, "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	began := time.Now()
	messages, err := test.CombinedOutput()
	if exit, exited := errors.AsType[*exec.ExitError](err); exited {
		return 0, &testFailure{exit, string(messages)}
	}
	return time.Since(began), err
}
