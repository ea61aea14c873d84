//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
)

// maxCostIncrease is the limit, in percent above the baseline.
const maxCostIncrease = 3

// These scenarios are get1k with every request traced, with concurrency limits, and with zones.
const tracedScenario, limitedScenario, zonedScenario, sitesScenario = "traced", "limited", "zoned", "sites"

// variantLimits replaces maxCostIncrease for the scenarios that use the baseline of get1k.
var variantLimits = map[string]int{tracedScenario: 30, limitedScenario: maxCostIncrease + 5, zonedScenario: maxCostIncrease + 2, sitesScenario: maxCostIncrease + 2}

// referenceOf returns the scenario of the baseline with which a scenario is compared.
func referenceOf(name string) string {
	if variantLimits[name] > 0 {
		return "get1k"
	}
	return name
}

// costs holds the results of one binary by scenario.
type costs map[string]cost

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
// baseline. Each list has at most the given number of rows.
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
	list("largest changes", subtract(c.Functions, baseline.Functions), c.Functions, baseline.Functions)
}

// compare prints the totals, and returns an error if a scenario exceeds the baseline by more than
// its limit.
func (c costs) compare(w io.Writer, baseline costs) error {
	var errs []error
	fmt.Fprintf(w, "%-12s %8s %8s\n", "scenario", "count", "baseline")
	for _, name := range slices.Sorted(maps.Keys(c)) {
		got, want := c[name].Total, baseline[referenceOf(name)].Total
		if got <= 0 || want <= 0 {
			errs = append(errs, fmt.Errorf("%s: no instructions were counted", name))
			continue
		}
		increase := float64(got-want) * 100 / float64(want)
		fmt.Fprintf(w, "%-12s %8d %8d  %+.1f%%\n", name, got, want, increase)
		if limit := cmp.Or(variantLimits[name], maxCostIncrease); increase > float64(limit) {
			errs = append(errs, fmt.Errorf("%s is %.2f%% above the baseline; the limit is %d%%", name, increase, limit))
		}
	}
	return errors.Join(errs...)
}
