//go:build linux

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
)

// maxCostIncrease is the limit, in percent above the baseline.
const maxCostIncrease = 3

// These scenarios are get1k with every request traced, with concurrency limits, and with zones.
const tracedScenario, limitedScenario, zonedScenario, sitesScenario = "traced", "limited", "zoned", "sites"

// variantLimits replaces maxCostIncrease for the scenarios that use the baseline of get1k.
var variantLimits = map[string]int{tracedScenario: 30, limitedScenario: maxCostIncrease + 5, zonedScenario: maxCostIncrease + 2, sitesScenario: maxCostIncrease + 2}

// of returns the baseline of a scenario.
func (c costs) of(name string) cost {
	if variantLimits[name] > 0 {
		name = "get1k"
	}
	return c.Scenarios[name]
}

// costs is the result of a run with -cost, and the content of the baseline file.
type costs struct {
	Version   string
	Build     string // from describeBuild
	Scenarios map[string]cost
}

// cost holds the instructions per request in one scenario.
type cost struct {
	Total     int
	Functions map[string]int // without their callees, unless those are inlined
}

// costOf returns the cost of the requests by which a long run exceeds a short one.
func costOf(short, long map[string]int64, requests int) cost {
	perRequest := func(n int64) int { return int(math.Round(float64(n) / float64(requests))) }
	c := cost{Functions: make(map[string]int)}
	var total int64
	for name, n := range subtract(long, short) {
		total += n
		if perRequest(n) > 0 {
			c.Functions[name] = perRequest(n)
		}
	}
	c.Total = perRequest(total)
	return c
}

// subtract returns a − b for every key of either map.
func subtract[N int | int64](a, b map[string]N) map[string]N {
	difference := maps.Clone(a)
	for name, n := range b {
		difference[name] -= n
	}
	return difference
}

// byPackage adds up the functions of each package.
func (c cost) byPackage() map[string]int {
	packages := make(map[string]int)
	for name, n := range c.Functions {
		name, _, _ = strings.Cut(name, "[") // type arguments contain other packages
		dir := name[:strings.LastIndexByte(name, '/')+1]
		base, _, qualified := strings.Cut(name[len(dir):], ".")
		if !qualified && name != "???" { // cachegrind's name for code without symbols
			base = "runtime" // assembly routines such as aeshashbody
		}
		packages[dir+base] += n
	}
	return packages
}

// print lists the packages and functions that cost the most, and those that differ most from the
// baseline, if there is one. Each list has at most the given number of rows.
func (c cost) print(w io.Writer, baseline cost, rows int) {
	list := func(title string, order, now, before map[string]int) {
		names := slices.SortedFunc(maps.Keys(order), func(a, b string) int {
			return cmp.Or(cmp.Compare(max(order[b], -order[b]), max(order[a], -order[a])), cmp.Compare(a, b))
		})
		fmt.Fprintf(w, "%8s %8s  %s\n", "count", "change", title)
		for _, name := range names[:min(rows, len(names))] {
			if order[name] != 0 {
				fmt.Fprintf(w, "%8d %+8d  %.120s\n", now[name], now[name]-before[name], name)
			}
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "%d instructions per request\n\n", c.Total)
	packages := c.byPackage()
	list("largest packages", packages, packages, baseline.byPackage())
	list("largest functions", c.Functions, c.Functions, baseline.Functions)
	if baseline.Total > 0 {
		list("largest changes", subtract(c.Functions, baseline.Functions), c.Functions, baseline.Functions)
	}
}

// compare prints the totals, and returns an error if a scenario has no baseline or exceeds it by
// more than maxCostIncrease.
func (c costs) compare(w io.Writer, baseline costs) error {
	var errs []error
	fmt.Fprintf(w, "%-12s %8s %8s  (the baseline is quorate %s)\n", "scenario", "count", "baseline", baseline.Version)
	for _, name := range slices.Sorted(maps.Keys(c.Scenarios)) {
		got, want := c.Scenarios[name].Total, baseline.of(name).Total
		if want == 0 {
			errs = append(errs, fmt.Errorf("%s has no baseline; write one with -record", name))
			continue
		}
		increase := float64(got-want) * 100 / float64(want)
		fmt.Fprintf(w, "%-12s %8d %8d  %+.1f%%\n", name, got, want, increase)
		if limit := cmp.Or(variantLimits[name], maxCostIncrease); increase > float64(limit) {
			errs = append(errs, fmt.Errorf("%s is %.2f%% above the baseline; the limit is %d%%", name, increase, limit))
		}
	}
	if c.Build != baseline.Build {
		errs = append(errs, fmt.Errorf("the counts are not comparable: this binary was built with %q, and the baseline's with %q; "+
			"build quorate %s like this binary, and measure it with -record and -proxy-binary", c.Build, baseline.Build, baseline.Version))
	}
	return errors.Join(errs...)
}

func readCosts(name string) (c costs, err error) {
	data, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil {
		return c, fmt.Errorf("baseline %s: %w", name, err)
	}
	return c, nil
}

func (c costs) write(name string) error {
	data, err := json.MarshalIndent(c, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(name, append(data, '\n'), 0o644)
}
