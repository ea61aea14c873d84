package outlier

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/errorrate"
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
