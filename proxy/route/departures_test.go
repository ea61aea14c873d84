package route

import (
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func contextWithDefaults(path fsm.Path) *Context {
	c := &Context{Path: path}
	c.application.Store(new(fsm.Application))
	return c
}

func TestFailoverDoesNotWaitForAnUpdate(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/shop"))
	for _, mu := range []*sync.Mutex{&w.table.roundRobin.mu, &w.table.Node("w1").mu, &w.table.Node("w2").mu} {
		mu.Lock()
	}
	var d Decision
	f := pathRequest("/shop", "JSESSIONID=a.w1")
	allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
	if allocations > 0 || !d.Changed {
		t.Errorf("got %s with %v allocations", d.describeOutcome(), allocations)
	}
}

func TestOnlyARecentlyRemovedContextCountsAsRecent(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.table = Compile(w.state, Options{})
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/shop"))
	w.now += defaultSessionTimeout.Milliseconds() - 1
	w.start(t, 2, "localhost", 100, "/")
	if shop, other := w.table.recentlyHadPath("w1", contextWithDefaults("/shop")), w.table.recentlyHadPath("w1", contextWithDefaults("/other")); !shop || other {
		t.Errorf("got %t for /shop and %t for /other", shop, other)
	}
	w.now++
	w.start(t, 3, "localhost", 100, "/")
	if w.table.recentlyHadPath("w1", contextWithDefaults("/shop")) {
		t.Error("the removal is still recent")
	}
}

func TestRemovalIsRememberedForTheSessionTimeout(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{0: 30 * time.Minute, time.Second: 5 * time.Minute, time.Hour: time.Hour} {
		if got := failoverMemory(&fsm.Application{SessionTimeout: timeout.Milliseconds()}); got != want.Milliseconds() {
			t.Errorf("with session_timeout %s: got %d ms, want %s", timeout, got, want)
		}
	}
}

func TestDepartureCountsOnlyForItsOwnSite(t *testing.T) {
	for _, c := range []struct {
		left, remaining, host string
		isOwn                 bool
	}{
		{"a.example", "a.example", "a.example", true},
		{"A.example.:8080,node1", "a.example", "a.example", true},
		{"*.example,node1", "*.example", "a.example", true},
		{"bücher.example", "bücher.example", "xn--bcher-kva.example", true},
		{"localhost", "default-host", "a.example", true},
		{"b.example", "a.example", "a.example", false},
		{"localhost,b.example", "localhost,a.example", "a.example", false},
	} {
		w := newFixture()
		w.start(t, 1, c.left, 100, "/shop", "/other")
		w.start(t, 2, c.remaining, 100, "/shop")
		w.apply(t, appCommand(fsm.OpRemove, "w1", c.left, "/shop"))
		w = w.fromSnapshot(t)
		var d Decision
		f := NewFacts(c.host, pathRequest("/shop").Path, []string{"JSESSIONID=a.w1"})
		allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, &f) })
		if allocations > 0 || d.Node == nil || d.Changed != c.isOwn {
			t.Errorf("%+v: got %s with %v allocations", c, d.describeOutcome(), allocations)
		}
	}
}
