// Package incident summarizes a period of the history: which applications were affected, for how long,
// and what preceded the start and the end. It states what was recorded, and does not guess causes.
package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/raftnode/archive"
)

// A Report is the result of `quorate replay report`.
type Report struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Context string    `json:"context,omitempty"` // the selector to which the report is limited

	Observers  []observation.Span `json:"observers"`  // when each replica was observing
	Unobserved []Interval         `json:"unobserved"` // when none was

	Traffic      []Traffic     `json:"traffic"`      // every application with requests, the affected ones first
	Applications []Application `json:"applications"` // those that were affected, by the number of failed requests
	Unaffected   int           `json:"unaffected"`   // the number of other applications that had requests
	Holds        []Hold        `json:"holds"`        // the drains and holds from before the period, oldest first
	Conditions   []Condition   `json:"conditions"`   // what the replicas observed, by its start
	Changes      []api.Event   `json:"changes"`      // the log entries and the replicas' starts and stops, oldest first

	// The numbers of items beyond the limits of the lists.
	OmittedApplications int `json:"omitted_applications,omitempty"`
	OmittedHolds        int `json:"omitted_holds,omitempty"`
	OmittedConditions   int `json:"omitted_conditions,omitempty"`
	OmittedChanges      int `json:"omitted_changes,omitempty"`

	Warnings []string `json:"warnings,omitempty"`
}

// An Interval is a period of time.
type Interval struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Duration returns the length of the interval.
func (i Interval) Duration() time.Duration { return i.To.Sub(i.From) }

// The limits of the lists in a report.
const (
	maxApplications = 50
	maxHolds        = 50
	maxConditions   = 100
	maxChanges      = 200
)

// A builder holds what a report is built from.
type builder struct {
	Interval
	entries      *archive.Reader
	observations *observation.Reader
	warnings     []string

	spans  []observation.Span
	events []api.Event  // all kinds, from lookBack before the period, oldest first
	states []*fsm.State // at the start and the end of the period, as far as they are known

	// selected has the result of relevanceFor for each selected application. It is nil without a selector.
	selected map[appid.ID]func(*api.Event) bool
}

// Build returns the report for a period. A selector other than the zero ID limits it to what can
// concern the matching applications, and it is an error if there is none.
func Build(entries *archive.Reader, observations *observation.Reader, from, to time.Time, selector appid.ID) (*Report, error) {
	b := &builder{Interval: Interval{from.UTC(), to.UTC()}, entries: entries, observations: observations, spans: observations.Spans(from, to)}
	b.events = b.eventsIn(Interval{from.Add(-lookBack), to})
	for _, t := range []time.Time{from, to} {
		if state, _, err := history.StateAt(entries, history.Moment{Time: t}); err == nil {
			b.states = append(b.states, state)
		}
	}
	r := &Report{From: b.From, To: b.To, Context: selector.String(), Observers: []observation.Span{}, Unobserved: []Interval{}}
	for _, gap := range observations.Gaps(b.From, b.To, time.Second) {
		r.Unobserved = append(r.Unobserved, Interval{gap.From, gap.To})
	}
	for _, s := range b.spans {
		cut := b.cut(Interval{s.From, s.To})
		r.Observers = append(r.Observers, observation.Span{Replica: s.Replica, From: cut.From, To: cut.To})
	}
	conditions := b.conditions()
	if err := b.addApplications(r, selector, conditions); err != nil {
		return nil, err
	}
	conditions = slices.DeleteFunc(conditions, func(c Condition) bool { return !b.isSelected(c.Route, c.Alias, c.Context) })
	r.Holds, r.OmittedHolds = b.holds(r.Applications)
	r.Conditions, r.OmittedConditions = longest(conditions)
	r.Changes, r.OmittedChanges = b.changes()
	r.Warnings = slices.Compact(slices.Sorted(slices.Values(append(b.warnings, observations.Warnings()...))))
	return r, nil
}

// eventsIn returns the changes that are not routine and the observations of an interval, oldest first.
func (b *builder) eventsIn(i Interval) (list []api.Event) {
	first, err := history.Moment{Time: i.From}.FirstIn(b.entries)
	last, lastErr := history.Moment{Time: i.To}.LastIn(b.entries)
	if err == nil && lastErr == nil && first <= last {
		for rec, err := range b.entries.Search(max(first, 1), last, history.Notable) {
			if err != nil {
				b.warnings = append(b.warnings, err.Error())
				continue
			}
			list = append(list, slices.DeleteFunc(history.Events(&rec, 0), func(e api.Event) bool { return history.Routine(e.Op, e.Detail) })...)
		}
		if begin, gap := b.entries.BehindGap(max(first, history.FirstIndex(b.entries)), last); gap.To != 0 && begin > first {
			b.warnings = append(b.warnings, "some log entries of this period are missing; see `quorate replay info`")
		}
	}
	list = slices.AppendSeq(list, b.observations.Events(i.From, i.To))
	slices.SortStableFunc(list, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	return list
}

// cut returns the part of an interval that is in the period.
func (b *builder) cut(i Interval) Interval {
	return Interval{latest(i.From, b.From), earliest(i.To, b.To)}
}

func latest(a, b time.Time) time.Time   { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
func earliest(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// changes returns the log entries of the period, and the changes of the replicas. If there are too many, those of
// operators and of quorate itself take precedence over workers' messages.
func (b *builder) changes() (list []api.Event, omitted int) {
	list = []api.Event{}
	elections := map[uint64]bool{} // by term, because each replica observes the same one
	for _, e := range b.events {
		if e.Op == observation.Leader {
			isListed := e.Peer == "" || elections[e.Term] // the time without a leader is a condition
			elections[e.Term] = elections[e.Term] || e.Peer != ""
			if isListed {
				continue
			}
		}
		isCondition := e.Position < 0 && !observation.IsOfObserver(&e) && !slices.Contains([]string{observation.Transfer, observation.Member, observation.Leader}, e.Op)
		if !isCondition && !e.Time.Before(b.From) && b.isSelected(e.Route, e.Alias, e.Context) {
			list = append(list, e)
		}
	}
	return keepFirst(list, maxChanges, func(x, y api.Event) int { return cmp.Compare(rank(&x), rank(&y)) })
}

// rank orders events by how likely a reader wants to see them.
func rank(e *api.Event) int {
	switch {
	case history.IsByWorker(e) || e.Op == fsm.EventForm || e.Op == fsm.EventSchema:
		return 2
	case e.Position < 0:
		return 1
	}
	return 0
}

// keepFirst returns the n items that come first in an order, in their original order, and the number of the others.
func keepFirst[T any](list []T, n int, order func(a, b T) int) (kept []T, omitted int) {
	if len(list) <= n {
		return list, 0
	}
	positions := make([]int, len(list))
	for i := range positions {
		positions[i] = i
	}
	slices.SortStableFunc(positions, func(i, j int) int { return order(list[i], list[j]) })
	for _, i := range slices.Sorted(slices.Values(positions[:n])) {
		kept = append(kept, list[i])
	}
	return kept, len(list) - n
}
