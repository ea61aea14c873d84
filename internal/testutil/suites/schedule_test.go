package main

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// startMinutes runs suites that take a minute each, and returns the minute in which each has started.
func startMinutes(ctx context.Context, suites ...suite) map[string]int {
	var mu sync.Mutex
	started := map[string]int{}
	began := time.Now()
	schedule(ctx, suites, func(s suite) {
		mu.Lock()
		started[s.Name] = int(time.Since(began).Minutes())
		mu.Unlock()
		time.Sleep(time.Minute)
	})
	return started
}

func TestScheduleOverlapsOnlySuitesThatCanShareTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := startMinutes(t.Context(),
			suite{Name: "latency", Load: alone},
			suite{Name: "lint", Load: computes}, suite{Name: "race", Load: computes},
			suite{Name: "sites", Load: waits}, suite{Name: "zones", Load: waits}, suite{Name: "acme", Load: waits},
			suite{Name: "scorecard", Load: alone})
		want := map[string]int{"latency": 0, "lint": 1, "sites": 1, "zones": 1, "race": 2, "acme": 2, "scorecard": 3}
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
		got := startMinutes(ctx, suite{Name: "lint", Load: computes}, suite{Name: "race", Load: computes})
		if len(got) != 1 || time.Since(began) != time.Minute {
			t.Errorf("started %v and returned after %s, want only the first suite, and its end", got, time.Since(began))
		}
	})
}
