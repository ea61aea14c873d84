package report

import (
	"slices"
	"time"
)

// row is one row of the timeline, with its SVG paths.
type row struct {
	Title      string // set in the first row of a group
	Legend     string
	Name, Note string
	Chart      bool // the row is a chart, which is taller than other rows
	Paths      []path
	Levels     []tick // y-axis labels, positioned from the top
}

type path struct{ Class, D string }

// tick is an axis label at a position in percent.
type tick struct {
	At    float64
	Text  string
	Minor bool // hidden on narrow screens
}

// timelineRows returns the rows of the timeline from top to bottom.
func (p *Report) timelineRows() (rows []row) {
	l := &p.Line
	group := func(title, legend string, list []row) {
		if len(list) > 0 {
			list[0].Title, list[0].Legend = title, legend
			rows = append(rows, list...)
		}
	}
	var broken []row
	for _, w := range p.Windows {
		s := Span{w.From.Sub(l.Began), w.To.Sub(l.Began)}
		broken = append(broken, row{Name: w.Check, Paths: []path{{"bad", l.spansPath([]Span{s})}}})
	}
	group("Violations", "the first or clearest occurrence of each", broken)
	group("Faults", "from injection until healed; gray: no effect", l.faultRows())
	var replicas []row
	for _, r := range l.Replicas {
		replicas = append(replicas, row{Name: r.Name, Paths: []path{{"good", l.spansPath(r.Led)}, {"bad", l.spansPath(r.Down)}}})
	}
	group("Replicas", "green: leader; red: down", replicas)
	group("MCMP messages", "blue: acknowledged; red: rejected, for example without a leader; gray: the replica was down or partitioned", l.chartRows(&l.Messages))
	group("Client requests", "blue: succeeded; red: failed; gray: excused by a fault, for example the replica was down", l.chartRows(&l.Requests))
	return rows
}

// faultRows returns a row for each fault type, in order of first occurrence.
func (l *Line) faultRows() (rows []row) {
	var kinds []string
	for _, f := range l.Faults {
		if !slices.Contains(kinds, f.What) {
			kinds = append(kinds, f.What)
		}
	}
	for _, kind := range kinds {
		var some, none []Span
		for _, f := range l.Faults {
			switch {
			case f.What != kind:
			case f.Effect:
				some = append(some, f.Span)
			default:
				none = append(none, f.Span)
			}
		}
		rows = append(rows, row{Name: kind, Paths: []path{{"some", l.spansPath(some)}, {"quiet", l.spansPath(none)}}})
	}
	return rows
}

// chartRows returns the rate chart and the latency chart of a series.
func (l *Line) chartRows(s *Series) []row {
	most, answered := 1, make([]int, len(s.OK)) // answered[i] is the number of successes and unexcused failures in step i
	for i := range s.OK {
		answered[i] = s.OK[i] + s.Failed[i]
		most = max(most, answered[i]+s.Excused[i])
	}
	rate := roundUp(float64(most) / l.Step.Seconds())
	top := rate * l.Step.Seconds()
	note := formatCount(sum(s.Failed)) + " failed"
	return []row{
		{Name: "per second", Note: note, Chart: true, Levels: []tick{{0, formatFloat(rate), false}, {50, formatFloat(rate / 2), false}},
			Paths: []path{{"link", barsPath(s.OK, nil, top)}, {"bad", barsPath(s.Failed, s.OK, top)}, {"quiet", barsPath(s.Excused, answered, top)}}},
		{Name: "latency", Note: "p50 to p99", Chart: true, Paths: []path{{"link", bandsPath(s.Median, s.Most)}},
			Levels: []tick{{latencyY(time.Second), "1 s", false}, {latencyY(10 * time.Millisecond), "10 ms", false}}},
	}
}

// roundUp returns the smallest number that is at least f and is 1, 2, 4, 6 or 8 times a power of
// ten.
func roundUp(f float64) float64 {
	for unit := 1.0; ; unit *= 10 {
		for _, first := range []float64{1, 2, 4, 6, 8} {
			if first*unit >= f {
				return first * unit
			}
		}
	}
}

// timeTicks returns at most eight labels for the time axis.
func (l *Line) timeTicks() (list []tick) {
	whole := time.Duration(l.stepCount()) * l.Step
	every := time.Second
	for _, s := range stepLengths {
		if every = s; whole <= 8*s {
			break
		}
	}
	layout := "15:04:05"
	if every >= time.Minute {
		layout = "15:04"
	}
	for at := l.Began.Truncate(every).Add(every); at.Before(l.Began.Add(whole * 19 / 20)); at = at.Add(every) {
		list = append(list, tick{100 * float64(at.Sub(l.Began)) / float64(whole), at.UTC().Format(layout), len(list)%3 != 0})
	}
	return list
}

// stepAt returns the index of the step that contains t.
func (l *Line) stepAt(t time.Time) int {
	return min(max(0, int(t.Sub(l.Began)/l.Step)), l.stepCount()-1)
}
