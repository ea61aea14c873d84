package reason

import (
	"slices"
	"testing"
)

func TestEveryReasonHasItsOwnText(t *testing.T) {
	seen := map[string]bool{"": true}
	for r := range Reason(len(reasons)) {
		if seen[r.String()] {
			t.Errorf("reason %d has the text %q", r, r)
		}
		seen[r.String()] = true
	}
}

func TestDescriptionNamesTheRule(t *testing.T) {
	got := []string{Describe(Rejected, "shared.rules[2]"), Rejected.String(), Describe(NoWorker, "shared.rules[2]")}
	if !slices.Equal(got, []string{"rejected by shared.rules[2]", "rejected by a rule", "no available worker"}) {
		t.Errorf("got %q", got)
	}
}
