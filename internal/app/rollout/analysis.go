package rollout

import (
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/errorrate"
)

// The analysis compares two kinds of requests separately. No client can choose the version of a drawn
// request, so bad requests of that kind affect both versions alike. A client can aim all others at the new
// version, with a cookie. They are therefore compared without the client that fails most.

// A period holds the outcomes of all replicas.
type period struct {
	old, new errorrate.Version
	// expected holds the failures that the new version's other requests would have had at the old
	// version's error rate of the same second. The new version's traffic grows during a step, so a late
	// failure of both versions would otherwise weigh more on it.
	expected errorrate.Counts
}

// add adds the outcomes of about a second, after weighting the earlier ones with k.
func (p *period) add(old, new *errorrate.Version, k float64) {
	earlier := *p
	*p = period{old: *old, new: *new, expected: earlier.expected.Times(k)}
	p.old.Add(&earlier.old, k)
	p.new.Add(&earlier.new, k)
	if all, n := old.All(), new.Others().Requests; all.Requests > 0 {
		p.expected = p.expected.Plus(errorrate.Counts{Requests: n, Failures: n * all.Rate()})
	}
}

// recentSpan is the time constant of analysis.recent.
const recentSpan = time.Minute

// An analysis collects the outcomes of one step.
type analysis struct {
	whole  period
	recent period // reveals a failure that starts late in a long step
}

func (a *analysis) add(old, new *errorrate.Version, elapsed time.Duration) {
	a.whole.add(old, new, 1)
	a.recent.add(old, new, math.Exp(-float64(elapsed)/float64(recentSpan)))
}

// figures returns the outcomes of the whole step.
func (a *analysis) figures() fsm.Figures {
	round := func(c errorrate.Counts) fsm.Outcomes {
		return fsm.Outcomes{Requests: int64(math.Round(c.Requests)), Failures: int64(math.Round(c.Failures))}
	}
	return fsm.Figures{New: round(a.whole.new.All()), Old: round(a.whole.old.All())}
}

// reference returns the outcomes that the new version is compared with, given those of the old version.
func (p *period) reference(r *fsm.Rollout, old errorrate.Counts) errorrate.Counts {
	n, rate := p.old.All().Requests, max(old.Rate(), p.expected.Rate())
	if r.Percent() == 100 { // the old version has little traffic left, or none
		baseline := errorrate.Counts{Requests: float64(r.Baseline.Requests), Failures: float64(r.Baseline.Failures)}
		n, rate = max(n+baseline.Requests, minSample), max(rate, baseline.Rate())
		if n == minSample { // nothing is known about it, so assume that it had no errors
			n = max(n, p.new.All().Requests)
		}
	}
	return errorrate.Counts{Requests: n, Failures: n * rate}
}

// minSample is the number of requests below which a group counts as empty.
const minSample = 20

// withoutWorstClient returns the new version's other requests, except those of the client with the most
// failures above the rate. Clients are told apart by address or, if nearly all share one, by session.
func (p *period) withoutWorstClient(rate float64) errorrate.Counts {
	worstOf := func(buckets *[errorrate.Buckets]errorrate.Counts) (worst int) {
		for i, c := range buckets {
			if w := buckets[worst]; c.Failures-c.Requests*rate > w.Failures-w.Requests*rate {
				worst = i
			}
		}
		return worst
	}
	i := worstOf(&p.new.ByAddress)
	worst := p.new.ByAddress[i]
	if p.new.Others().Requests-worst.Requests+p.old.Others().Requests-p.old.ByAddress[i].Requests < minSample {
		worst = p.new.BySession[worstOf(&p.new.BySession)]
	}
	return p.new.Others().Plus(worst.Times(-1))
}

// comparisons returns the pairs of the new version's outcomes and their reference.
func (p *period) comparisons(r *fsm.Rollout) [2][2]errorrate.Counts {
	reference := p.reference(r, p.old.Others())
	return [2][2]errorrate.Counts{{p.new.Drawn, p.old.Drawn}, {p.withoutWorstClient(reference.Rate()), reference}}
}

func isOverLimit(r *fsm.Rollout, c, reference errorrate.Counts) bool {
	return c.Rate()-reference.Rate() > float64(r.Plan.MaxErrorIncrease)/1e6
}

// failure returns why the new version must be rolled back, or "".
func (a *analysis) failure(r *fsm.Rollout) string {
	if a.whole.new.All().Requests < float64(r.Plan.MinRequests) {
		return ""
	}
	for _, p := range []*period{&a.whole, &a.recent} {
		for _, c := range p.comparisons(r) {
			if isOverLimit(r, c[0], c[1]) && c[0].Exceeds(c[1], 4) {
				return fmt.Sprintf("among comparable requests, the error rate is %s instead of %s; max_error_increase is %g",
					formatRate(c[0].Rate()), formatRate(c[1].Rate()), float64(r.Plan.MaxErrorIncrease)/1e6)
			}
		}
	}
	return ""
}

// doubt returns why the outcomes do not allow the next step yet, or "".
func (a *analysis) doubt(r *fsm.Rollout) string {
	p, needed := &a.whole, float64(r.Plan.MinRequests)
	all, reference := p.new.All(), p.reference(r, p.old.All())
	if all.Requests < needed {
		return fmt.Sprintf("the new version has had %.0f of %d requests (min_requests)", all.Requests, r.Plan.MinRequests)
	}
	c := p.comparisons(r)
	if !isOverLimit(r, all, reference) ||
		c[0][0].Requests+c[1][0].Requests >= needed && !isOverLimit(r, c[0][0], c[0][1]) && !isOverLimit(r, c[1][0], c[1][1]) {
		return ""
	}
	return fmt.Sprintf("the error rate is %s instead of %s, but chance or a single client could explain that", formatRate(all.Rate()), formatRate(reference.Rate()))
}

func formatRate(rate float64) string { return fmt.Sprintf("%.3g%%", math.Round(rate*1e4)/100) }
