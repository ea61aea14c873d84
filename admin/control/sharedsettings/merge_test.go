package sharedsettings

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// The state can have a recalculation interval, for which no configuration has a key.
func TestMergeKeepsTheStoredRecalculationInterval(t *testing.T) {
	now := fsm.DefaultSettings()
	now.Recalculation = 7000
	next, _, err := new(Bodies).Merge([]byte("shared: {no_context_status: 410}"), &now, true)
	if err != nil {
		t.Fatal(err)
	}
	if got := now.Differences(next); !slices.Equal(got, []string{"no_context_status 404 -> 410"}) {
		t.Errorf("the history would show %q", got)
	}
}
