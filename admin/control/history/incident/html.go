package incident

import (
	_ "embed"
	"html/template"
	"io"
	"time"
)

//go:embed report.html
var pageSource string

var page = template.Must(template.New("report").Parse(pageSource))

// WriteHTML writes the report as one page that has no scripts, and loads nothing.
func (r *Report) WriteHTML(w io.Writer, zone *time.Location) error {
	return page.Execute(w, presenter{r, zone})
}

// A bar is a position on the timeline, in percent.
type bar struct{ Left, Width, Height float64 }

// Bar returns the position of an interval.
func (p presenter) Bar(from, to time.Time) bar {
	position := func(t time.Time) float64 {
		return min(max(100*float64(t.Sub(p.From))/float64(max(p.To.Sub(p.From), 1)), 0), 100)
	}
	return bar{Left: position(from), Width: position(to) - position(from)}
}

// BarClass returns the CSS class of an episode's bar, or "" if only the columns show it.
func (e Episode) BarClass() string {
	switch {
	case e.IsOutage:
		return "outage"
	case e.run != nil:
		return "disruption"
	}
	return ""
}

// Columns returns the columns of a minute by their CSS class. The one for failed requests covers the
// lower part of the other.
func (p presenter) Columns(m Minute) map[string]bar {
	columns := map[string]bar{}
	for class, n := range map[string]uint64{"failed": m.Failed, "degraded": m.Failed + m.ClientErrors + m.unknownAbandoned + m.Latency.Slow} {
		if n > 0 {
			b := p.Bar(m.Start, m.Start.Add(time.Minute))
			b.Height = 100 * min(share(n, m.Requests), 1)
			columns[class] = b
		}
	}
	return columns
}

// Ticks returns the labels of the time axis.
func (p presenter) Ticks() []string {
	return []string{p.Clock(p.From), p.Clock(p.From.Add(p.To.Sub(p.From) / 2)), p.Clock(p.To)}
}

// A lane is one row of the timeline.
type lane struct {
	Name  string
	Parts []Interval
}

// Lanes returns one row for each kind of condition.
func (p presenter) Lanes() []lane {
	return groupLanes(len(p.Conditions), func(i int) (string, Interval) { return p.Conditions[i].What, p.Conditions[i].Interval })
}

// ObserverLanes returns one row for each replica.
func (p presenter) ObserverLanes() []lane {
	return groupLanes(len(p.Observers), func(i int) (string, Interval) {
		return p.Observers[i].Replica, Interval{p.Observers[i].From, p.Observers[i].To}
	})
}

func groupLanes(n int, item func(int) (string, Interval)) (lanes []lane) {
	positions := map[string]int{}
	for i := range n {
		name, part := item(i)
		if _, exists := positions[name]; !exists {
			positions[name], lanes = len(lanes), append(lanes, lane{Name: name})
		}
		lanes[positions[name]].Parts = append(lanes[positions[name]].Parts, part)
	}
	return lanes
}
