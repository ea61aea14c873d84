package check

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/archive"
)

// An entry that one replica skipped is a violation, not a gap in the recorded data.
func TestSkippedEntryViolatesStates(t *testing.T) {
	records := func(yield func(archive.Record, error) bool) {
		entry := fsm.Entry{Schema: 1, Time: 1, Commands: []fsm.Command{{Op: fsm.OpTick, Origin: fsm.FromSystem}}}
		for _, r := range []archive.Record{{Index: 1}, {Index: 2, Previous: 1}, {Index: 3, Previous: 1}} {
			r.Entry, r.Results = entry, make([]fsm.Result, 1)
			if !yield(r, nil) {
				return
			}
		}
	}
	log, _, err := replay(records, nil, interner{})
	if err != nil {
		t.Fatal(err)
	}
	v := checkConvergence(&analysis{Run: &Run{Log: log, Common: 3}})
	if v.Result != Violated || !slices.Equal(v.Findings, []string{"a replica applied entry 3 without entry 2"}) {
		t.Errorf("%v: %q", v.Result, v.Findings)
	}
}

// A retried command is ignored, but can be the first of an entry with which a record expires.
func TestExpiryIsNoChangeOfTheFirstCommand(t *testing.T) {
	purge, disable := fsm.Event{Op: fsm.EventPurge}, fsm.Event{Op: fsm.EventDisable}
	if hasChanged([]fsm.Result{{Changed: true, Events: []fsm.Event{purge}}}, 0) {
		t.Error("the expiry counts as the command's change")
	}
	if !hasChanged([]fsm.Result{{Changed: true, Events: []fsm.Event{purge, disable}}}, 0) {
		t.Error("the command's own change does not count")
	}
}
