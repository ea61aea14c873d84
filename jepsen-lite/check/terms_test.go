package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// withTerms replaces the log with entries that each add terms after an interval.
func withTerms(entries int, terms uint64, interval time.Duration) func(*Run) {
	return func(r *Run) {
		r.Log, r.Changes = nil, nil
		for i := range entries {
			r.Log = append(r.Log, Entry{Index: uint64(i + 1), Term: 1 + uint64(i)*terms, Time: int64(i) * interval.Milliseconds()})
		}
	}
}

func TestTermGrowsOnlyAsFaultsExplain(t *testing.T) {
	longFault := func(s *runBuilder) { s.addSince(60, history.Operation{Kind: history.Fault, What: "cut", Who: "all"}) }
	for _, c := range []checkerCase{
		{name: "an election every second", corrupt: withTerms(1000, 1, time.Second)},
		{name: "at the limit", corrupt: withTerms(2, maxTermsPerWindow, time.Second)},
		{name: "failed elections during a long fault", build: longFault, corrupt: withTerms(2, 100, time.Second)},
		{name: "each term commits an entry", finding: "from 1 in entry 1 to 32 in entry 32", corrupt: withTerms(32, 1, 10*time.Millisecond)},
		{name: "no term commits an entry", finding: "by more than 150", build: longFault, corrupt: withTerms(2, 2000, time.Minute)},
	} {
		c.run(t, checkTerms)
	}
	expectOnEmptyRun(t, checkTerms, Inconclusive)
}
