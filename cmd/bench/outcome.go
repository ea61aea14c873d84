//go:build linux

package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"text/tabwriter"
)

// Outcome is the result of one scenario in one series.
type Outcome struct {
	Scenario string
	Title    string
	Kind     string
	Series   string
	Err      string  `json:",omitempty"` // an error that invalidates the results of all proxies
	Others   float64 // fraction of the CPUs that other programs used during the scenario
	Cells    []*Cell
}

// maxOtherCPU is the fraction of the CPUs that other programs can use without distorting the
// results.
const maxOtherCPU = 0.05

// Cell is the result of one proxy in one scenario.
type Cell struct {
	Peer    string
	Err     string `json:",omitempty"` // describes an incorrect or missing response, which invalidates Rounds
	LogLine int    `json:",omitempty"` // average length of an access log line in bytes
	Rounds  []Result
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

// values returns a proxy's value of m in each round, or nil if the proxy has no valid results.
func (o *Outcome) values(peer string, m *metric) (values []float64) {
	if c := o.cellOf(peer); c != nil && c.Err == "" && o.Err == "" {
		for _, r := range c.Rounds {
			values = append(values, m.of(r))
		}
	}
	return values
}

// estimate is the median of a series of rounds.
type estimate struct {
	value  float64
	margin float64 // half the width of the 95% confidence interval
	lower  float64 // the lower end of that interval, which need not be symmetric
	upper  float64
	rounds int // 0 if there is no value
}

// estimateOf sorts values in place. The confidence interval comes from order statistics, so it
// assumes no particular distribution. Up to eight values, it is their whole range.
func estimateOf(values []float64) estimate {
	n := len(values)
	if n == 0 {
		return estimate{}
	}
	value := median(values)
	outside := max(0, int((float64(n)-1.96*math.Sqrt(float64(n))-1)/2))
	lower, upper := values[outside], values[n-1-outside]
	return estimate{value: value, margin: (upper - lower) / 2, lower: lower, upper: upper, rounds: n}
}

// format formats the value without its margin.
func (e estimate) format(decimals int) string {
	if e.rounds == 0 {
		return "–"
	}
	return strconv.FormatFloat(e.value, 'f', decimals, 64)
}

// formatRatio formats the value with its margin, if there is one.
func (e estimate) formatRatio() string {
	if e.rounds < 2 {
		return e.format(2)
	}
	return fmt.Sprintf("%.2f ± %.2f", e.value, e.margin)
}

func (o *Outcome) medianOf(peer string, m *metric) estimate { return estimateOf(o.values(peer, m)) }

// ratio divides one proxy's value of m by another's within each round, because the host's speed
// changes between rounds.
func (o *Outcome) ratio(peer, over string, m *metric) estimate {
	if over == bestPeer {
		over = o.bestPeer(m)
	}
	a, b := o.values(peer, m), o.values(over, m)
	var ratios []float64
	for i := range min(len(a), len(b)) {
		if b[i] > 0 {
			ratios = append(ratios, a[i]/b[i])
		}
	}
	return estimateOf(ratios)
}

// bestPeer returns the other proxy to which quorate has the highest ratio of m, or "" if there is
// none.
func (o *Outcome) bestPeer(m *metric) (best string) {
	highest := math.Inf(-1)
	for _, c := range o.Cells {
		if e := o.ratio("quorate", c.Peer, m); isCompetitor(c.Peer) && e.rounds > 0 && e.value > highest {
			best, highest = c.Peer, e.value
		}
	}
	return best
}

// isPrecise reports whether the ratio of CPU time to the best peer's needs no further rounds.
func (o *Outcome) isPrecise() bool {
	e := o.ratio("quorate", bestPeer, cpu)
	return e.rounds >= latencyRounds && e.margin < 0.04
}

// verdict is a goal and the measured value.
type verdict struct {
	goal
	got estimate
}

// missed reports whether the whole confidence interval is above the limit.
func (v verdict) missed() bool { return v.got.lower > v.limit }

// status returns the verdict in words. A goal is met only if the whole confidence interval is within the limit.
func (v verdict) status() string {
	switch {
	case v.missed():
		return "MISSED"
	case v.got.upper > v.limit:
		return "undecided"
	}
	return "met"
}

// verdicts compares the results with those goals for which the necessary proxies have results.
func (o *Outcome) verdicts() (verdicts []verdict) {
	for _, g := range goals[o.Scenario] {
		got := o.medianOf("quorate", g.metric)
		if g.over != "" {
			got = o.ratio("quorate", g.over, g.metric)
		}
		if got.rounds > 0 && o.Series == goalSeries(o.Scenario) {
			verdicts = append(verdicts, verdict{g, got})
		}
	}
	return verdicts
}

func missedGoal(o *Outcome) bool { return slices.ContainsFunc(o.verdicts(), verdict.missed) }

// print writes the scenario's table.
func (o *Outcome) print(w io.Writer) {
	if o.Err != "" {
		fmt.Fprintf(w, "FAILED: %s\n", o.Err)
	}
	if o.Others > maxOtherCPU {
		fmt.Fprintf(w, "other processes used %.0f%% of the CPUs, so these results are approximate\n", o.Others*100)
	}
	metrics := []*metric{cpu, throughput, rss}
	switch o.Kind {
	case kindLatency:
		metrics = []*metric{cpu, p50, p99, p999, rss}
	case kindIdle:
		metrics = []*metric{idleMemory, idleCPU, disconnect, idleConns, rss}
	case kindReuse:
		metrics = []*metric{cpu, opened, p99, rss}
	case kindUpload:
		metrics = []*metric{duration, rss}
	case kindBurst:
		metrics = []*metric{longestWait, duration, cpu, rss}
	case kindUneven:
		metrics = []*metric{p99Wait, meanWait, delayed}
	case kindTrio:
		metrics = []*metric{idleCPU}
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "proxy\t%s\t÷ floor\tquorate ÷ proxy\t", metrics[0].title)
	for _, m := range metrics[1:] {
		fmt.Fprintf(t, "%s\t", m.title)
	}
	for _, c := range o.Cells {
		m := metrics[0]
		fmt.Fprintf(t, "\n%s\t%s\t%s\t%s\t", c.Peer, o.medianOf(c.Peer, m).format(m.decimals),
			o.ratio(c.Peer, floor, m).format(2), o.ratio("quorate", c.Peer, m).formatRatio())
		for _, m := range metrics[1:] {
			fmt.Fprintf(t, "%s\t", o.medianOf(c.Peer, m).format(m.decimals))
		}
	}
	fmt.Fprintln(t)
	t.Flush()
	for _, c := range o.Cells {
		if c.Err != "" {
			fmt.Fprintf(w, "FAILED: %s: %s\n", c.Peer, c.Err)
		}
	}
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
