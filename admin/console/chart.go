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

// charts is what the template "chart" shows: the traffic of the last hour. The server draws it.
type charts struct {
	Steps    int            // in a curve
	All      []chart        // of all replicas together; none if there was no request
	Replicas []replicaChart // if there are several
}

// chart is a diagram with what people want to know of it in words.
type chart struct {
	Name   string
	Now    []figure // the newest step
	Hour   string   // about the whole hour
	Most   string   // the largest value, "" if there is none
	When   time.Time
	URL    string // what happened then, "" if no page shows that
	Top    string // what the upper edge stands for
	Curves []curve
	From   []failing // the workers with most of it. An empty one stands for others
}

// failing is a worker with errors in the last hour.
type failing struct {
	Route  string
	Errors string
}

// figure is a value beside a diagram. Kind is that of its curve, if there are several.
type figure struct{ Value, Kind string }

// curve is a path of an SVG. Kind is its class.
type curve struct{ Kind, Path string }

// replicaChart is a row of the table of replicas.
type replicaChart struct {
	Name     string
	Silent   bool
	Requests string // per second
	Errors   string // in the hour
	P50, P99 string
	Curve    curve
}

// Charts is what the template "chart" shows.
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

// mostFailing returns the three workers with most errors.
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

// replicaCharts are rows whose curves have the same scale.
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

// inHour makes a number of what happened in the hour out of rates.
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

// scaled fills in what follows from the largest value.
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

// waited is took for a step that may have no requests.
func waited(seconds float64) string {
	if seconds == 0 {
		return "–"
	}
	return took(seconds)
}

// roundUp returns a round number at or above all values: 1, 2 or 5 with zeros.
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

// chartHeight is that of an SVG in its own units. Each step is one unit wide.
const chartHeight = 400

// stairs draws each value as a level piece. With gaps, there is none for 0.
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

// below is the area below such a line.
func below(values []float64, top float64) string {
	return fmt.Sprintf("%sV%dH0Z", stairs(values, top, false), chartHeight)
}
