package main

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// startMinutes runs suites on two cores, and returns the minute in which each has started. Each takes
// a minute, and a second for each of its cores, so that two that differ do not end at once.
func startMinutes(ctx context.Context, suites ...suite) map[string]int {
	var mu sync.Mutex
	started := map[string]int{}
	began := time.Now()
	schedule(ctx, suites, 2, func(s suite) {
		mu.Lock()
		started[s.Name] = int(time.Since(began).Minutes())
		mu.Unlock()
		time.Sleep(time.Minute + time.Duration(s.Cores*float64(time.Second)))
	})
	return started
}

func TestScheduleOverlapsOnlySuitesThatCanShareTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := startMinutes(t.Context(),
			suite{Name: "latency", Alone: true},
			suite{Name: "lint", Cores: 2}, suite{Name: "race", Cores: 4},
			suite{Name: "sites", Cores: 1}, suite{Name: "zones", Cores: 1}, suite{Name: "smoke", Cores: 1},
			suite{Name: "acme", Cores: 0.5}, suite{Name: "scorecard", Alone: true})
		want := map[string]int{"latency": 0, "lint": 1, "acme": 1, "race": 2, "sites": 3, "zones": 3, "smoke": 4, "scorecard": 5}
		if !maps.Equal(got, want) {
			t.Errorf("got the starts %v, want %v", got, want)
		}
	})
}

func TestScheduleStartsNothingAfterAnInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		got := startMinutes(ctx, suite{Name: "lint", Cores: 2}, suite{Name: "race", Cores: 2})
		if len(got) != 1 || time.Since(began) < time.Minute {
			t.Errorf("started %v and returned after %s, want only the first suite, and its end", got, time.Since(began))
		}
	})
}
