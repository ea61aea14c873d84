package observation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// A condition flaps if it changes flapChanges times within flapWindow. It then counts as intermittent,
// and its changes are not recorded until it has been steady for SteadyTime.
const (
	flapChanges = 7
	flapWindow  = 2 * time.Minute
	SteadyTime  = 20 * time.Second
)

// A Coalescer replaces the changes of a flapping condition with two events. The zero value is ready to use.
type Coalescer struct{ recent map[Key]*changes }

// changes holds the recent history of one condition.
type changes struct {
	times []time.Time // within flapWindow
	begin api.Event   // the last event that began it
	last  api.Event

	flapsSince time.Time // zero unless it is flapping
	omitted    int
}

// Filter returns the events to record in place of those that were observed now. Call it about every second.
func (c *Coalescer) Filter(now time.Time, index uint64, observed []api.Event) (events []api.Event) {
	if c.recent == nil {
		c.recent = map[Key]*changes{}
	}
	for i, e := range observed {
		if removed, ok := removalsEndingAt(observed, i); ok {
			maps.DeleteFunc(c.recent, func(k Key, _ *changes) bool { return removed.endOf(k) != nil })
		}
		if !canFlap(&e) {
			events = append(events, e)
			continue
		}
		key := KeyOf(&e)
		if c.recent[key] == nil {
			c.recent[key] = new(changes)
		}
		events = append(events, c.recent[key].add(e)...)
	}
	var settled []api.Event
	for key, x := range c.recent {
		quiet := now.Sub(x.last.Time)
		if !x.flapsSince.IsZero() && quiet >= SteadyTime {
			settled = append(settled, x.settle(now, index))
		}
		if quiet >= flapWindow {
			delete(c.recent, key)
		}
	}
	slices.SortFunc(settled, func(a, b api.Event) int { return KeyOf(&a).compare(KeyOf(&b)) })
	return append(events, settled...)
}

func canFlap(e *api.Event) bool {
	kind := KeyOf(e).kind
	return slices.Contains([]string{Back, Responsive, Cleared, Relieved, Available, Solved, Settled}, kind)
}

func (x *changes) add(e api.Event) []api.Event {
	x.last = e
	if endOf[e.Op] != "" {
		x.begin = e
	}
	if !x.flapsSince.IsZero() {
		x.omitted++
		return nil
	}
	x.times = append(slices.DeleteFunc(x.times, func(t time.Time) bool { return e.Time.Sub(t) >= flapWindow }), e.Time)
	if len(x.times) < flapChanges || x.begin.Op == "" {
		return []api.Event{e}
	}
	x.flapsSince, x.omitted = e.Time, 0
	flapping := x.begin
	flapping.Time = e.Time
	flapping.Index = e.Index
	flapping.Flapping = true
	flapping.Detail = joinDetails(flapping.Detail, "flapping, so further changes are omitted")
	return []api.Event{flapping}
}

// settle returns the event for the state in which a condition has stopped flapping.
func (x *changes) settle(now time.Time, index uint64) api.Event {
	e := x.last
	summary := fmt.Sprintf("steady for %s, after %s in %s", textfmt.Duration(now.Sub(e.Time).Round(time.Second)),
		textfmt.Plural(x.omitted, "further change", "further changes"), textfmt.Duration(e.Time.Sub(x.flapsSince).Round(time.Second)))
	if endOf[e.Op] == "" {
		e.Detail = "" // it has the duration of only the last episode
	}
	e.Time = now.UTC()
	e.Index = index
	e.Detail = joinDetails(e.Detail, summary)
	x.flapsSince = time.Time{}
	return e
}

func joinDetails(details ...string) string { return strings.Join(textfmt.NonEmpty(details...), "; ") }
