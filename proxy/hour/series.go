package hour

import (
	"slices"

	"github.com/quorate/quorate/internal/base/counters"
)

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
	if m.window[position] = now; len(m.series) == Steps {
		m.series = slices.Delete(m.series, 0, 1)
	}
	if p.Requests > 0 || len(m.series) > 0 {
		m.series = append(m.series, p)
	}
}

// Series returns the steps of an application or else of a worker, newest first.
func (t *Traffic) Series(path, route string) (list []counters.Point) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m := t.applications[path]; m != nil {
		list = slices.Clone(m.series)
	} else if w := t.workers[route]; w != nil {
		list = slices.Clone(w.meter.series)
	}
	slices.Reverse(list)
	return list
}
