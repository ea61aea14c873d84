package route

import (
	"slices"
	"testing"
	"time"
)

func TestInheritedRequestsCountForDrainsButNotForPools(t *testing.T) {
	old, next := newFixture(), newFixture()
	for _, w := range []*fixture{old, next} {
		w.start(t, 1, "localhost", 100, "/shop", "/blog")
	}
	for range 2 {
		d := Decide(old.table, pathRequest("/shop"))
		d.Begin()
	}
	uses := old.table.Uses()
	next.drainWorker(t, "w1")
	wantDraining := func(requests int, idle time.Duration) {
		t.Helper()
		if got := next.table.Draining(time.Hour); len(got) != 1 || got[0].Requests != requests || got[0].Idle != idle {
			t.Errorf("got %+v, want %d requests and %s", got, requests, idle)
		}
	}

	var inherited Inherited
	for range 2 {
		inherited.Set(next.table, append(uses, Use{Route: "gone", Path: "/shop", Requests: 1}), time.Minute)
	}
	wantDraining(2, time.Hour)
	if got := next.table.Uses(); !slices.Equal(got, uses) || next.table.InFlight("w1", "/blog") != 0 {
		t.Errorf("a further successor gets %+v, want %+v", got, uses)
	}
	if next.table.Node("w1").Full(1) {
		t.Error("the worker is full")
	}

	inherited.Set(next.table, slices.Concat(uses, uses), time.Minute) // of two old processes
	wantDraining(4, time.Hour)

	inherited.Set(next.table, nil, 59*time.Minute)
	wantDraining(0, time.Minute)
	if got := next.table.Uses(); got == nil || len(got) > 0 {
		t.Errorf("got %#v", got)
	}
}

func TestOnlyEjectionsAreInherited(t *testing.T) {
	old, next := newFixture(), newFixture()
	for _, w := range []*fixture{old, next} {
		w.start(t, 1, "localhost", 100, "/shop", "/blog")
		w.start(t, 2, "localhost", 100, "/shop", "/blog")
	}
	states := map[string]string{"w1/shop": HealthEjected, "w1/blog": HealthOutlier, "w2/blog": HealthUnhealthy}
	for d := range old.table.Deployments() {
		if state := states[d.Node.Route+string(d.Context.Path)]; state != "" {
			d.Context.SetHealth(&Health{State: state, Reason: "errors"})
		}
	}
	next.table.InheritEjections(old.table.Ejections())
	for d := range next.table.Deployments() {
		name := d.Node.Route + string(d.Context.Path)
		if e := d.Context.TakeEjection(); (e != nil && e.Reason == "errors") != (name == "w1/shop") || d.Context.TakeEjection() != nil {
			t.Errorf("%s: got %+v", name, e)
		}
		if others, _ := d.Context.TakeOutcomes(); (others.Requests > 0) != (d.Context.Path == "/shop") {
			t.Errorf("%s: the monitor sees %+v", name, others)
		}
	}
}
