package check

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// A fault causes a few elections. Replicas that pass leadership back and forth cause over a hundred each second.
const (
	termWindow        = 10 * time.Second
	maxTermsPerWindow = 30
	// While a fault prevents a leader, each election timeout can start a term. The log's clock omits that time,
	// so all of these terms can fall into one window.
	maxTermsPerSecondOfFault = 2
)

// checkTerms verifies that the term of the log's entries grows no faster than faults explain.
func checkTerms(f *analysis) Verdict {
	var longest time.Duration
	for o := range f.operationsOf(history.Fault) {
		longest = max(longest, o.Ended.Sub(o.Began))
	}
	limit := maxTermsPerWindow + maxTermsPerSecondOfFault*uint64(longest.Seconds())
	var from, to Entry // the pair with the greatest growth
	first := 0
	for i, e := range f.Log {
		// The preceding entry counts however old it is, because most terms of such a burst commit nothing.
		for first < i-1 && e.Time-f.Log[first].Time > termWindow.Milliseconds() {
			first++
		}
		if earlier := f.Log[first]; e.Term > earlier.Term && e.Term-earlier.Term > to.Term-from.Term {
			from, to = earlier, e
		}
	}
	var findings []string
	if to.Term-from.Term > limit {
		findings = append(findings, fmt.Sprintf("the term grew from %d in entry %d to %d in entry %d, by more than %d", from.Term, from.Index, to.Term, to.Index, limit))
	}
	return newVerdict(len(f.Log), fmt.Sprintf("entries, at most %d new terms in %s", to.Term-from.Term, termWindow), findings)
}
