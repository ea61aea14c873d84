package main

import (
	"context"
	"slices"
)

// overcommitment is the number of cores that the running suites may use beyond those of the host. It
// lets a suite that mostly waits run beside one that computes.
const overcommitment = 0.5

// canStart reports whether a suite can run beside those that are running, on a host with some cores.
func canStart(s suite, running []suite, cores int) bool {
	if len(running) == 0 {
		return true
	}
	if s.Alone || running[0].Alone {
		return false
	}
	used := s.Cores
	for _, r := range running {
		used += r.Cores
	}
	return used <= float64(cores)+overcommitment
}

// schedule calls do for each suite, at the same time where the cores suffice. Of the suites that can
// start, the first does. When ctx ends, schedule starts no more, and waits for the running ones.
func schedule(ctx context.Context, suites []suite, cores int, do func(suite)) {
	pending := slices.Clone(suites)
	var running []suite
	ended := make(chan suite)
	for {
		next := slices.IndexFunc(pending, func(s suite) bool { return canStart(s, running, cores) })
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
