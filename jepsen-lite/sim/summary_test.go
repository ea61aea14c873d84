package sim

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/check"
)

// The overall result is check.Held once the requested number of seeds have passed. Inconclusive
// seeds are not counted.
func TestSummaryIgnoresInconclusiveSeeds(t *testing.T) {
	s := &summary{options: &options{seeds: 2}}
	for _, x := range []struct {
		add     check.Result
		missing int
		worst   check.Result
	}{
		{check.Held, 1, check.Inconclusive},
		{check.Inconclusive, 1, check.Inconclusive},
		{check.Held, 0, check.Held},
		{check.Violated, -1, check.Violated},
	} {
		s.add(&result{Verdicts: []check.Verdict{{Check: "run", Result: x.add}}})
		if s.missingSeeds() != x.missing || s.overallResult() != x.worst {
			t.Errorf("after %s: %d seeds are missing, %s; want %d, %s", x.add, s.missingSeeds(), s.overallResult(), x.missing, x.worst)
		}
	}
}
