package observation

import (
	"testing"

	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestTrafficHasTheIncreaseOfEachClass(t *testing.T) {
	after := func(minutes uint64) counters.Responses {
		return counters.Responses{
			Outcomes:   outcome.Counts{outcome.Served: 9 * minutes, outcome.WorkerError: 5 * minutes},
			Background: outcome.Counts{outcome.Served: 7 * minutes},
			Exempt:     outcome.Counts{outcome.WorkerError: 3 * minutes},
		}
	}
	got, want := trafficBetween(after(2), after(3)), after(1)
	if got.Background != want.Background || got.Exempt != want.Exempt {
		t.Errorf("got background %v and exempt %v, want %v and %v", got.Background, got.Exempt, want.Background, want.Exempt)
	}
}
