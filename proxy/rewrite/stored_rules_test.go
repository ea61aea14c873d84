package rewrite

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// Validation refuses such a rule, but earlier releases could store it. With a search for each name, this test takes minutes.
func TestStoredRuleBeyondTheLimitsStillApplies(t *testing.T) {
	const patterns = 300_000
	changes := fsm.HeaderChanges{Set: []fsm.Header{{Name: "Hosts", Value: strings.Repeat("$host", 40)}}}
	for i := range patterns {
		changes.Remove = append(changes.Remove, fmt.Sprintf("X-%06d-*", i))
	}
	all := ForRequests(&changes, nil)
	if len(all) != patterns+1 || !all.Drops("x-299999-a") {
		t.Errorf("got %d changes, or the last pattern does not apply", len(all))
	}
	if got := all.Value("Hosts", &ruletext.Values{Host: "a"}); got != strings.Repeat("a", 40) {
		t.Errorf("the value is %q", got)
	}
}
