package route

import (
	"strconv"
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

func TestOldRemovalsAreForgotten(t *testing.T) {
	var removed removedContexts
	recent := int(defaultSessionTimeout / time.Second)
	for second := range 3 * recent {
		removed.prune(int64(second) * 1000)
		removed.add("w1", contextWithDefaults(fsm.Path("/"+strconv.Itoa(second))), int64(second)*1000)
		got := 0
		for range removed.keptUntil.Range {
			got++
		}
		if least, most := min(second+1, recent), 2*recent; got < least || got > most {
			t.Fatalf("with one removal per second, %d are remembered after %d s, want %d to %d", got, second, least, most)
		}
	}
}

func TestFailoverDoesNotWaitForAnUpdate(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.start(t, 2, "localhost", 100, "/shop")
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/shop"))
	for _, mu := range []*sync.Mutex{&w.table.removed.mu, &w.table.roundRobin.mu, &w.table.Node("w1").mu, &w.table.Node("w2").mu} {
		mu.Lock()
	}
	var d Decision
	f := pathRequest("/shop", "JSESSIONID=a.w1")
	allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
	if allocations > 0 || !d.Changed {
		t.Errorf("got %s with %v allocations", d.describeOutcome(), allocations)
	}
}

func TestUpdatesPruneRemovalsOnceAMinute(t *testing.T) {
	w := newFixture()
	for _, c := range []struct {
		after  time.Duration
		isKept bool
	}{{0, false}, {time.Minute - time.Second, true}, {time.Second, false}} {
		w.table.removed.add("w1", contextWithDefaults("/shop"), w.now-defaultSessionTimeout.Milliseconds())
		w.now += c.after.Milliseconds()
		w.start(t, 2, "localhost", 100, "/")
		if _, isKept := w.table.removed.keptUntil.Load(hashContext("w1", "/shop")); isKept != c.isKept {
			t.Errorf("%+v: got %t", c, isKept)
		}
	}
}

func TestRemovalsArePrunedAfterTheClockIsSetBack(t *testing.T) {
	var removed removedContexts
	removed.prune(time.Hour.Milliseconds())
	removed.add("w1", contextWithDefaults("/shop"), 0)
	removed.prune(defaultSessionTimeout.Milliseconds())
	if _, isKept := removed.keptUntil.Load(hashContext("w1", "/shop")); isKept {
		t.Error("the removal is kept")
	}
}

func TestOnlyARecentlyRemovedContextCountsAsRecent(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/shop")
	w.table = Compile(w.state, Options{})
	w.apply(t, appCommand(fsm.OpRemove, "w1", "localhost", "/shop"))
	w.now += defaultSessionTimeout.Milliseconds() - 1
	w.start(t, 2, "localhost", 100, "/")
	if shop, other := w.table.recentlyHad("w1", "/shop"), w.table.recentlyHad("w1", "/other"); !shop || other {
		t.Errorf("got %t for /shop and %t for /other", shop, other)
	}
	w.now++
	w.start(t, 3, "localhost", 100, "/")
	if w.table.recentlyHad("w1", "/shop") {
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
