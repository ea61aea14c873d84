// Package selftest tests jepsen-lite itself. The checkers must detect each bug in package planted,
// and must find no violation with the same seeds in a build without the bugs.
package selftest

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
)

// A bug must be detected within these limits.
const (
	maxSeeds = 50
	maxTime  = time.Minute
)

// trialTimeout limits one invocation of jepsen-lite.
const trialTimeout = 50 * time.Second

// Command implements `jepsen-lite self-test` and returns the exit code.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	f := flags.New("self-test")
	only := f.String("bug", "", "comma-separated `NAMES` of the planted bugs to test (default: all; see jepsen-lite list)")
	first := f.Uint64("seed", 1, "first seed to try")
	if code, ok := f.Read(args, stdout, stderr); !ok {
		return code
	}
	chosen := scenarios
	if *only != "" {
		chosen = nil
		for name := range strings.SplitSeq(*only, ",") {
			i := slices.IndexFunc(scenarios, func(s scenario) bool { return string(s.bug) == name })
			if i < 0 {
				return f.Wrong(stderr, "--bug: unknown bug %q (see jepsen-lite list)", name)
			}
			chosen = append(chosen, scenarios[i])
		}
	}
	sum := summary{bugs: len(chosen)}
	dir, err := os.MkdirTemp("", "jepsen-lite-self-test-")
	if err == nil {
		err = runScenarios(ctx, chosen, *first, dir, stdout, &sum)
		if os.Remove(dir) != nil { // the directory is not empty
			fmt.Fprintln(stdout, "the results are in", dir)
		}
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
	}
	fmt.Fprintln(stdout, &sum)
	return sum.result().ExitCode()
}

// runScenarios runs the scenarios in sequence. Only the results of failed scenarios remain in dir.
func runScenarios(ctx context.Context, chosen []scenario, first uint64, dir string, stdout io.Writer, sum *summary) error {
	fmt.Fprintln(stdout, "building quorate and jepsen-lite, once with the bugs and once without")
	defer os.RemoveAll(filepath.Join(dir, "programs"))
	with, err := buildBinaries(ctx, filepath.Join(dir, "programs", "with"), "-tags", "planted")
	if err != nil {
		return err
	}
	without, err := buildBinaries(ctx, filepath.Join(dir, "programs", "without"))
	if err != nil {
		return err
	}
	known := map[string]int{} // by command line, the number of seeds that already passed without a bug
	for _, s := range chosen {
		began := time.Now()
		seeds, err := with.findBug(ctx, &s, first, filepath.Join(dir, string(s.bug)))
		took := time.Since(began)
		if err != nil {
			return err
		}
		if seeds == 0 {
			sum.missed++
			fmt.Fprintf(stdout, "%-16s NOT FOUND by %-20s %3.0f s   without it: not run\n", s.bug, s.check, took.Seconds())
			continue
		}
		fmt.Fprintf(stdout, "%-16s found by %-14s seed %-4d %3.0f s   without it: ", s.bug, s.check, first+uint64(seeds)-1, took.Seconds())
		result, err := without.runWithoutBug(ctx, &s, first, seeds, known, filepath.Join(dir, string(s.bug)+"-without"))
		if err != nil {
			fmt.Fprintln(stdout)
			return err
		}
		fmt.Fprintln(stdout, result)
		sum.without = append(sum.without, result)
	}
	return nil
}

// findBug runs seeds until the scenario's check detects its bug. It returns the number of seeds
// needed, or 0 if it reached maxSeeds or maxTime first.
func (p binaryDir) findBug(ctx context.Context, s *scenario, first uint64, dir string) (seeds int, err error) {
	for began := time.Now(); seeds < maxSeeds && time.Since(began) < maxTime; seeds += s.batchSize() {
		t, err := p.runTrial(ctx, s, s.bug, first+uint64(seeds), s.batchSize(), filepath.Join(dir, fmt.Sprint(seeds)))
		if err != nil {
			return 0, err
		}
		if seed, ok := t.seed[s.check]; ok {
			return int(seed-first) + 1, os.RemoveAll(dir)
		}
	}
	return 0, nil
}

// runWithoutBug runs the same seeds without the bug, skipping seeds that have already passed. It
// returns the first result other than check.Held, if there is one.
func (p binaryDir) runWithoutBug(ctx context.Context, s *scenario, first uint64, seeds int, known map[string]int, dir string) (check.Result, error) {
	command := strings.Join(s.command, " ")
	for known[command] < seeds {
		n := known[command]
		more := min(s.batchSize(), seeds-n)
		t, err := p.runTrial(ctx, s, "", first+uint64(n), more, filepath.Join(dir, fmt.Sprint(n)))
		if err != nil || t.result != check.Held {
			return t.result, err
		}
		known[command] += more
	}
	return check.Held, os.RemoveAll(dir)
}
