package hour

import (
	"slices"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// A series holds the steps since the first request, oldest first.
type series struct{ points []counters.Point }

// advance ends a step. The argument is the position of the next step in the window.
func (m *Meter) advance(position int) {
	now, start := m.counts(), &m.window[(position+windowSteps-1)%windowSteps]
	var step stepTotal
	for i, n := range now.times {
		step.times[i] = uint64(n - start.times[i])
		step.timed += step.times[i]
	}
	p := counters.Point{Requests: uint32(step.timed) + now.untimed - start.untimed, Errors: now.errors - start.errors,
		P50: float32(step.quantile(0.5)), P99: float32(step.quantile(0.99))}
	if primary := now.classified().Primary(); primary[outcome.Served] > m.atLastAnswer[outcome.Served] {
		m.atLastAnswer = primary
	}
	if m.window[position] = now; m.series == nil && p.Requests > 0 {
		m.series = new(series)
	}
	if s := m.series; s != nil {
		s.points = append(slices.Delete(s.points, 0, len(s.points)/Steps), p)
	}
}

// Series returns the steps of an application or else of a worker, newest first.
func (t *Traffic) Series(path, route string) (list []counters.Point) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.applications[path]
	if w := t.workers[route]; m == nil && w != nil {
		m = &w.meter
	}
	return m.points()
}

// SiteSeries is like Series, for one of the applications at a path.
func (t *Traffic) SiteSeries(id appid.ID) []counters.Point {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sites[id].points()
}

// points returns the steps of m, which can be nil, newest first. Traffic.mu must be held.
func (m *Meter) points() (list []counters.Point) {
	if m != nil && m.series != nil {
		list = slices.Clone(m.series.points)
	}
	slices.Reverse(list)
	return list
}
