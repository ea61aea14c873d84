package report

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Line is a run on a time line. It has at most some hundred steps, however long the run was.
type Line struct {
	Began    time.Time     `json:"began"`
	Lasted   time.Duration `json:"lasted_ns"`
	Step     time.Duration `json:"step_ns"`
	Faults   []Fault       `json:"faults"`
	Replicas []Replica     `json:"replicas"`
	Messages Series        `json:"messages"`
	Requests Series        `json:"requests"`
}

// Fault is when something was broken until it was healed.
type Fault struct {
	What   string `json:"what"`
	Who    string `json:"who"`
	Effect bool   `json:"effect"`
	Span
}

// Replica is when a replica led, and when it did not run.
type Replica struct {
	Name string `json:"name"`
	Led  []Span `json:"led"`
	Down []Span `json:"down"`
}

// Span is a time since Line.Began.
type Span struct {
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
}

// Series has a value for each step.
type Series struct {
	OK      []int           `json:"ok"`
	Failed  []int           `json:"failed"`
	Excused []int           `json:"excused"`       // failed, too, but nobody could have answered them
	Median  []time.Duration `json:"median_ns"`     // of those that were answered
	Most    []time.Duration `json:"99_percent_ns"` // 99 % took no longer
}

// steps are the lengths that a step may have.
var steps = []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour}

const mostSteps = 300

func lineOf(r *check.Run) Line {
	l := Line{Began: r.About.Began, Step: steps[len(steps)-1]}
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
	for _, s := range steps {
		if l.Lasted <= mostSteps*s {
			l.Step = s
			break
		}
	}
	l.rows(r)
	excused := r.Excuse()
	l.Messages = l.series(r, history.Message, excused)
	l.Requests = l.series(r, history.Request, excused)
	return l
}

// rows finds faults, leaders and replicas that did not run.
func (l *Line) rows(r *check.Run) {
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
		case o.Kind == history.Leader && o.Who != "": // else there was none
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

// series counts operations by the step in which they ended. Who gave up on purpose did not fail.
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

// during names the faults and the leader of a time.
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
