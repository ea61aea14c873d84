//go:build linux

package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"text/tabwriter"
)

// Outcome is the result of one scenario in one series.
type Outcome struct {
	Scenario string
	Title    string
	Series   string
	Err      string  `json:",omitempty"` // an error that invalidates the results of all proxies
	Again    bool    `json:",omitempty"` // this is the second attempt, after a goal was missed
	Others   float64 // fraction of the CPUs that other programs used during the scenario
	Cells    []*Cell
	Verdicts []Verdict
}

// maxOtherCPU is the fraction of the CPUs that other programs can use without distorting the
// results.
const maxOtherCPU = 0.05

// Cell is the result of one proxy in one scenario.
type Cell struct {
	Peer   string
	Err    string `json:",omitempty"` // describes an incorrect or missing response, which invalidates Rounds
	Rounds []Result
}

// Verdict is a goal and the measured value.
type Verdict struct {
	Figure string  // the metric, such as "CPU" or "p99"
	Over   string  // the proxy that the goal is relative to, or "" for an absolute goal
	Most   float64 // the goal's upper limit
	Got    float64 // the measured value, or 0 if it could not be measured
	Met    bool
}

func missedGoal(o *Outcome) bool {
	return slices.ContainsFunc(o.Verdicts, func(v Verdict) bool { return !v.Met })
}

// hasFailure reports whether the scenario or any of its cells failed.
func hasFailure(o *Outcome) bool {
	return o.Err != "" || slices.ContainsFunc(o.Cells, func(c *Cell) bool { return c.Err != "" })
}

// cellOf returns the cell of a proxy, or nil if the proxy was not measured.
func (o *Outcome) cellOf(peer string) *Cell {
	i := slices.IndexFunc(o.Cells, func(c *Cell) bool { return c.Peer == peer })
	if i < 0 {
		return nil
	}
	return o.Cells[i]
}

// medianOf returns the median of a metric over the cell's rounds, and whether there are valid
// rounds.
func (c *Cell) medianOf(f figure) (float64, bool) {
	if c == nil || c.Err != "" || len(c.Rounds) == 0 {
		return 0, false
	}
	var values []float64
	for _, r := range c.Rounds {
		values = append(values, f.of(r))
	}
	return median(values), true
}

// medianRatio compares two proxies by the metric f. For each round it divides the first proxy's
// value by the second's, and returns the median of these ratios.
func (o *Outcome) medianRatio(peer, over string, f figure) (float64, bool) {
	a, b := o.cellOf(peer), o.cellOf(over)
	_, okA := a.medianOf(f)
	_, okB := b.medianOf(f)
	if o.Err != "" || !okA || !okB {
		return 0, false
	}
	var values []float64
	for i := range min(len(a.Rounds), len(b.Rounds)) {
		values = append(values, f.of(a.Rounds[i])/f.of(b.Rounds[i]))
	}
	got := median(values)
	return got, !math.IsNaN(got) && !math.IsInf(got, 0)
}

// evaluateGoals compares the results with the goals. It skips goals that are relative to a proxy
// that was not measured.
func (o *Outcome) evaluateGoals() {
	o.Verdicts = nil
	if o.cellOf("quorate") == nil {
		return
	}
	for _, g := range allGoals() {
		if g.scenario != o.Scenario || g.over != "" && o.cellOf(g.over) == nil {
			continue
		}
		v := Verdict{Figure: g.figure.title, Over: g.over, Most: g.limit}
		var ok bool
		if g.over == "" {
			v.Got, ok = o.cellOf("quorate").medianOf(g.figure)
			ok = ok && o.Err == ""
		} else {
			v.Got, ok = o.medianRatio("quorate", g.over, g.figure)
		}
		v.Met = ok && v.Got <= v.Most
		o.Verdicts = append(o.Verdicts, v)
	}
}

