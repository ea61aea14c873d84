package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/counters"
)

// charts is the data for the "chart" template: the traffic of the selected period, rendered as SVG
// on the server.
type charts struct {
	Page     *request
	Ranges   []choice
	Steps    int     // number of intervals per curve
	All      []chart // empty if there were no requests
	Ticks    []tick
	Partial  string   // SVG path that covers the intervals for which some replica has no data
	Missing  []string // the replicas that have no data for those intervals
	Replicas []replicaChart
}

// chart is a diagram with a textual summary.
type chart struct {
	Name   string
	Total  string    // sum over the period; empty for latencies
	Peak   string    // empty if all values are 0
	URL    string    // link to the history at the time of the peak
	List   string    // link to the failed requests, in the chart of errors
	Labels [3]string // labels of the y-axis, from the top
	Curves []curve
}

// curve is an SVG path. Kind is its CSS class.
type curve struct{ Kind, Path string }

// replicaChart is a row of the per-replica traffic table.
type replicaChart struct {
	Name  string
	Now   *api.Rate // the latest interval; nil if the replica has no data for it
	Curve string
}

// A chartRange is a period that the charts can show.
type chartRange struct {
	choice
	length, tick time.Duration
}

var chartRanges = []chartRange{
	{choice{Value: "5m", Title: "5 min"}, 5 * time.Minute, time.Minute},
	{choice{Value: "15m", Title: "15 min"}, 15 * time.Minute, 3 * time.Minute},
	{choice{Value: "1h", Title: "1 hour"}, time.Hour, 15 * time.Minute},
}

// selectRange returns the named range. The default is 15 minutes, or 5 minutes if all requests
// were made in that time.
func selectRange(name string, h *api.TrafficHistory) chartRange {
	if i := slices.IndexFunc(chartRanges, func(r chartRange) bool { return r.Value == name }); i >= 0 {
		return chartRanges[i]
	}
	first := slices.IndexFunc(h.All, func(r api.Rate) bool { return r.Requests > 0 })
	if first < 0 || time.Duration((len(h.All)-first)*h.Step)*time.Second <= chartRanges[0].length {
		return chartRanges[0]
	}
	return chartRanges[1]
}

// Charts returns the charts of all traffic.
func (q *request) Charts() charts { return q.chartsOf(q.traffic()) }

// seriesCharts returns the charts of an application or a worker, which the filter selects on the Requests
// page. The median is the mean of the replicas' medians, and p99 is the highest of theirs.
func (q *request) seriesCharts(replicas []counters.Replica, filter ...string) charts {
	all := q.traffic()
	h := api.TrafficHistory{Step: all.Step, End: all.End, All: make([]api.Rate, len(all.All))}
	for _, r := range replicas {
		for age, p := range r.Series[:min(len(r.Series), len(h.All))] {
			sum := &h.All[len(h.All)-1-age]
			requests := float64(p.Requests) / float64(h.Step)
			if requests > 0 {
				sum.P50 = (sum.P50*sum.Requests + float64(p.P50)*requests) / (sum.Requests + requests)
			}
			sum.Requests += requests
			sum.Errors += float64(p.Errors) / float64(h.Step)
			sum.P99 = max(sum.P99, float64(p.P99))
		}
	}
	c := q.chartsOf(&h, filter...)
	for _, r := range replicas {
		h.Replicas = append(h.Replicas, coverageOf(&r, &h))
	}
	c.markPartial(&h)
	return c
}

// coverageOf marks the intervals of h for which a replica has no counters: those before it started, or all
// if it did not respond.
func coverageOf(r *counters.Replica, h *api.TrafficHistory) api.ReplicaHour {
	hour := api.ReplicaHour{Name: r.Name, Rates: make([]api.Rate, len(h.All))}
	for i := range hour.Rates {
		start := h.End.Add(-time.Duration((len(h.All)-i)*h.Step) * time.Second)
		hour.Rates[i].Partial = r.Error != "" || start.Before(r.Started)
	}
	return hour
}

