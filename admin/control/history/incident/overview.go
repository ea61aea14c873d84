package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// maxHeadlines keeps the overview on the first screen.
const maxHeadlines = 4

// A headline describes the largest of an application's episodes with one symptom.
type headline struct {
	Title    string
	Facts    []string
	IsOutage bool
}

// An overview precedes the table, which can be longer than a screen.
type overview struct {
	Headlines []headline
	Omitted   int
}

// Overview returns the main symptoms of all applications.
func (p presenter) Overview() (o overview) {
	type group struct {
		application string
		largest     Episode
		others      int
	}
	var groups []group
	for _, a := range p.Applications {
		positions := map[string]int{}
		for _, e := range slices.SortedStableFunc(slices.Values(a.Episodes), compareEpisodes) {
			symptom := e.What
			if e.IsOutage {
				symptom = observation.Unavailable
			}
			if i, exists := positions[symptom]; exists {
				groups[i].others++
				continue
			}
			positions[symptom] = len(groups)
			groups = append(groups, group{application: a.Title(), largest: e})
		}
	}
	slices.SortStableFunc(groups, func(x, y group) int { return compareEpisodes(x.largest, y.largest) })
	o.Omitted = max(0, len(groups)-maxHeadlines)
	for _, g := range groups[:len(groups)-o.Omitted] {
		e := &g.largest
		title := fmt.Sprintf("%s, %s: %s", g.application, p.When(e.Interval, e.Ongoing), e.What)
		if g.others > 0 {
			title += "; " + textfmt.Plural(g.others, "similar episode", "similar episodes")
		}
		o.Headlines = append(o.Headlines, headline{title, p.facts(e), e.IsOutage})
	}
	return o
}

func (p presenter) facts(e *Episode) []string {
	sentences := e.Findings()
	if e.run == nil {
		sentences = slices.Insert(sentences, 0, "In those minutes, "+e.Counts.String())
	}
	lines := []string{strings.Join(sentences, ". ")}
	if c := e.LastChange; c != nil {
		lines = append(lines, fmt.Sprintf("Last change: %s  %s", p.Clock(c.Time), p.Describe(*c, nil)))
	}
	if c := e.LastWorkerEvent; c != nil {
		lines = append(lines, fmt.Sprintf("Last event of that worker: %s  %s", p.Clock(c.Time), p.Describe(*c, nil)))
	}
	return lines
}

// Findings returns sentences on the workers, rules and settings that an episode concerns.
func (e Episode) Findings() []string {
	if e.run != nil {
		return e.DescribeDisruptions()
	}
	return e.DescribeStandouts()
}

// compareEpisodes orders episodes by their size, with routine refusals last.
func compareEpisodes(x, y Episode) int {
	return cmp.Or(backgroundLast(x, y), cmp.Compare(y.size(), x.size()))
}

func backgroundLast(x, y Episode) int {
	switch {
	case x.isBackground == y.isBackground:
		return 0
	case x.isBackground:
		return 1
	}
	return -1
}

// size returns the number of sessions or requests that an episode has harmed. Refusals count only
// for their own episodes.
func (e *Episode) size() uint64 {
	if e.run != nil {
		total, _ := e.run.size()
		return total
	}
	return e.Failed + e.Outcomes[outcome.ClientError] + e.unknownAbandoned + e.Latency.Slow
}

// isRoutineRefusal reports whether an episode consists of refusals by settings that have not changed recently.
func (b *builder) isRoutineRefusal(e *Episode) bool {
	return e.What == requestsRefused && b.lastEvent(Interval{e.From.Add(-lookBack), e.From}, isSettingsChange) == nil
}

// addLastEvents sets LastChange and LastWorkerEvent. The episode has started by the given time.
func (b *builder) addLastEvents(e *Episode, started time.Time, isRelevant func(*api.Event) bool) {
	before := Interval{e.From.Add(-lookBack), started}
	if e.run != nil { // its start is exact, and a limit or a timeout can take long to have an effect
		before = Interval{To: e.From}
	}
	e.LastChange = b.lastEvent(before, func(c *api.Event) bool {
		if e.What == requestsRefused {
			return isSettingsChange(c)
		}
		return rank(c) == 0 && !c.Refused && c.Op != fsm.EventToken && isRelevant(c)
	})
	if e.What != sessionsMoved {
		return
	}
	const observationLag = 2 * time.Second // a replica records its view every second
	most := e.movesBySize()[0]
	first := time.UnixMilli(most.First)
	last := b.lastEvent(Interval{first.Add(-lookBack), first.Add(observationLag)}, func(c *api.Event) bool {
		return c.Route == most.Worker && c.Code == "" && observation.IsListed(c) && isRelevant(c)
	})
	if last != e.LastChange {
		e.LastWorkerEvent = last
	}
}

func isSettingsChange(e *api.Event) bool { return e.Op == fsm.EventSettings && !e.Refused }

// lastEvent returns the last matching event of an interval, including its ends, or nil.
func (b *builder) lastEvent(i Interval, matches func(*api.Event) bool) *api.Event {
	end, _ := slices.BinarySearchFunc(b.events, i.To.Add(1), func(e api.Event, t time.Time) int { return e.Time.Compare(t) })
	for at := end - 1; at >= 0 && !b.events[at].Time.Before(i.From); at-- {
		if matches(&b.events[at]) {
			return &b.events[at]
		}
	}
	return nil
}