// print writes the scenario's table.
func (o *Outcome) print(w io.Writer) {
	if o.Err != "" {
		fmt.Fprintf(w, "FAILED: %s\n", o.Err)
	}
	if o.Others > maxOtherCPU {
		fmt.Fprintf(w, "other processes used %.0f%% of the CPUs, so these results are approximate\n", o.Others*100)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	latency, memory := false, false
	for _, c := range o.Cells {
		for _, r := range c.Rounds {
			latency = latency || r.All.P99 > 0
			memory = memory || r.Before > 0
		}
	}
	head := "PROXY\tCPU s/10,000\t÷ haproxy\tREQUESTS/s\tRSS\t"
	switch {
	case memory:
		head = "PROXY\tCONNECTIONS\tRSS BEFORE\tAFTER\tBYTES EACH\t"
	case latency:
		head += "p50 µs\tp99 µs\tp99.9 µs\tOTHERS' p99\t÷ haproxy: p99\t"
	}
	fmt.Fprintln(t, head)
	for _, c := range o.Cells {
		fmt.Fprintf(t, "%s\t", c.Peer)
		put := func(f figure, format string, scale float64) {
			if v, ok := c.medianOf(f); ok {
				fmt.Fprintf(t, format+"\t", v*scale)
			} else {
				fmt.Fprint(t, "-\t")
			}
		}
		over := func(f figure) {
			if v, ok := o.medianRatio(c.Peer, "haproxy", f); ok {
				fmt.Fprintf(t, "%.2f\t", v)
			} else {
				fmt.Fprint(t, "-\t")
			}
		}
		if memory {
			put(count, "%.0f", 1)
			put(before, "%.1f MiB", 1.0/(1<<20))
			put(rss, "%.1f MiB", 1.0/(1<<20))
			put(idle, "%.0f", 1)
			fmt.Fprintln(t)
			continue
		}
		put(cpu, "%.3f", 1)
		over(cpu)
		put(rate, "%.0f", 1)
		put(rss, "%.1f MiB", 1.0/(1<<20))
		if latency {
			put(p50, "%.0f", 1)
			put(p99, "%.0f", 1)
			put(p999, "%.0f", 1)
			put(others, "%.0f", 1)
			over(p99)
		}
		fmt.Fprintln(t)
	}
	t.Flush()
	for _, c := range o.Cells {
		if c.Err != "" {
			fmt.Fprintf(w, "FAILED: %s: %s\n", c.Peer, c.Err)
		}
	}
	for _, v := range o.Verdicts {
		fmt.Fprintln(w, v)
	}
}

func (v Verdict) String() string {
	word := "met"
	if !v.Met {
		word = "MISSED"
	}
	return fmt.Sprintf("goal: quorate's %s <= %s: %s, %s", v.metricLabel(), v.formatValue(v.Most), v.formatResult(), word)
}

// metricLabel describes what the goal measures.
func (v Verdict) metricLabel() string {
	if v.Over == "" {
		return v.Figure
	}
	return v.Figure + " ÷ " + v.Over
}

func (v Verdict) formatValue(x float64) string {
	switch {
	case x == 0:
		return "-"
	case v.Over == "":
		return fmt.Sprintf("%.0f", x)
	}
	return fmt.Sprintf("%.2f", x)
}

// formatResult formats the measured value, with an extra digit if it narrowly misses the goal.
func (v Verdict) formatResult() string {
	text := v.formatValue(v.Got)
	if !v.Met && text == v.formatValue(v.Most) {
		return fmt.Sprintf("%.3f", v.Got)
	}
	return text
}

// median returns the median of values, which it sorts in place.
func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	slices.Sort(values)
	n := len(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

// quantiles returns the percentiles of latencies given in nanoseconds, or zeros if there are none.
// It sorts ns in place.
func quantiles(ns []int64) Latency {
	if len(ns) == 0 {
		return Latency{}
	}
	slices.Sort(ns)
	at := func(q float64) float64 {
		return float64(ns[min(len(ns)-1, int(math.Ceil(q*float64(len(ns))))-1)]) / 1000
	}
	return Latency{at(0.50), at(0.99), at(0.999)}
}