func (q *request) chartsOf(h *api.TrafficHistory, filter ...string) (c charts) {
	c.Page = q
	period := selectRange(q.URL.Query().Get("range"), h)
	for _, r := range chartRanges {
		r.Chosen = r.Value == period.Value
		c.Ranges = append(c.Ranges, r.choice)
	}
	step := time.Duration(max(h.Step, 1)) * time.Second
	c.Steps = min(len(h.All), int(period.length/step))
	start := h.End.Add(-time.Duration(c.Steps) * step)
	values := func(rates []api.Rate, field func(api.Rate) float64) (list []float64) {
		for _, r := range rates[len(rates)-c.Steps:] {
			list = append(list, field(r))
		}
		return list
	}
	requestRate := func(r api.Rate) float64 { return r.Requests }
	requests := values(h.All, requestRate)
	if slices.Max(append(requests, 0)) == 0 {
		return c
	}
	newChart := func(name string, v []float64, top float64, format func(float64) string, curves ...curve) chart {
		x := chart{Name: name, Labels: [3]string{format(top), format(top / 2), "0"}, Curves: curves}
		if peak := slices.Max(v); peak > 0 {
			peakEnd := start.Add(time.Duration(slices.Index(v, peak)+1) * step)
			x.Peak = format(peak)
			x.URL = q.To("/time", "at", peakEnd.Format(time.RFC3339))
		}
		return x
	}
	rateChart := func(name, kind string, v []float64) chart {
		top, sum := max(roundUp(v), 1), 0.0
		x := newChart(name, v, top, formatRate, curve{kind + " area", areaPath(v, top)}, curve{kind, stepPath(v, top, true)})
		for _, rate := range v {
			sum += rate * step.Seconds()
		}
		x.Total = formatNumber(int(math.Round(sum)))
		return x
	}
	p50 := values(h.All, func(r api.Rate) float64 { return r.P50 })
	p99 := values(h.All, func(r api.Rate) float64 { return r.P99 })
	top := max(roundUp(p99), 0.001)
	c.All = []chart{
		rateChart("Requests per second", "requests", requests),
		rateChart("Errors per second", "errors", values(h.All, func(r api.Rate) float64 { return r.Errors })),
		newChart("Latency", p99, top, formatSeconds, curve{"p50", stepPath(p50, top, true)}, curve{"p99", stepPath(p99, top, true)}),
	}
	c.All[1].List = q.ErrorsURL(filter...)
	for t := start.Truncate(period.tick).Add(period.tick); !t.After(h.End); t = t.Add(period.tick) {
		c.Ticks = append(c.Ticks, tick{X: formatPercent(t.Sub(start).Seconds() / h.End.Sub(start).Seconds()), Time: t})
	}
	c.markPartial(h)
	for _, r := range h.Replicas {
		row := replicaChart{Name: r.Name}
		if len(r.Rates) == len(h.All) {
			row.Curve = areaPath(values(r.Rates, requestRate), slices.Max(requests))
			if last := &r.Rates[len(r.Rates)-1]; !r.Silent && !last.Partial {
				row.Now = last
			}
		}
		c.Replicas = append(c.Replicas, row)
	}
	return c
}

// markPartial sets Partial and Missing. It skips the intervals up to and including the first one
// with data, because the replicas of a new cluster do not start at the same instant.
func (c *charts) markPartial(h *api.TrafficHistory) {
	var path strings.Builder
	offset, started := len(h.All)-c.Steps, false
	for i := range h.All {
		var missing []string
		for _, r := range h.Replicas {
			if i >= len(r.Rates) || r.Rates[i].Partial {
				missing = append(missing, r.Name)
			}
		}
		if started && i >= offset && missing != nil {
			fmt.Fprintf(&path, "M%d 0h1V%dh-1Z", i-offset, chartHeight)
			c.Missing = append(c.Missing, missing...)
		}
		started = started || len(missing) < len(h.Replicas)
	}
	slices.Sort(c.Missing)
	c.Partial, c.Missing = path.String(), slices.Compact(c.Missing)
}

// formatRate formats a rate per second, without rounding a low rate to 0.
func formatRate(v float64) string {
	if v > 0 && v < 0.1 {
		return "<0.1"
	}
	return formatNumber(v)
}

// formatLatency is like formatSeconds, but returns a dash for an interval without requests.
func formatLatency(seconds float64) string {
	if seconds == 0 {
		return "–"
	}
	return formatSeconds(seconds)
}

// roundUp returns the smallest number that is 1, 2 or 5 times a power of ten and not less than any
// of the values.
func roundUp(values []float64) float64 {
	peak := max(slices.Max(values), 0.0001)
	unit := math.Pow(10, math.Floor(math.Log10(peak)))
	for _, digit := range []float64{1, 2, 5} {
		if peak <= digit*unit {
			return digit * unit
		}
	}
	return 10 * unit
}

// chartHeight is the height of a chart in SVG units. Each interval is one unit wide.
const chartHeight = 400

// stepPath returns an SVG path that draws each value as a horizontal segment. If gaps is set, zero
// values are skipped.
func stepPath(values []float64, top float64, gaps bool) string {
	level := func(v float64) int {
		if v == 0 && gaps {
			return -1
		}
		return chartHeight - int(math.Round(v/top*chartHeight))
	}
	var path []byte
	last := -1
	for i := 0; i < len(values); {
		at, from := level(values[i]), i
		for i < len(values) && level(values[i]) == at {
			i++
		}
		if last < 0 && at >= 0 {
			path = fmt.Appendf(path, "M%d %d", from, at)
		} else if at >= 0 {
			path = fmt.Appendf(path, "V%d", at)
		}
		last = at
		if at >= 0 {
			path = fmt.Appendf(path, "H%d", i)
		}
	}
	return string(path)
}

// areaPath returns an SVG path for the area under the line that stepPath draws.
func areaPath(values []float64, top float64) string {
	return fmt.Sprintf("%sV%dH0Z", stepPath(values, top, false), chartHeight)
}
