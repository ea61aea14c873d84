// Command mutate measures how many small bugs the tests of a package catch. It plants a seeded sample
// of mutants, one at a time, runs the package's own tests, and lists the mutants that survive.
//
// A mutant replaces an operator, or deletes a statement or a part of a condition.
// The source files stay unchanged.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// options are the flags of the command.
type options struct {
	seed  uint64
	count int            // mutants in all packages together
	files *regexp.Regexp // selects the source files by name
	kinds []kind
	since string // a commit; if set, only the lines that have changed since then are mutated
}

func main() {
	seed := flag.String("seed", "1", "selects the sample")
	count := flag.String("count", "20", "number of mutants in all packages together")
	files := flag.String("files", "", "mutate only the files whose names match this regular `expression`")
	kinds := flag.String("kinds", "", "comma-separated kinds of mutants: operator, statement or condition (default all)")
	since := flag.String("since", "", "mutate only the lines that have changed since this `commit`")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	o, err := parseOptions(*seed, *count, *files, *kinds, *since)
	if err == nil {
		err = run(ctx, os.Stdout, o, flag.Args())
	}
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

// parseOptions converts the values of the flags. Its errors name the variables of make mutate.
func parseOptions(seed, count, files, kinds, since string) (o options, err error) {
	o.since = since
	o.seed, err = strconv.ParseUint(seed, 10, 64)
	if err != nil {
		return o, fmt.Errorf("SEED is %q: must be a number from 0", seed)
	}
	o.count, err = strconv.Atoi(count)
	if err != nil || o.count < 1 {
		return o, fmt.Errorf("COUNT is %q: must be a number from 1", count)
	}
	o.files, err = regexp.Compile(files)
	if err != nil {
		return o, fmt.Errorf("FILES is %q: must be a regular expression: %w", files, err)
	}
	o.kinds, err = parseKinds(kinds)
	return o, err
}

func parseKinds(list string) ([]kind, error) {
	if list == "" {
		return allKinds, nil
	}
	var kinds []kind
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(allKinds, kind(name)) {
			return nil, fmt.Errorf("KINDS is %q: must list some of %q, separated by commas", list, allKinds)
		}
		kinds = append(kinds, kind(name))
	}
	return kinds, nil
}

func run(ctx context.Context, out io.Writer, o options, patterns []string) error {
	if len(patterns) == 0 {
		return errors.New("no package is named; for example, run: make mutate PACKAGES=./fsm")
	}
	packages, err := listPackages(ctx, patterns)
	if err != nil {
		return err
	}
	packages = slices.DeleteFunc(packages, func(p *goPackage) bool {
		return !slices.ContainsFunc(p.GoFiles, o.files.MatchString)
	})
	if len(packages) == 0 {
		return fmt.Errorf("FILES is %q, which matches no source file in the packages: leave out the directory", o.files)
	}
	mutants, err := selectMutants(ctx, packages, o)
	if err != nil {
		return err
	}
	shuffle(mutants, o.seed)
	scores, err := testSample(ctx, out, mutants, o.count)
	if err != nil {
		return err
	}
	return writeSummary(out, o.seed, scores)
}

// selectMutants returns the mutants from which the sample is drawn.
func selectMutants(ctx context.Context, packages []*goPackage, o options) ([]mutant, error) {
	var mutants []mutant
	for _, p := range packages {
		for _, name := range p.GoFiles {
			if !o.files.MatchString(name) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				return nil, err
			}
			found, err := findMutants(&sourceFile{pkg: p, name: name, text: string(text)})
			if err != nil {
				return nil, err
			}
			mutants = append(mutants, found...)
		}
	}
	mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return !slices.Contains(o.kinds, m.kind) })
	if o.since == "" {
		return mutants, nil
	}
	changed, err := changedLines(ctx, packages[0].Module.Dir, o.since)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(mutants, func(m mutant) bool { return !changed[sourceLine{m.file.path(), m.line}] }), nil
}

// shuffle puts the mutants into an order that depends only on the seed.
func shuffle(mutants []mutant, seed uint64) {
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(mutants), func(i, j int) {
		mutants[i], mutants[j] = mutants[j], mutants[i]
	})
}
