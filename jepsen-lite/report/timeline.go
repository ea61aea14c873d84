package report

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Line is the timeline of a run. It has at most a few hundred steps, regardless of the run's
// length.
type Line struct {
	Began    time.Time     `json:"began"`
	Lasted   time.Duration `json:"lasted_ns"`
	Step     time.Duration `json:"step_ns"`
	Faults   []Fault       `json:"faults"`
	Replicas []Replica     `json:"replicas"`
	Messages Series        `json:"messages"`
	Requests Series        `json:"requests"`
}

// Fault is the period from the injection of a fault until it was healed.
type Fault struct {
	What   string `json:"what"`
	Who    string `json:"who"`
	Effect bool   `json:"effect"`
	Span
}

// Replica holds the periods in which a replica was the leader or was down.
type Replica struct {
	Name string `json:"name"`
	Led  []Span `json:"led"`
	Down []Span `json:"down"`
}

// Span is a period, given as offsets from Line.Began.
type Span struct {
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
}

// Series holds operation statistics with one value per timeline step.
type Series struct {
	OK      []int           `json:"ok"`
	Failed  []int           `json:"failed"`
	Excused []int           `json:"excused"`       // failures that a fault excuses
	Median  []time.Duration `json:"median_ns"`     // median latency of successful operations
	Most    []time.Duration `json:"99_percent_ns"` // 99th percentile latency of successful operations
}

// stepLengths lists the possible durations of a timeline step.
var stepLengths = []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour}

const maxSteps = 300

func newTimeline(r *check.Run) Line {
	l := Line{Began: r.About.Began, Step: stepLengths[len(stepLengths)-1]}
	end := l.Began
	for i := range r.Operations {
		o := &r.Operations[i]
		if i == 0 || o.Began.Before(l.Began) {
			l.Began = o.Began
		}
		if o.Ended.After(end) {
			end = o.Ended
		}
	}
	l.Began = l.Began.Truncate(time.Second)
	l.Lasted = end.Sub(l.Began)
	for _, s := range stepLengths {
		if l.Lasted <= maxSteps*s {
			l.Step = s
			break
		}
	}
	l.collectPeriods(r)
	excused := r.Excuse()
	l.Messages = l.series(r, history.Message, excused)
	l.Requests = l.series(r, history.Request, excused)
	return l
}

// collectPeriods fills in the faults, and the leadership and downtime of each replica.
func (l *Line) collectPeriods(r *check.Run) {
	replicas := map[string]*Replica{}
	of := func(name string) *Replica {
		if replicas[name] == nil {
			replicas[name] = &Replica{Name: name}
		}
		return replicas[name]
	}
	for _, c := range r.Copies {
		of(c.Replica)
	}
	for i := range r.Operations {
		o := &r.Operations[i]
		s := Span{o.Began.Sub(l.Began), o.Ended.Sub(l.Began)}
		switch {
		case o.Kind == history.Fault:
			l.Faults = append(l.Faults, Fault{o.What, o.Who, o.Outcome == history.OK, s})
		case o.Kind == history.Leader && o.Who != "": // an empty name means that there was no leader
			of(o.Who).Led = append(of(o.Who).Led, s)
		case o.Kind == history.Down && history.IsReplica(o.Who):
			of(o.Who).Down = append(of(o.Who).Down, s)
		}
	}
	for _, p := range replicas {
		l.Replicas = append(l.Replicas, *p)
	}
	slices.SortFunc(l.Replicas, func(a, b Replica) int { return textfmt.Natural(a.Name, b.Name) })
	slices.SortStableFunc(l.Faults, func(a, b Fault) int { return int(a.From - b.From) })
}

// series counts operations by the step in which they ended. Requests that the client abandoned on
// purpose are not counted.
func (l *Line) series(r *check.Run, kind history.Kind, excused func(*history.Operation) bool) Series {
	n := int(l.Lasted/l.Step) + 1
	s := Series{OK: make([]int, n), Failed: make([]int, n), Excused: make([]int, n), Median: make([]time.Duration, n), Most: make([]time.Duration, n)}
	took := make([][]time.Duration, n)
	for i := range r.Operations {
		o := &r.Operations[i]
		if o.Kind != kind {
			continue
		}
		at := int(o.Ended.Sub(l.Began) / l.Step)
		switch {
		case o.Outcome == history.OK:
			s.OK[at]++
			took[at] = append(took[at], o.Ended.Sub(o.Began))
		case o.Outcome == history.GaveUp:
		case excused(o):
			s.Excused[at]++
		default:
			s.Failed[at]++
		}
	}
	for i, list := range took {
		if len(list) > 0 {
			slices.Sort(list)
			s.Median[i], s.Most[i] = list[len(list)/2], list[len(list)*99/100]
		}
	}
	return s
}

func (l *Line) counts() Counts {
	c := Counts{Messages: sum(l.Messages.OK), Requests: sum(l.Requests.OK), Failed: sum(l.Messages.Failed) + sum(l.Requests.Failed)}
	kinds := map[string]bool{}
	for _, f := range l.Faults {
		if f.Effect {
			c.Faults++
			kinds[f.What] = true
		}
	}
	c.Kinds = len(kinds)
	return c
}

func sum(list []int) (all int) {
	for _, n := range list {
		all += n
	}
	return all
}

// during returns the faults and the leader in the period s.
func (l *Line) during(s Span) (faults []string, leader string) {
	meets := func(o Span) bool { return o.From < s.To && s.From < o.To }
	for _, f := range l.Faults {
		if meets(f.Span) {
			faults = append(faults, strings.TrimSpace(f.What+" "+f.Who))
		}
	}
	for _, r := range l.Replicas {
		if slices.ContainsFunc(r.Led, meets) {
			leader = r.Name
		}
	}
	return faults, leader
}
