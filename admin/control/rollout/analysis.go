package rollout

import (
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

// The analysis compares two kinds of requests separately. No client can choose the version of a drawn
// request, so bad requests of that kind affect both versions alike. A client can aim all others at the new
// version, with a cookie. They are therefore compared without the client that is worst off, unless
// the new version has practically no other client.

// criteria are the terms on which two versions are compared.
type criteria struct {
	maxErrorIncrease float64
	minRequests      int
	// isReplaced is set if the old version receives no new sessions. It then has little traffic, or none, so
	// the baseline counts too.
	isReplaced bool
	baseline   errorrate.Tally // the old version's earlier requests
	// hasOnlyErrors is set if the baseline lacks the other results, because this replica has not seen it.
	hasOnlyErrors bool
	// isOther is set for another application of the workers in a roll, which may hardly have any traffic.
	isOther bool
}

// A period holds the outcomes of all replicas.
type period struct {
	age      time.Duration
	seconds  float64 // the age, weighted like the outcomes
	old, new errorrate.Version
	// These hold the outcomes that the new version's requests would have had at the old version's rates of
	// the same second. The new version's traffic grows, so a late failure of both versions would otherwise
	// weigh more on it.
	expectedDrawn, expectedOthers errorrate.Tally
}

// add adds the outcomes of about a second, after weighting the earlier ones with k.
func (p *period) add(old, new *errorrate.Version, elapsed time.Duration, k float64) {
	p.age += elapsed
	p.seconds = p.seconds*k + elapsed.Seconds()
	p.old.Blend(k, old)
	p.new.Blend(k, new)
	p.expectedDrawn = p.expectedDrawn.Times(k).Plus(scale(new.Drawn.Requests, old.Drawn, p.old.Drawn))
	p.expectedOthers = p.expectedOthers.Times(k).Plus(scale(new.Others().Requests, old.All(), p.old.All()))
}

// scale returns n requests with the rates of the first sample that is not empty.
func scale(n float64, samples ...errorrate.Tally) errorrate.Tally {
	for _, t := range samples {
		if t.Requests > 0 {
			return t.Times(n / t.Requests)
		}
	}
	return errorrate.Tally{}
}

// recentSpan is the time constant of analysis.recent.
const recentSpan = time.Minute

// An analysis collects the outcomes of one step of a rollout, or of a whole rolling deployment.
type analysis struct {
	whole  period
	recent period // reveals a fault that starts late, and the end of a warm-up
}

func (a *analysis) add(old, new *errorrate.Version, elapsed time.Duration) {
	a.whole.add(old, new, elapsed, 1)
	a.recent.add(old, new, elapsed, math.Exp(-float64(elapsed)/float64(recentSpan)))
}

// A comparison holds the counts of a level in the new version, and what they should be.
type comparison struct{ new, reference errorrate.Counts }

func (c comparison) increase() float64 { return c.new.Rate() - c.reference.Rate() }

// losesTheRest reports whether the new version has lost most of the requests that were above the level. An
// application that mostly redirects has too few of them for any increase to reach a limit.
func (c comparison) losesTheRest() bool {
	return c.increase() > 0.75*(1-c.reference.Rate()) && c.isSignificant()
}

// isSignificant reports whether chance does not explain the increase.
func (c comparison) isSignificant() bool { return c.new.Exceeds(c.reference, 4) }

func (c comparison) describe(l *level) string {
	format := func(rate float64) string { return fmt.Sprintf("%.3g%%", math.Round(rate*1e4)/100) }
	return "the " + l.name + " is " + format(c.new.Rate()) + " instead of " + format(c.reference.Rate())
}

// minSample is the number of requests below which a group counts as empty.
const minSample = 20

// reference returns the counts that the new version is compared with, given a group of the old version's
// requests.
func (p *period) reference(l *level, c *criteria, old errorrate.Tally) errorrate.Counts {
	n := p.old.Requests()
	rate := max(l.counts(old).Rate(), l.counts(p.expectedOthers).Rate())
	if c.isReplaced {
		n += c.baseline.Requests
		rate = max(rate, l.counts(c.baseline).Rate())
		if n < minSample { // nothing is known about the old version, so assume that it served every request quickly
			n = max(minSample, l.counts(p.new.All()).Requests)
		}
	}
	return errorrate.Counts{Requests: n, Failures: n * rate}
}

// isGuess reports whether the reference of a level is an assumption. That is safe for errors, but many
// applications have 4xx responses or long requests.
func (p *period) isGuess(l *level, c *criteria) bool {
	if !c.isReplaced || l.isErrors() {
		return false
	}
	known := p.old.Requests()
	if !c.hasOnlyErrors {
		known += c.baseline.Requests
	}
	return known < minSample
}

// withoutWorstClient returns the counts of the new version's other requests, except those of the client that
// is furthest above the rate. Clients are told apart by address or, if nearly all share one, by session.
func (p *period) withoutWorstClient(l *level, c *criteria, rate float64) errorrate.Counts {
	worstOf := func(buckets *[errorrate.Buckets]errorrate.Tally) (at int, worst errorrate.Counts) {
		for i := range buckets {
			if x := l.counts(buckets[i]); i == 0 || x.Failures-x.Requests*rate > worst.Failures-worst.Requests*rate {
				at, worst = i, x
			}
		}
		return at, worst
	}
	all := l.counts(p.new.Others())
	at, worst := worstOf(&p.new.ByAddress)
	elsewhere := all.Requests - worst.Requests + p.old.Others().Requests - p.old.ByAddress[at].Requests
	if elsewhere < minSample {
		_, worst = worstOf(&p.new.BySession)
	}
	// A gateway can be the only caller, and its experience is then that of all users.
	hasNoOtherAddress := p.age.Seconds() >= minLoneSeconds && elsewhere < maxLoneRate*p.seconds
	if c.isReplaced && hasNoOtherAddress && p.largestSession(l) >= minLoneShare*all.Requests {
		return all
	}
	return all.Plus(worst.Times(-1))
}

// A client is the only one if, for minLoneSeconds, other addresses send fewer than maxLoneRate requests per
// second, and minLoneShare of the requests have the same session or none.
const (
	minLoneSeconds = 10
	maxLoneRate    = 0.25
	minLoneShare   = 0.9
)

func (p *period) largestSession(l *level) (requests float64) {
	for _, t := range p.new.BySession {
		requests = max(requests, l.counts(t).Requests)
	}
	return requests
}

// comparable returns the comparisons that no single client can distort.
func (p *period) comparable(l *level, c *criteria) [2]comparison {
	drawn := l.counts(p.old.Drawn)
	drawn.Failures = max(drawn.Failures, drawn.Requests*l.counts(p.expectedDrawn).Rate())
	others := p.reference(l, c, p.old.Others())
	return [2]comparison{{l.counts(p.new.Drawn), drawn}, {p.withoutWorstClient(l, c, others.Rate()), others}}
}

// overall compares all requests.
func (p *period) overall(l *level, c *criteria) comparison {
	return comparison{l.counts(p.new.All()), p.reference(l, c, p.old.All())}
}

// harm returns how the new version clearly harms its users at a level, or "".
func (a *analysis) harm(l *level, c *criteria) string {
	_, limit := l.limits(c)
	if a.whole.isGuess(l, c) {
		return ""
	}
	whole, recent := a.whole.comparable(l, c), a.recent.comparable(l, c)
	for i := range whole {
		found := recent[i]
		isClear := found.increase() > limit && found.isSignificant()
		if l.warmUp > 0 {
			isClear = found.increase() > limit && whole[i].isSignificant()
		} else if whole[i].increase() > limit && whole[i].isSignificant() {
			found, isClear = whole[i], true
		}
		switch {
		case isClear && l.isErrors():
			return fmt.Sprintf("among comparable requests, %s; max_error_increase is %g", found.describe(l), limit)
		case isClear:
			return "among comparable requests, " + found.describe(l)
		}
	}
	return ""
}

// doubt returns why a level does not allow the next step yet, or "".
func (a *analysis) doubt(l *level, c *criteria) string {
	limit, harmLimit := l.limits(c)
	if a.whole.isGuess(l, c) {
		limit = harmLimit
	}
	periods := []*period{&a.whole, &a.recent}
	if l.warmUp > 0 {
		periods = periods[1:]
	}
	for _, p := range periods {
		all, groups := p.overall(l, c), p.comparable(l, c)
		isWorse := func(g comparison) bool { return g.increase() > limit || (l.warmUp > 0 && g.losesTheRest()) }
		switch {
		case !isWorse(all) && !(isWorse(groups[0]) && groups[0].new.Failures >= errorrate.MinFailures):
		case a.whole.hasWitnesses(l, c) && !isWorse(groups[0]) && !isWorse(groups[1]):
		case l.warmUp > 0:
			return all.describe(l) + ", but that can be a warm-up"
		case !l.isErrors() && all.increase() <= harmLimit:
			return all.describe(l) + ", which is too high to continue, but too low to count as harm"
		default:
			return all.describe(l) + ", but chance or a single client could explain that"
		}
	}
	if all := a.whole.overall(l, c); l.isErrors() && all.lacksEvidence(limit) {
		return all.describe(l) + ", and there are too few requests to rule out a higher one"
	}
	return ""
}

// hasWitnesses reports whether there are enough comparable requests to show that the version works. Only
// then can one client be to blame.
func (p *period) hasWitnesses(l *level, c *criteria) bool {
	groups := p.comparable(l, c)
	return groups[0].new.Requests+groups[1].new.Requests >= max(float64(c.minRequests), 1)
}

// minRepair is the decrease of the share of failed and hung requests from which a version is a repair.
const minRepair = 0.1

// compareOutage reports whether the new version serves clearly more requests than the old one, however
// slowly, and whether the old one fails most requests and no fewer than the new one.
func (a *analysis) compareOutage(c *criteria) (isRepair, isOldDown bool) {
	compare := func(r errorrate.Result) comparison { return a.recent.overall(&levels[r], c) }
	failed := compare(errorrate.Hung)
	if failed.reference.Rate() < minRepair {
		return false, false
	}
	isClear := -failed.increase() >= minRepair && failed.reference.Exceeds(failed.new, 1)
	errors, unserved := compare(errorrate.Failed), compare(errorrate.ClientError)
	if errors.increase() > c.maxErrorIncrease || unserved.increase() > 0 || compare(errorrate.Redirected).increase() >= minRepair {
		return false, false
	}
	return isClear && unserved.increase() < 0, errors.reference.Failures >= errorrate.MinFailures && errors.reference.Rate() > 0.5
}

// A small sample with a few errors can come from a version that fails far more often. Below smallSample requests,
// an increase of grossFactor times the limit must therefore be implausible.
const (
	smallSample = 200
	grossFactor = 4
)

// lacksEvidence reports whether the new version has more errors than expected, and too few requests to excuse them.
func (c comparison) lacksEvidence(limit float64) bool {
	if c.new.Requests >= smallSample || c.increase() <= 0 {
		return false
	}
	k := c.new.Failures
	plausible := k + 2.33*math.Sqrt(k) + 3.3 // close to the upper 99% confidence limit of a Poisson mean
	return plausible/c.new.Requests > c.reference.Rate()+grossFactor*limit
}
