package rollout

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/worker/errorrate"
)

func TestVerdictKeepsItsFirstHarmAndDoubt(t *testing.T) {
	var v Verdict
	v.add("empty ", "", "")
	v.add("first ", "harm", "doubt")
	v.add("second ", "harm", "doubt")
	if want := (Verdict{Harm: "first harm", Doubt: "first doubt"}); v != want {
		t.Errorf("got %+v, want %+v", v, want)
	}
}

func TestNextStepKeepsOnlyTheBaseline(t *testing.T) {
	var j judge
	now := time.Unix(1, 0)
	j.addReports(1, map[string]*errorrate.Step{"lb1": {Old: drawn(100, 5), Waiting: 2}}, now)
	for _, step := range []int{2, 3} {
		j.addReports(step, nil, now)
		if v := j.decide(&split, now); v != (Verdict{}) || j.baseline != counts(100, 5) {
			t.Errorf("step %d: got %+v with the baseline %v", step, v, j.baseline)
		}
	}
}

func TestWarmUpStartsAgainAfterARecovery(t *testing.T) {
	fast, slow := errorrate.Tally{Requests: 100}, errorrate.Tally{Requests: 100, Slow: 100}
	for name, recovery := range map[string]errorrate.Tally{"none is slow": fast, "one is slow": {Requests: 100, Slow: 1}} {
		var j judge
		for i, tally := range []errorrate.Tally{slow, recovery, slow} {
			j.analysis = *analysisOf(errorrate.Version{Drawn: fast}, errorrate.Version{Drawn: tally})
			if v := j.decide(&split, time.Unix(int64(i)*3600, 0)); v.Harm != "" {
				t.Errorf("%s, after %d hours: %s", name, i, v.Harm)
			}
		}
	}
}

func TestOtherApplicationNeedsAReferenceExceptForErrors(t *testing.T) {
	a := analysisOf(errorrate.Version{}, errorrate.Version{Drawn: errorrate.Tally{Requests: 10, Failures: 5, ClientErrors: 5}})
	if !a.isCurrent(errorRate, new(criteria)) {
		t.Error("errors do not count without a reference")
	}
	if !a.isCurrent(&levels[errorrate.ClientError], &criteria{baseline: counts(1, 0)}) {
		t.Error("4xx responses do not count despite a reference")
	}
}

func TestVerdictHasTheLongestWaitOfAnyReplicaOrApplication(t *testing.T) {
	var j judge
	now := time.Unix(1, 0)
	for _, c := range []struct{ own, other, want time.Duration }{{5, 2, 5}, {2, 3, 3}, {0, 0, 0}} {
		j.collect(trialID{}, 0, map[string][]errorrate.Step{
			"lb1": {{LongestWait: c.own}},
			"lb2": {{Others: []errorrate.Step{{Context: "/api", LongestWait: c.other}}}},
		}, now)
		if got := j.decide(&split, now); got != (Verdict{LongestWait: c.want}) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
