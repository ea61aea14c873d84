package observation

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

// Settling would begin a condition that nothing ends.
func TestRemovedWorkerStopsFlapping(t *testing.T) {
	var c Coalescer
	conditions := Conditions{}
	observe := func(n int, e api.Event) {
		e.Time = second(n)
		conditions = conditions.After(c.Filter(second(n), 1, []api.Event{e}))
	}
	for n := range flapChanges {
		observe(2*n, back("w1"))
		observe(2*n+1, lost("w1"))
	}
	observe(20, api.Event{Op: Gone, Route: "w1"})
	later := c.Filter(second(20).Add(SteadyTime), 1, nil)
	if len(conditions)+len(later) > 0 {
		t.Errorf("conditions %v, later events %v", conditions, later)
	}
}
