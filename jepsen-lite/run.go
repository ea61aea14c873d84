package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/flags"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/local"
)

func smokeCommand(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return runLocalCluster(ctx, "smoke", args, stdout, stderr)
}

func runCommand(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return runLocalCluster(ctx, "run", args, stdout, stderr)
}

// runLocalCluster implements `smoke` and `run`, which differ only in their defaults.
func runLocalCluster(ctx context.Context, name string, args []string, stdout, stderr io.Writer) int {
	var names []string
	for _, f := range local.Faults {
		names = append(names, f.Name)
	}
	var c local.Config
	f := flags.New(name)
	usual, lasts := names, 10*time.Minute
	if name == "smoke" {
		usual, lasts = local.Short(), 225*time.Second
	}
	c.For, c.EveryFault = lasts, true
	f.Func("for", fmt.Sprintf("`DURATION` of fault injection, such as 90s (default %s, or until each fault has been injected)", textfmt.Duration(lasts)), func(s string) (err error) {
		c.EveryFault = false
		if c.For, err = time.ParseDuration(s); err != nil || c.For < time.Second {
			return errors.New("must be a duration of at least 1s, such as 90s or 10m")
		}
		return nil
	})
	f.Uint64Var(&c.Seed, "seed", 0, "random seed for the faults and the workload (default: a new seed)")
	f.IntVar(&c.Replicas, "replicas", 3, "3, 5 or 7")
	f.IntVar(&c.Workers, "workers", 3, "3 to 300")
	faults := f.String("faults", "", "comma-separated fault `NAMES` from jepsen-lite list (default: all; smoke omits the slow ones)")
	features := f.String("features", "", "comma-separated feature `NAMES` from jepsen-lite list, all or none (default: chosen by the seed; all for smoke, none with --old)")
	f.StringVar(&c.Dir, "dir", "", "new or empty `DIR` for the results (default: a temporary directory)")
	f.StringVar(&c.Program, "program", "", "quorate `BINARY` to test (default: build it from this module)")
	f.StringVar(&c.Old, "old", "", "git `COMMIT` of the previous release, to run in a mixed-version cluster")
	if code, ok := f.Read(args, stdout, stderr); !ok {
		return code
	}
	c.Faults = usual
	if *faults != "" {
		c.Faults = strings.Split(*faults, ",")
	}
	for i, fault := range c.Faults {
		fault = strings.TrimSpace(fault)
		c.Faults[i] = fault
		if !slices.Contains(names, fault) {
			return f.Wrong(stderr, "--faults: unknown fault %q (see jepsen-lite list)", fault)
		}
		if slices.Contains(c.Faults[:i], fault) {
			return f.Wrong(stderr, "--faults: %s is listed twice", fault)
		}
	}
	if !slices.Contains([]int{3, 5, 7}, c.Replicas) {
		return f.Wrong(stderr, "--replicas %d: must be 3, 5 or 7", c.Replicas)
	}
	if c.Workers < 3 || c.Workers > 300 {
		return f.Wrong(stderr, "--workers %d: must be 3 to 300", c.Workers)
	}
	if c.Old != "" {
		var err error
		if c.Old, err = local.Commit(c.Old); err != nil {
			return f.Wrong(stderr, "--old: %v", err)
		}
	}
	if c.Seed == 0 {
		c.Seed = 1 + rand.Uint64N(1e9) // keep the seed short enough to type
	}
	switch {
	case *features != "":
	case c.Old != "":
		*features = "none" // the old version may reject their settings
	case name == "smoke":
		*features = "all"
	}
	enabled, err := feature.Select(*features, c.Seed)
	if err != nil {
		return f.Wrong(stderr, "--features: %v", err)
	}
	c.Features = enabled
	selected := strings.Join(c.Faults, ",")
	c.Began = time.Now().UTC()
	c.Faults, c.LeftOut = local.Possible(c)
	if len(c.Faults) == 0 {
		return reportInconclusive(stdout, stderr, fmt.Errorf("none of the selected faults can be injected: %s", strings.Join(c.LeftOut, "; ")))
	}
	if err := prepareResultsDir(ctx, &c, stdout); err != nil {
		return reportInconclusive(stdout, stderr, err)
	}
	if *features == "" {
		// A seed can enable a feature that is newer than the binary.
		var unknown []string
		c.Features, unknown = local.KnownFeatures(ctx, c)
		c.LeftOut = append(c.LeftOut, unknown...)
	}
	c.Repeat = textfmt.Command("go", "run", "./jepsen-lite", "run").Flag("--seed", fmt.Sprint(c.Seed)).Flag("--for", c.For.String()).
		Flag("--replicas", fmt.Sprint(c.Replicas)).Flag("--workers", fmt.Sprint(c.Workers)).
		Flag("--faults", selected).Flag("--features", feature.Set(c.Features).String()).Flag("--old", c.Old).String()
	return recordAndCheck(ctx, c, stdout, stderr)
}

// recordAndCheck performs a run, checks its history and returns the exit code.
func recordAndCheck(ctx context.Context, c local.Config, stdout, stderr io.Writer) int {
	fmt.Fprintf(stdout, "testing: %s\nresults: %s\nrepeat:  %s\n", c.Version, c.Dir, c.Repeat)
	for _, f := range c.LeftOut {
		fmt.Fprintln(stdout, "skipped:", f)
	}
	line := textfmt.NewProgress(stdout)
	line.Say("starting %d replicas", c.Replicas)
	c.Progress = func(p local.Progress) {
		left := textfmt.Duration(p.Left) + " left"
		if p.Left == 0 {
			left = "finishing"
		}
		last := ""
		if p.Last != "" {
			last = ", most recently " + p.Last
		}
		line.Say("%s: %d messages, %d requests, %s%s", left, p.Messages, p.Requests, textfmt.Plural(p.Faults, "fault", "faults"), last)
	}
	finished := context.AfterFunc(ctx, func() { fmt.Fprintln(stderr, "\ninterrupted: stopping all processes, which takes a few seconds") })
	ran := local.Run(ctx, c)
	finished()
	line.End()
	if ctx.Err() != nil {
		ran = errors.New("the run was interrupted")
	}
	r, err := check.Load(c.Dir)
	if err != nil {
		if ran != nil { // the run's error explains why the results are incomplete
			err = ran
		}
		return reportInconclusive(stdout, stderr, err)
	}
	verdicts := check.All(r)
	if ran != nil && !r.Full {
		verdicts = append(verdicts, check.Verdict{Check: "run", Result: check.Inconclusive, Looked: "the run itself", Findings: []string{ran.Error()}})
	}
	return reportVerdicts(c.Dir, r, verdicts, stdout, stderr)
}
