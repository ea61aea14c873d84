package check

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// slowResponse is the response time that indicates an overloaded host, for a query that normally
// takes a few milliseconds.
const slowResponse = 200 * time.Millisecond

// hostOverloaded reports whether the host was too busy to meet deadlines during the span s, that
// is, whether queries were slow for at least half of the span. A fault can also slow a replica
// down, so replicas that a fault targeted are ignored. If no fault targeted a slow replica, the
// slowest replica is ignored, so that a single slow replica never counts as an overloaded host.
func (t *faultPeriods) hostOverloaded(s span) bool {
	waited, hit := map[string]time.Duration{}, map[string]bool{}
	for _, o := range t.slow {
		if common := earlier(o.Ended, s.to).Sub(later(o.Began, s.from)); common > 0 {
			waited[o.Who] += common
			hit[o.Who] = t.hit[o.Who].overlaps(s)
		}
	}
	slowest, left := "", s.to.Sub(s.from)
	for who, long := range waited {
		if hit[who] {
			left -= long
			delete(waited, who)
		} else if long > waited[slowest] {
			slowest = who
		}
	}
	if len(hit) == len(waited) { // no fault targeted a slow replica
		left -= waited[slowest]
		delete(waited, slowest)
	}
	sum := time.Duration(0)
	for _, long := range waited {
		sum += long
	}
	return sum > 0 && sum >= left/2
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// deadlineFindings collects the findings of a checker whose guarantee depends on timing.
type deadlineFindings struct {
	faults     *faultPeriods
	violations []string
	unclear    []string // findings that an overloaded host may explain
}

func (f *analysis) newFindings() *deadlineFindings { return &deadlineFindings{faults: f.faults} }

// add records a finding about the operation. The finding is not a violation if the host was
// overloaded during the operation, or during the operation and the given duration before it.
func (x *deadlineFindings) add(o *history.Operation, before time.Duration, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if now := spanOf(o); x.faults.hostOverloaded(now) || x.faults.hostOverloaded(now.extendBack(before)) {
		x.unclear = append(x.unclear, "the host was overloaded: "+text)
	} else {
		x.violations = append(x.violations, text)
	}
}

// verdict returns the checker's verdict, which is Inconclusive if an overloaded host explains all
// findings.
func (x *deadlineFindings) verdict(checked int, what string) Verdict {
	v := newVerdict(checked, what, x.violations)
	if v.Result != Violated && x.unclear != nil {
		v.Result, v.Findings = Inconclusive, x.unclear
	}
	return v
}
