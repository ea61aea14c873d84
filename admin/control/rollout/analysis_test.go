package rollout

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

func counts(requests, failures float64) errorrate.Tally {
	return errorrate.Tally{Requests: requests, Failures: failures}
}

func drawn(requests, failures float64) errorrate.Version {
	return errorrate.Version{Drawn: counts(requests, failures)}
}

// fromClients returns the requests of clients that each have their own address and session.
func fromClients(clients ...errorrate.Tally) (v errorrate.Version) {
	copy(v.ByAddress[:], clients)
	copy(v.BySession[:], clients)
	return v
}

func withDrawn(v errorrate.Version, requests, failures float64) errorrate.Version {
	v.Drawn = counts(requests, failures)
	return v
}

// split holds criteria that need 200 requests, and tolerate an increase of 12.5%. Rates around that limit
// are exact in binary.
var split = criteria{minRequests: 200, maxErrorIncrease: 0.125}

var errorRate = &levels[0]

func analysisOf(old, new errorrate.Version) *analysis {
	var a analysis
	a.add(&old, &new, time.Second)
	return &a
}

func TestPeriodExpectsTheOldErrorRateOfEachSecond(t *testing.T) {
	var p period
	for i, c := range []struct {
		old, new errorrate.Version
		weight   float64
		want     errorrate.Tally
	}{
		{drawn(100, 25), withDrawn(fromClients(counts(40, 0)), 7, 7), 1, counts(40, 10)},
		{drawn(0, 0), fromClients(counts(1000, 0)), 1, counts(1040, 260)}, // the rate so far stands in
		{fromClients(counts(10, 5)), fromClients(counts(8, 0)), 0.5, counts(528, 134)},
	} {
		p.add(&c.old, &c.new, time.Second, c.weight)
		if p.expectedOthers != c.want {
			t.Errorf("second %d: got %v, want %v", i, p.expectedOthers, c.want)
		}
	}
	if p.old.All() != counts(60, 17.5) || p.new.All() != counts(531.5, 3.5) {
		t.Errorf("the old version has %v, and the new one %v", p.old.All(), p.new.All())
	}
}

