package company

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"
)

const defaultSequences = 250

var (
	sequences = flag.Uint64("sequences", defaultSequences, "number of random scenarios")
	firstSeed = flag.Uint64("first-seed", 1, "seed of the first scenario")
)

func TestTeamsDoNotAffectEachOther(t *testing.T) { runScenarios(t, *sequences) }

// runScenarios reports the first violation of each kind, and returns how often each situation has occurred.
func runScenarios(t *testing.T, number uint64) map[string]int {
	c := startCluster(t)
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+number; seed++ {
		s := randomScenario(seed)
		w := play(c, s, counts)
		if w.violation == nil {
			continue
		}
		kind := "violation: " + w.violation.kind()
		counts[kind]++
		if counts[kind] == 1 {
			s, w = shrink(s, w)
			t.Errorf("-first-seed %d: %s\n%s\n  %s\n%s", seed, w.violation.kind(), s.layout, strings.Join(w.transcript, "\n  "), w.violation.detail)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%8d %s", counts[name], name)
	}
	for _, name := range slices.AppendSeq(slices.Clone(checks), maps.Keys(operations)) {
		if number >= defaultSequences && uint64(counts[name]) < number/50 {
			t.Errorf("%q occurred only %d times in %d scenarios", name, counts[name], number)
		}
	}
	return counts
}

// shrink returns a scenario with the same kind of violation that cannot be simplified, and its run.
func shrink(s scenario, failed *world) (scenario, *world) {
	for _, simpler := range s.simplifications() {
		w := play(failed.cluster, simpler, map[string]int{})
		if w.violation != nil && w.violation.kind() == failed.violation.kind() {
			return shrink(simpler, w)
		}
	}
	return s, failed
}
