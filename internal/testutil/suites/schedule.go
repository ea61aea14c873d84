package main

import (
	"context"
	"slices"
)

// maxWaiting is the number of suites with the load `waits` that run at the same time.
const maxWaiting = 2

// canStart reports whether a suite can run beside those that are running.
func canStart(s suite, running []suite) bool {
	count := map[load]int{}
	for _, r := range running {
		count[r.Load]++
	}
	switch {
	case s.Load == alone || count[alone] > 0:
		return len(running) == 0
	case s.Load == computes:
		return count[computes] == 0
	default:
		return count[waits] < maxWaiting
	}
}

// schedule calls do for each suite, at the same time where their loads allow that. Of the suites that
// can start, the first does. When ctx ends, schedule starts no more, and waits for the running ones.
func schedule(ctx context.Context, suites []suite, do func(suite)) {
	pending := slices.Clone(suites)
	var running []suite
	ended := make(chan suite)
	for {
		next := slices.IndexFunc(pending, func(s suite) bool { return canStart(s, running) })
		if next >= 0 && ctx.Err() == nil {
			s := pending[next]
			pending = slices.Delete(pending, next, next+1)
			running = append(running, s)
			go func() {
				do(s)
				ended <- s
			}()
			continue
		}
		if len(running) == 0 {
			return
		}
		done := <-ended
		running = slices.DeleteFunc(running, func(s suite) bool { return s == done })
	}
}