func TestOnlyTheRecentPeriodDecays(t *testing.T) {
	a := analysisOf(drawn(10.4, 0.6), drawn(1000, 3))
	a.add(new(errorrate.Version), new(errorrate.Version), 2*time.Minute)
	if got, want := a.recent.new.All().Requests, 1000/(math.E*math.E); math.Abs(got-want) > 1e-6 {
		t.Errorf("%v recent requests, want %v", got, want)
	}
	want := fsm.Figures{New: fsm.Outcomes{Requests: 1000, Failures: 3}, Old: fsm.Outcomes{Requests: 10, Failures: 1}}
	if got := (&Verdict{Old: a.whole.old.All(), New: a.whole.new.All()}).Figures(); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReferenceUsesTheBaselineOnlyAtFullTraffic(t *testing.T) {
	for _, c := range []struct {
		name          string
		percent       int
		old, expected errorrate.Tally
		baseline      fsm.Outcomes
		newRequests   float64
		want          errorrate.Tally
	}{
		{"old rate", 99, counts(80, 20), counts(8, 1), fsm.Outcomes{Requests: 40, Failures: 40}, 500, counts(80, 20)},
		{"expected rate", 99, counts(80, 20), counts(8, 4), fsm.Outcomes{}, 500, counts(80, 40)},
		{"no old traffic", 99, counts(0, 0), counts(0, 0), fsm.Outcomes{}, 500, counts(0, 0)},
		{"worse baseline", 100, counts(80, 20), counts(0, 0), fsm.Outcomes{Requests: 40, Failures: 20}, 500, counts(120, 60)},
		{"better baseline", 100, counts(80, 20), counts(0, 0), fsm.Outcomes{Requests: 40}, 500, counts(120, 30)},
		{"smallest sample", 100, counts(1, 0), counts(0, 0), fsm.Outcomes{Requests: 19}, 500, counts(20, 0)},
		{"too small a sample", 100, counts(1, 0), counts(0, 0), fsm.Outcomes{Requests: 18}, 500, counts(500, 0)},
		{"no traffic", 100, counts(0, 0), counts(0, 0), fsm.Outcomes{}, 3, counts(20, 0)},
	} {
		p := period{old: fromClients(c.old), new: drawn(c.newRequests, 0), expectedOthers: c.expected}
		if got := p.reference(errorRate, &criteria{isReplaced: c.percent == 100, baseline: tallyOf(c.baseline)}, c.old); got != errorRate.counts(c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWorstClientHasTheMostFailuresAboveTheRate(t *testing.T) {
	for _, c := range []struct {
		name    string
		rate    float64
		clients []errorrate.Tally
		want    errorrate.Tally
	}{
		{"most failures", 0, []errorrate.Tally{counts(100, 30), counts(40, 20), counts(400, 90)}, counts(140, 50)},
		{"a busy client has its share", 0.25, []errorrate.Tally{counts(100, 30), counts(40, 20), counts(400, 90)}, counts(500, 120)},
		{"worst comes first", 0.25, []errorrate.Tally{counts(40, 20), counts(100, 30), counts(400, 90)}, counts(500, 120)},
		{"the first of equals", 0.25, []errorrate.Tally{counts(40, 20), counts(80, 30)}, counts(80, 30)},
	} {
		p := period{new: fromClients(c.clients...)}
		if got := p.withoutWorstClient(errorRate, &split, c.rate); got != errorRate.counts(c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestClientsAreToldApartBySessionIfNearlyAllShareAnAddress(t *testing.T) {
	for oldElsewhere, want := range map[float64]errorrate.Tally{12: counts(8, 0), 11: counts(78, 20)} {
		p := period{old: fromClients(counts(300, 0), counts(oldElsewhere, 0)), new: fromClients(counts(100, 50), counts(8, 0))}
		p.new.BySession = [errorrate.Buckets]errorrate.Tally{counts(78, 20), counts(30, 30)}
		if got := p.withoutWorstClient(errorRate, &split, 0); got != errorRate.counts(want) {
			t.Errorf("with %v requests from other addresses: got %v, want %v", 8+oldElsewhere, got, want)
		}
	}
}

func TestAnalysisFailsOrDoubtsAVersionAboveTheLimit(t *testing.T) {
	failure := func(rate, reference string) string {
		return "among comparable requests, the error rate is " + rate + " instead of " + reference + "; max_error_increase is 0.125"
	}
	doubt := func(rate, reference string) string {
		return "the error rate is " + rate + " instead of " + reference + ", but chance or a single client could explain that"
	}
	hostile, healthy := counts(200, 200), withDrawn(fromClients(counts(500, 0), counts(500, 0)), 1000, 0)
	for _, c := range []struct {
		name           string
		old, new       errorrate.Version
		failure, doubt string
	}{
		{"few requests that all fail", healthy, drawn(5, 5), failure("100%", "0%"), doubt("100%", "0%")},
		{"too few failures", healthy, drawn(4, 4), "", doubt("100%", "0%")},
		{"just enough requests", healthy, drawn(200, 0), "", ""},
		{"just enough to fail", healthy, drawn(200, 100), failure("50%", "0%"), doubt("50%", "0%")},
		{"at the limit", drawn(8000, 2000), drawn(8000, 3000), "", ""},
		{"above the limit", drawn(8000, 2000), drawn(8000, 3008), failure("37.6%", "25%"), doubt("37.6%", "25%")},
		{"possibly chance", drawn(4, 1), drawn(200, 100), "", doubt("50%", "25%")},
		{"several clients", healthy, fromClients(hostile, counts(100, 25)), failure("25%", "0%"), doubt("75%", "0%")},
		{"several clients, possibly chance", healthy, withDrawn(fromClients(hostile, counts(4, 1)), 200, 0), "", doubt("49.8%", "0%")},
		{"one client, and enough others", healthy, withDrawn(fromClients(hostile, counts(120, 0)), 80, 0), "", ""},
		{"one client, and too few others", healthy, withDrawn(fromClients(hostile, counts(119, 0)), 80, 0), "", doubt("50.1%", "0%")},
		{"one client, and doubtful draws", healthy, withDrawn(fromClients(hostile, counts(196, 0)), 4, 1), "", doubt("50.2%", "0%")},
	} {
		a := analysisOf(c.old, c.new)
		if got := a.harm(errorRate, &split); got != c.failure {
			t.Errorf("%s: got the failure %q, want %q", c.name, got, c.failure)
		}
		if got := a.doubt(errorRate, &split); got != c.doubt {
			t.Errorf("%s: got the doubt %q, want %q", c.name, got, c.doubt)
		}
	}
}

func TestFewErrorsInASmallSampleAreDoubt(t *testing.T) {
	usual := criteria{maxErrorIncrease: 0.02, minRequests: 50}
	for _, c := range []struct {
		requests, failures float64
		isDoubtful         bool
	}{{50, 0, false}, {82, 1, true}, {83, 1, false}, {105, 2, true}, {110, 2, false}} {
		if got := analysisOf(drawn(1000, 0), drawn(c.requests, c.failures)).doubt(errorRate, &usual); (got != "") != c.isDoubtful {
			t.Errorf("%g of %g: the doubt is %q", c.failures, c.requests, got)
		}
	}
}

// judgeFor returns the verdict after the versions have had the same outcomes in each of some seconds.
func judgeFor(j *judge, seconds int, c *criteria, old, new errorrate.Tally) (v Verdict) {
	for range seconds {
		j.updated = j.updated.Add(time.Second)
		j.add(&errorrate.Version{Drawn: old}, &errorrate.Version{Drawn: new}, time.Second)
		v = j.decide(c, j.updated)
	}
	return v
}

func TestUsersAreWorseOffIfACumulativeShareGrows(t *testing.T) {
	type tally = errorrate.Tally
	usual := tally{ClientErrors: 10, Slow: 15, Hung: 5}
	for name, c := range map[string]struct {
		old, new    tally
		harm, doubt string
		oldIsWorse  bool
	}{
		"just below each limit":      {old: usual, new: tally{Hung: 6, ClientErrors: 28, Slow: 21}},
		"some hang":                  {old: usual, new: usual.Plus(tally{Hung: 3, Slow: 3}), doubt: "fail or hang is 8% instead of 5%"},
		"most hang":                  {new: tally{Hung: 51, Slow: 51}, harm: "fail or hang is 51%"},
		"some 4xx":                   {old: usual, new: usual.Plus(tally{ClientErrors: 21}), doubt: "4xx responses or worse is 36%"},
		"nearly half 4xx":            {new: tally{ClientErrors: 49}, doubt: "4xx responses or worse is 49%"},
		"mostly 4xx":                 {new: tally{ClientErrors: 51}, harm: "4xx responses or worse is 51%"},
		"some redirects":             {new: tally{Redirects: 26}, doubt: "redirects or worse is 26%"},
		"a redirect loop":            {old: usual, new: tally{Redirects: 100}, harm: "redirects or worse is 100%"},
		"always many redirects":      {old: tally{Redirects: 80}, new: tally{Redirects: 85}},
		"some slow":                  {new: tally{Slow: 26}, doubt: "slow responses or worse is 26%"},
		"mostly slow":                {new: tally{Slow: 51}, harm: "slow responses or worse is 51%"},
		"no free slot":               {new: tally{Diverted: 300}, harm: "slow responses or worse is 75%"},
		"a little of everything":     {new: tally{ClientErrors: 18, Redirects: 18, Slow: 18}, harm: "slow responses or worse is 54%"},
		"4xx becomes slow":           {old: tally{ClientErrors: 75}, new: tally{Slow: 75}},
		"a slow repair":              {old: tally{Failures: 20}, new: tally{Slow: 100}, oldIsWorse: true},
		"a slow repair of hangs":     {old: tally{Hung: 20, Slow: 20}, new: tally{Slow: 100}, oldIsWorse: true},
		"too small a repair":         {old: tally{Failures: 5}, new: tally{Slow: 100}, harm: "slow responses"},
		"a repair that loops":        {old: tally{Failures: 20}, new: tally{Redirects: 100}, harm: "redirects"},
		"a loop among redirects":     {old: tally{Redirects: 80}, new: tally{Redirects: 100}, doubt: "redirects or worse is 100%"},
		"slow among redirects":       {old: tally{Redirects: 80}, new: tally{Redirects: 80, Slow: 20}, doubt: "slow responses or worse is 100%"},
		"4xx instead of most errors": {old: tally{Failures: 60}, new: tally{ClientErrors: 100}, doubt: "too low to count as harm"},
		"errors instead of polls":    {old: tally{Hung: 30, Slow: 30}, new: tally{Failures: 15}, harm: "error rate"},
		"both fail":                  {old: tally{Failures: 100}, new: tally{Failures: 100}, oldIsWorse: true},
		"worse than a bad version":   {old: tally{Failures: 60}, new: tally{Failures: 100}, harm: "error rate"},
	} {
		c.old.Requests, c.new.Requests = 100, 100
		v := judgeFor(new(judge), 125, &criteria{minRequests: 200, maxErrorIncrease: 0.02}, c.old, c.new)
		if (v.Harm == "") != (c.harm == "") || (v.Doubt == "") != (c.doubt == "") || !strings.Contains(v.Harm+v.Doubt, c.harm+c.doubt) || v.OldIsWorse != c.oldIsWorse {
			t.Errorf("%s: harm %q, doubt %q, the old version is worse: %t", name, v.Harm, v.Doubt, v.OldIsWorse)
		}
		if want := new(time.Time).Add(time.Second); v.DoubtSince.Equal(want) != (c.doubt != "") {
			t.Errorf("%s: in doubt since %s", name, v.DoubtSince)
		}
	}
}

func TestRollIsJudgedByTheOtherApplicationsOfItsWorkers(t *testing.T) {
	for name, c := range map[string]struct {
		other       errorrate.Step
		later       time.Duration
		harm, doubt bool
	}{
		"broken":              {other: errorrate.Step{Old: drawn(100, 0), New: drawn(10, 10)}, harm: true},
		"broken before":       {other: errorrate.Step{Old: drawn(100, 100), New: drawn(10, 10)}},
		"one error":           {other: errorrate.Step{Old: drawn(3, 0), New: drawn(1, 1)}, doubt: true},
		"one error, long ago": {other: errorrate.Step{Old: drawn(3, 0), New: drawn(1, 1)}, later: 2 * time.Minute},
		"warming up":          {other: errorrate.Step{Waiting: 1}, doubt: true},
		"4xx, no reference":   {other: errorrate.Step{New: errorrate.Version{Drawn: errorrate.Tally{Requests: 9, ClientErrors: 9}}}},
	} {
		var j judge
		c.other.Context = "/api"
		outcomes := map[string][]errorrate.Step{"lb1": {{Context: "/", IsRoll: true, Old: drawn(1000, 0), New: drawn(1000, 0), Others: []errorrate.Step{c.other}}}}
		for _, at := range []time.Duration{0, c.later} {
			j.collect(trialID{"/", 0, true}, 0, outcomes, time.Unix(1, 0).Add(at))
		}
		v := j.decide(&split, j.updated)
		if strings.HasPrefix(v.Harm, "for /api") != c.harm || strings.HasPrefix(v.Doubt, "for /api") != c.doubt {
			t.Errorf("%s: harm %q, doubt %q", name, v.Harm, v.Doubt)
		}
	}
}

func TestSlownessIsHarmOnlyAfterAWarmUp(t *testing.T) {
	fast, slow := errorrate.Tally{Requests: 10}, errorrate.Tally{Requests: 10, Slow: 10}
	var j judge
	if v := judgeFor(&j, 60, &split, fast, slow); v.Harm != "" || !strings.HasSuffix(v.Doubt, "can be a warm-up") {
		t.Errorf("after a slow minute: %+v", v)
	}
	if v := judgeFor(&j, 90, &split, fast, fast); v.Harm+v.Doubt != "" {
		t.Errorf("after the warm-up: %+v", v)
	}
}

func TestUnknownBaselineMakesClientErrorsNoHarm(t *testing.T) {
	notFound := fromClients(errorrate.Tally{Requests: 100, ClientErrors: 100}, errorrate.Tally{Requests: 100, ClientErrors: 100})
	for hasOnlyErrors, wantHarm := range map[bool]bool{true: false, false: true} {
		j := judge{analysis: *analysisOf(errorrate.Version{}, notFound)}
		v := j.decide(&criteria{isReplaced: true, baseline: counts(200, 0), hasOnlyErrors: hasOnlyErrors}, time.Unix(1, 0))
		if (v.Harm != "") != wantHarm || (v.Doubt != "") == wantHarm {
			t.Errorf("with only errors known: %t: %+v", hasOnlyErrors, v)
		}
	}
}

func TestDoubtOfTheOnlyClientHasNoGap(t *testing.T) {
	var j judge
	old, full := fromClients(counts(20, 0)), fromClients(errorrate.Tally{Requests: 10, Diverted: 20})
	for second := range int64(3 * minLoneSeconds) {
		j.add(&old, &full, time.Second)
		if v := j.decide(&criteria{isReplaced: true, minRequests: 20}, time.Unix(second, 0)); v.Doubt == "" {
			t.Errorf("no doubt in second %d", second)
		}
	}
}

func TestOutageOfTheOldVersionNeedsClearEvidence(t *testing.T) {
	type tally = errorrate.Tally
	for name, c := range map[string]struct {
		old, new            tally
		isRepair, isOldDown bool
	}{
		"a repair":              {counts(1000, 600), counts(1000, 0), true, true},
		"a small improvement":   {counts(10000, 4000), counts(10000, 3500), false, false},
		"too few requests":      {counts(1, 1), counts(1, 0), false, false},
		"4xx instead of errors": {counts(1024, 256), tally{Requests: 1024, ClientErrors: 256}, false, false},
		"slightly more 4xx":     {counts(1000, 600), tally{Requests: 1000, ClientErrors: 650}, false, false},
	} {
		a := analysisOf(errorrate.Version{Drawn: c.old}, errorrate.Version{Drawn: c.new})
		if isRepair, isOldDown := a.compareOutage(&split); isRepair != c.isRepair || isOldDown != c.isOldDown {
			t.Errorf("%s: a repair: %t, the old version is down: %t", name, isRepair, isOldDown)
		}
	}
}

func TestWorstClientCountsOnlyIfItHasLongBeenAlone(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*period, *criteria)
		want   float64
	}{
		"alone":                   {func(*period, *criteria) {}, 100},
		"before the last step":    {func(_ *period, c *criteria) { c.isReplaced = false }, 0},
		"only briefly":            {func(p *period, _ *criteria) { p.age = time.Second }, 0},
		"beside another address":  {func(p *period, _ *criteria) { p.old = fromClients(counts(0, 0), counts(15, 0)) }, 0},
		"one of several sessions": {func(p *period, _ *criteria) { p.new.BySession = fromClients(counts(60, 60), counts(40, 40)).BySession }, 40},
	} {
		p, terms := period{age: time.Minute, seconds: 60, new: fromClients(counts(100, 100))}, criteria{isReplaced: true}
		c.change(&p, &terms)
		if got := p.withoutWorstClient(errorRate, &terms, 0).Failures; got != c.want {
			t.Errorf("%s: got %v failures, want %v", name, got, c.want)
		}
	}
}

func TestEarlierErrorsAreHarmButEarlierSlownessIsNoDoubt(t *testing.T) {
	a := analysisOf(drawn(1000, 0), errorrate.Version{Drawn: errorrate.Tally{Requests: 1000, Failures: 500, Slow: 500}})
	a.add(new(drawn(1000, 0)), new(drawn(1000, 0)), time.Hour)
	if got := a.harm(errorRate, &split); !strings.Contains(got, "25% instead of 0%") {
		t.Errorf("the harm is %q", got)
	}
	if got := a.doubt(&levels[errorrate.Slow], &split); got != "" {
		t.Errorf("the doubt is %q", got)
	}
}

func TestSomeClientErrorsAreNoDoubtIfTheReferenceIsAGuess(t *testing.T) {
	a := analysisOf(errorrate.Version{}, errorrate.Version{Drawn: errorrate.Tally{Requests: 100, ClientErrors: 30}})
	for _, isReplaced := range []bool{false, true} {
		if got := a.doubt(&levels[errorrate.ClientError], &criteria{isReplaced: isReplaced}); (got == "") != isReplaced {
			t.Errorf("replaced: %t; the doubt is %q", isReplaced, got)
		}
	}
}

func TestDrawnRequestsAreComparedWithThoseOfTheSameSecond(t *testing.T) {
	a := analysisOf(drawn(1000, 0), drawn(0, 0))
	a.add(new(drawn(100, 100)), new(drawn(100, 100)), time.Second)
	if got := a.harm(errorRate, &split); got != "" {
		t.Errorf("a failure of both versions is harm: %s", got)
	}
}
