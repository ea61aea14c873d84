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

// A misplaced or misspelled key is an error, so that an API client does not assume it was applied.
func TestMergeSettingsRejectsMisplacedKeys(t *testing.T) {
	for body, ok := range map[string]bool{
		`{"rules": []}`:                              false,
		`{"sharedd": {"voters": 3}}`:                 false,
		`{"shared": {}}`:                             true,
		`{}`:                                         true,
		`{"log": {"level": "debug"}}`:                true,
		`{"shared": {"voters": 3}, "shard": {}}`:     false,
		`{"shared": {"voters": 3}, "dry_run": true}`: false,
		`{"shared": {"voters": 3}, "log": {"level": "info"}}`: true,
		"shared: {voters: 3}\nshard: {}\n":                    true, // tolerated in YAML, because the first release's command line sends the whole file
	} {
		if _, _, err := new(Bodies).Merge([]byte(body), fsm.New().Settings(), false); (err == nil) != ok {
			t.Errorf("%s: %v", body, err)
		}
	}
}
