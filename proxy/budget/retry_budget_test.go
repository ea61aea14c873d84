package budget

import (
	"testing"

	"pgregory.net/rapid"
)

// A budget allows exactly its share of the last ten seconds' requests, with a minimum of three per
// second.
func TestBudgetAllowsShareOfRecentRequests(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var requests uint64
		b := Budget{Requests: func() uint64 { return requests }}
		type event struct {
			second int
			retry  bool
		}
		var past []event
		second := 0
		share := rapid.SampledFrom([]float64{0, 0.2, 1}).Draw(t, "share")
		for range rapid.IntRange(1, 300).Draw(t, "n") {
			if rapid.IntRange(0, 3).Draw(t, "what") == 0 {
				second++
				b.Tick()
			}
			came, spent := 0, 0
			for _, e := range past {
				switch {
				case second-e.second >= windowSeconds:
				case e.retry:
					spent++
				default:
					came++
				}
			}
			if rapid.Bool().Draw(t, "retry") {
				want := spent < max(30, int(share*float64(came)))
				if got := b.Spend(share); got != want {
					t.Fatalf("spend: %v, want %v with %d requests and %d retries", got, want, came, spent)
				}
				if want {
					past = append(past, event{second, true})
				}
			} else {
				requests++
				past = append(past, event{second, false})
			}
		}
	})
}
