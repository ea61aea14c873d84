// Package selftest tests the tester: jepsen-lite must find each bug that package planted has, and
// must find nothing at the same seeds in a program without it.
package selftest

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
)

// A bug must be found within so many seeds and so much time.
const (
	mostSeeds = 50
	mostTime  = time.Minute
)

// tryTime is how long one call of jepsen-lite may take.
const tryTime = 50 * time.Second

// Command is `jepsen-lite self-test`. It returns the exit code.
func Command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	f := flags.New("self-test")
	only := f.String("bug", "", "test only the planted bug with this `NAME` (see jepsen-lite list)")
	first := f.Uint64("seed", 1, "first seed to try")
	if code, ok := f.Read(args, stdout, stderr); !ok {
		return code
	}
	var chosen []scenario
	for _, s := range scenarios {
		if *only == "" || *only == string(s.bug) {
			chosen = append(chosen, s)
		}
	}
	if len(chosen) == 0 {
		return f.Wrong(stderr, "--bug: unknown bug %q (see jepsen-lite list)", *only)
	}
	sum := summary{bugs: len(chosen)}
	dir, err := os.MkdirTemp("", "jepsen-lite-self-test-")
	if err == nil {
		err = tryAll(ctx, chosen, *first, dir, stdout, &sum)
		if os.Remove(dir) != nil { // it is not empty
			fmt.Fprintln(stdout, "the results are in", dir)
		}
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
	}
	fmt.Fprintln(stdout, &sum)
	return sum.result().ExitCode()
}

// tryAll tries one scenario after the other. dir keeps the records of what went wrong.
func tryAll(ctx context.Context, chosen []scenario, first uint64, dir string, stdout io.Writer, sum *summary) error {
	fmt.Fprintln(stdout, "building quorate and jepsen-lite, once with the bugs and once without")
	defer os.RemoveAll(filepath.Join(dir, "programs"))
	with, err := build(ctx, filepath.Join(dir, "programs", "with"), "-tags", "planted")
	if err != nil {
		return err
	}
	without, err := build(ctx, filepath.Join(dir, "programs", "without"))
	if err != nil {
		return err
	}
	known := map[string]int{} // how many seeds hold without a bug, by command
	for _, s := range chosen {
		began := time.Now()
		seeds, err := with.find(ctx, &s, first, filepath.Join(dir, string(s.bug)))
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
		result, err := without.hold(ctx, &s, first, seeds, known, filepath.Join(dir, string(s.bug)+"-without"))
		if err != nil {
			fmt.Fprintln(stdout)
			return err
		}
		fmt.Fprintln(stdout, result)
		sum.without = append(sum.without, result)
	}
	return nil
}

// find tries seeds until the scenario's check has found its bug. It returns how many it needed, 0 if
// all that may be tried were not enough.
func (p programs) find(ctx context.Context, s *scenario, first uint64, dir string) (seeds int, err error) {
	for began := time.Now(); seeds < mostSeeds && time.Since(began) < mostTime; seeds += s.atOnce() {
		t, err := p.try(ctx, s, s.bug, first+uint64(seeds), s.atOnce(), filepath.Join(dir, fmt.Sprint(seeds)))
		if err != nil {
			return 0, err
		}
		if seed, ok := t.seed[s.check]; ok {
			return int(seed-first) + 1, os.RemoveAll(dir)
		}
	}
	return 0, nil
}

// hold tries the same seeds without the bug, except those that are known to hold. It returns the worst
// result.
func (p programs) hold(ctx context.Context, s *scenario, first uint64, seeds int, known map[string]int, dir string) (check.Result, error) {
	command := strings.Join(s.command, " ")
	for known[command] < seeds {
		n := known[command]
		more := min(s.atOnce(), seeds-n)
		t, err := p.try(ctx, s, "", first+uint64(n), more, filepath.Join(dir, fmt.Sprint(n)))
		if err != nil || t.result != check.Held {
			return t.result, err
		}
		known[command] += more
	}
	return check.Held, os.RemoveAll(dir)
}
