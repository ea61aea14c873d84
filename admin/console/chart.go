package console

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
)

// charts is the data for the "chart" template: the last hour's traffic, rendered as SVG on the
// server.
type charts struct {
	Steps    int            // number of intervals per curve
	All      []chart        // charts for all replicas combined; empty if there were no requests
	Replicas []replicaChart // set only if there are several replicas
}

// chart is a diagram with a textual summary.
type chart struct {
	Name   string
	Now    []figure // values of the latest interval
	Hour   string   // total for the hour
	Most   string   // peak value; empty if there is none
	When   time.Time
	URL    string // link to the history at the time of the peak; optional
	Top    string // label of the top of the y-axis
	Curves []curve
}

// figure is a value shown next to a chart. Kind identifies its curve if the chart has several.
type figure struct{ Value, Kind string }

// curve is an SVG path. Kind is its CSS class.
type curve struct{ Kind, Path string }

// replicaChart is a row of the per-replica traffic table.
type replicaChart struct {
	Name     string
	Silent   bool
	Requests string // requests per second
	Errors   string // number of errors in the last hour
	P50, P99 string
	Curve    curve
}

// Charts returns the data for the "chart" template.
func (q *request) Charts() charts {
	h := q.Traffic(q.Context())
	c := charts{Steps: len(h.All)}
	requests, errors, p50, p99 := splitRates(h.All)
	if slices.Max(append(requests, 0)) == 0 {
		return c
	}
	now := h.All[len(h.All)-1]
	c.All = []chart{
		(&chart{
			Name:   "Requests per second",
			Now:    []figure{{Value: formatNumber(now.Requests)}},
			Hour:   formatTotal(hourlyTotal(requests, &h)),
			Curves: []curve{{"requests", areaPath(requests, roundUp(requests))}},
		}).withPeak(requests, &h, formatRate),
		(&chart{
			Name:   "Errors per second",
			Now:    []figure{{Value: formatNumber(now.Errors)}},
			Hour:   formatTotal(hourlyTotal(errors, &h)),
			Curves: []curve{{"errors", areaPath(errors, roundUp(errors))}},
		}).withPeak(errors, &h, formatRate),
		(&chart{
			Name:   "Response time",
			Now:    []figure{{formatLatency(now.P50), "p50"}, {formatLatency(now.P99), "p99"}},
			Curves: []curve{{"p99", stepPath(p99, roundUp(p99), true)}, {"p50", stepPath(p50, roundUp(p99), true)}},
		}).withPeak(p99, &h, formatSeconds),
	}
	if slices.ContainsFunc(q.menu, func(p page) bool { return p.Path == "/time" }) {
		for i := range c.All {
			c.All[i].URL = q.To("/time", "at", c.All[i].When.Format(time.RFC3339))
		}
	}
	if len(h.Replicas) > 1 {
		c.Replicas = replicaCharts(&h)
	}
	return c
}

// replicaCharts returns one row per replica. All curves use the same scale.
func replicaCharts(h *admin.TrafficHistory) (rows []replicaChart) {
	peak := 0.0
	for _, r := range h.Replicas {
		for _, x := range r.Rates {
			peak = max(peak, x.Requests)
		}
	}
	for _, r := range h.Replicas {
		row := replicaChart{Name: r.Name, Silent: r.Silent || len(r.Rates) == 0}
		if !row.Silent {
			requests, errors, _, _ := splitRates(r.Rates)
			now := r.Rates[len(r.Rates)-1]
			row.Requests, row.Errors, row.P50, row.P99 = formatNumber(now.Requests), formatNumber(hourlyTotal(errors, h)), formatLatency(now.P50), formatLatency(now.P99)
			row.Curve = curve{"requests", areaPath(requests, peak)}
		}
		rows = append(rows, row)
	}
	return rows
}

func splitRates(rates []admin.Rate) (requests, errors, p50, p99 []float64) {
	for _, r := range rates {
		requests, errors = append(requests, r.Requests), append(errors, r.Errors)
		p50, p99 = append(p50, r.P50), append(p99, r.P99)
	}
	return requests, errors, p50, p99
}

// hourlyTotal converts per-second rates to the total for the hour.
func hourlyTotal(rates []float64, h *admin.TrafficHistory) int {
	sum := 0.0
	for _, r := range rates {
		sum += r * float64(h.Step)
	}
	return int(math.Round(sum))
}

func formatTotal(n int) string {
	return "Total: " + formatNumber(n)
}

// withPeak returns the chart with its axis label and peak filled in.
func (c *chart) withPeak(values []float64, h *admin.TrafficHistory, write func(float64) string) chart {
	peak := slices.Max(values)
	if peak > 0 {
		c.Top = write(roundUp(values))
		after := len(values) - 1 - slices.Index(values, peak)
		c.Most, c.When = write(peak), h.End.Add(-time.Duration(after*h.Step)*time.Second)
	}
	return *c
}

func formatRate(v float64) string { return formatNumber(v) }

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
		if last = at; at >= 0 {
			path = fmt.Appendf(path, "H%d", i)
		}
	}
	return string(path)
}

// areaPath returns an SVG path for the area under the line that stepPath draws.
func areaPath(values []float64, top float64) string {
	return fmt.Sprintf("%sV%dH0Z", stepPath(values, top, false), chartHeight)
}
