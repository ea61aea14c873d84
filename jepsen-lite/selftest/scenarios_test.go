package selftest

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/jepsen-lite/check"
)

// The scenarios are in the same order as the bugs, and each refers to an existing check.
func TestEveryBugHasScenario(t *testing.T) {
	if len(scenarios) != len(planted.Texts) {
		t.Fatalf("%d scenarios for %d bugs", len(scenarios), len(planted.Texts))
	}
	for i, b := range planted.Texts {
		s := scenarios[i]
		if s.bug != b.Bug {
			t.Errorf("scenario %d is for %s, want %s", i, s.bug, b.Bug)
		}
		if !slices.ContainsFunc(check.Checks, func(c check.Check) bool { return c.Name == s.check }) {
			t.Errorf("%s: there is no check %q", s.bug, s.check)
		}
	}
}
