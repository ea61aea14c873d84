package outlier

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

func TestOnlyTheFailuresOfTheWorstSessionAreLeftOut(t *testing.T) {
	var counter Counter
	var w window
	for range 2 {
		for session, failures := range map[uint64]int{NoSession: 7, 1: 5, 2: 3} {
			for range failures {
				counter.AddFailure(session)
			}
		}
		counter.Add(false)
		w.add(time.Now(), counter.Take())
	}
	if got, want := w.withoutWorstSession(), (errorrate.Counts{Requests: 22, Failures: 20}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// countFailures returns the counts of one session that has failed so often, and of as many other requests.
func countFailures(session uint64, failures int) Counts {
	var counter Counter
	for range failures {
		counter.AddFailure(session)
		counter.Add(false)
	}
	return counter.Take()
}

func TestCountsAddUpBySession(t *testing.T) {
	sum := countFailures(1, 2)
	sum.Add(countFailures(1, 3))
	sum.Add(countFailures(2, 4))
	if sum.Requests != 18 || sum.Failures != 9 || sum.bySession.most() != 5 {
		t.Errorf("got %+v, with at most %v failures of one session", sum, sum.bySession.most())
	}
}

func TestFailuresOfASessionDecayWithTheWindow(t *testing.T) {
	var w window
	now := time.Now()
	w.add(now, countFailures(1, 50))
	w.decay(now)
	if got := w.bySession.most(); got != 50*decayPerTick || got != w.Failures {
		t.Errorf("the session has %v of %v failures", got, w.Failures)
	}
}
