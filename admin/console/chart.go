package console

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// charts is the data for the "chart" template: the last hour's traffic, rendered as SVG on the
// server.
type charts struct {
	Steps    int            // number of intervals per curve
	All      []chart        // all replicas combined; empty if there were no requests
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
	From   []failing // workers with the most errors; an empty element means "and others"
}

// failingWorker is a worker with errors in the last hour.
type failing struct {
	Route  string
	Errors string
}

// figure is a value shown next to a chart. Kind identifies its curve if the chart has several.
type figure struct{ Value, Kind string }

// curve is an SVG path. Kind is its CSS class.
type curve struct{ Kind, Path string }

// replicaChart is a row of the per-replica traffic table.
type replicaChart struct {
	Name     string
	Silent   bool
	Requests string // per second
	Errors   string // total for the hour
	P50, P99 string
	Curve    curve
}

// Charts returns the data for the "chart" template.
func (q *request) Charts() charts {
	h := q.Traffic(q.Context())
	c := charts{Steps: len(h.All)}
	requests, errors, p50, p99 := ratesOf(h.All)
	if slices.Max(append(requests, 0)) == 0 {
		return c
	}
	now := h.All[len(h.All)-1]
	c.All = []chart{
		(&chart{
			Name:   "Requests per second",
			Now:    []figure{{Value: number(now.Requests)}},
			Hour:   counted(inHour(requests, &h)),
			Curves: []curve{{"requests", below(requests, roundUp(requests))}},
		}).scaled(requests, &h, perSecond),
		(&chart{
			Name:   "Errors per second",
			Now:    []figure{{Value: number(now.Errors)}},
			Hour:   counted(inHour(errors, &h)),
			Curves: []curve{{"errors", below(errors, roundUp(errors))}},
			From:   mostFailing(h.Workers),
		}).scaled(errors, &h, perSecond),
		(&chart{
			Name:   "Response time",
			Now:    []figure{{waited(now.P50), "p50"}, {waited(now.P99), "p99"}},
			Curves: []curve{{"p99", stairs(p99, roundUp(p99), true)}, {"p50", stairs(p50, roundUp(p99), true)}},
		}).scaled(p99, &h, took),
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

// topFailingWorkers returns the three workers with the most errors, followed by an empty element if
// there are more.
func mostFailing(workers map[string]admin.WorkerHour) (list []failing) {
	routes := slices.Collect(maps.Keys(workers))
	slices.SortFunc(routes, func(a, b string) int {
		return cmp.Or(cmp.Compare(workers[b].Errors, workers[a].Errors), textfmt.Natural(a, b))
	})
	for _, route := range routes {
		n := workers[route].Errors
		switch {
		case n == 0:
			return list
		case len(list) == 3:
			return append(list, failing{})
		}
		list = append(list, failing{route, number(n)})
	}
	return list
}

// replicaCharts returns one row per replica. All curves use the same scale.
func replicaCharts(h *admin.Hour) (rows []replicaChart) {
	most := 0.0
	for _, r := range h.Replicas {
		for _, x := range r.Rates {
			most = max(most, x.Requests)
		}
	}
	for _, r := range h.Replicas {
		row := replicaChart{Name: r.Name, Silent: r.Silent || len(r.Rates) == 0}
		if !row.Silent {
			requests, errors, _, _ := ratesOf(r.Rates)
			now := r.Rates[len(r.Rates)-1]
			row.Requests, row.Errors, row.P50, row.P99 = number(now.Requests), number(inHour(errors, h)), waited(now.P50), waited(now.P99)
			row.Curve = curve{"requests", below(requests, most)}
		}
		rows = append(rows, row)
	}
	return rows
}

func ratesOf(rates []admin.Rate) (requests, errors, p50, p99 []float64) {
	for _, r := range rates {
		requests, errors = append(requests, r.Requests), append(errors, r.Errors)
		p50, p99 = append(p50, r.P50), append(p99, r.P99)
	}
	return requests, errors, p50, p99
}

// hourlyTotal converts per-second rates to the total for the hour.
func inHour(rates []float64, h *admin.Hour) int {
	sum := 0.0
	for _, r := range rates {
		sum += r * float64(h.Step)
	}
	return int(math.Round(sum))
}

func counted(n int) string {
	return "Total: " + number(n)
}

// withPeak returns the chart with its axis label and peak filled in.
func (c *chart) scaled(values []float64, h *admin.Hour, write func(float64) string) chart {
	most := slices.Max(values)
	if most > 0 {
		c.Top = write(roundUp(values))
		after := len(values) - 1 - slices.Index(values, most)
		c.Most, c.When = write(most), h.End.Add(-time.Duration(after*h.Step)*time.Second)
	}
	return *c
}

func perSecond(v float64) string { return number(v) }

// formatLatency is like formatSeconds, but returns a dash for an interval without requests.
func waited(seconds float64) string {
	if seconds == 0 {
		return "–"
	}
	return took(seconds)
}

// roundUp returns the smallest number that is 1, 2 or 5 times a power of ten and not less than any
// of the values.
func roundUp(values []float64) float64 {
	most := max(slices.Max(values), 0.0001)
	unit := math.Pow(10, math.Floor(math.Log10(most)))
	for _, digit := range []float64{1, 2, 5} {
		if most <= digit*unit {
			return digit * unit
		}
	}
	return 10 * unit
}

// chartHeight is the height of a chart in SVG units. Each interval is one unit wide.
const chartHeight = 400

// stepPath returns an SVG path that draws each value as a horizontal segment. If gaps is set, zero
// values are skipped.
func stairs(values []float64, top float64, gaps bool) string {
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
func below(values []float64, top float64) string {
	return fmt.Sprintf("%sV%dH0Z", stairs(values, top, false), chartHeight)
}
