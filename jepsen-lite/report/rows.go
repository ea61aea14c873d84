package report

import (
	"slices"
	"time"
)

// row is one line of the time line, with pictures.
type row struct {
	Title      string // above it, if a new group of rows begins
	Legend     string
	Name, Note string
	Chart      bool // it is higher
	Paths      []path
	Levels     []tick // from above
}

type path struct{ Class, D string }

// tick is a label at a place in percent.
type tick struct {
	At    float64
	Text  string
	Minor bool // left out on a narrow screen
}

// rows are what lies below each other on the time line.
func (p *Report) rows() (rows []row) {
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
		broken = append(broken, row{Name: w.Check, Paths: []path{{"bad", l.spans([]Span{s})}}})
	}
	group("Violations", "the first or clearest occurrence of each", broken)
	group("Faults", "from injection until healed; gray: no effect", l.faultRows())
	var replicas []row
	for _, r := range l.Replicas {
		replicas = append(replicas, row{Name: r.Name, Paths: []path{{"good", l.spans(r.Led)}, {"bad", l.spans(r.Down)}}})
	}
	group("Replicas", "green: leader; red: down", replicas)
	group("MCMP messages", "blue: acknowledged; red: rejected, for example without a leader; gray: the replica was down or partitioned", l.charts(&l.Messages))
	group("Client requests", "blue: succeeded; red: failed; gray: excused by a fault, for example the replica was down", l.charts(&l.Requests))
	return rows
}

// faultRows has a row for each kind, in the order in which they came first.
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
		rows = append(rows, row{Name: kind, Paths: []path{{"some", l.spans(some)}, {"quiet", l.spans(none)}}})
	}
	return rows
}

// charts shows how many there were, and how long they took.
func (l *Line) charts(s *Series) []row {
	most, answered := 1, make([]int, len(s.OK)) // or failed
	for i := range s.OK {
		answered[i] = s.OK[i] + s.Failed[i]
		most = max(most, answered[i]+s.Excused[i])
	}
	rate := round(float64(most) / l.Step.Seconds())
	top := rate * l.Step.Seconds()
	note := number(sum(s.Failed)) + " failed"
	return []row{
		{Name: "per second", Note: note, Chart: true, Levels: []tick{{0, short(rate), false}, {50, short(rate / 2), false}},
			Paths: []path{{"link", bars(s.OK, nil, top)}, {"bad", bars(s.Failed, s.OK, top)}, {"quiet", bars(s.Excused, answered, top)}}},
		{Name: "latency", Note: "p50 to p99", Chart: true, Paths: []path{{"link", bands(s.Median, s.Most)}},
			Levels: []tick{{height(time.Second), "1 s", false}, {height(10 * time.Millisecond), "10 ms", false}}},
	}
}

// round returns the next number that begins with 1, 2, 4, 6 or 8 and goes on with zeros.
func round(f float64) float64 {
	for unit := 1.0; ; unit *= 10 {
		for _, first := range []float64{1, 2, 4, 6, 8} {
			if first*unit >= f {
				return first * unit
			}
		}
	}
}

// ticks are times below the line, eight at most.
func (l *Line) ticks() (list []tick) {
	whole := time.Duration(l.steps()) * l.Step
	every := time.Second
	for _, s := range steps {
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

// step is the one that has a moment.
func (l *Line) step(t time.Time) int {
	return min(max(0, int(t.Sub(l.Began)/l.Step)), l.steps()-1)
}
