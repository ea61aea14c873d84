package fsm

import (
	"testing"

	"pgregory.net/rapid"
)

// An entry that is much older than the state shows that the clock was ahead. Time continues from
// that entry, and records with future timestamps expire after the usual delay.
func TestOldEntryRewindsClock(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s, _ := mustApply(t, New(), Entry{Schema: 1, Commands: []Command{{Op: OpSchema, Version: SchemaVersion}}})
		for _, e := range someEntries(r) {
			s, _ = mustApply(t, s, e)
		}
		if s.Time() <= minRewindMillis {
			return
		}
		e := Entry{Schema: 1, Time: rapid.Int64Range(1, s.Time()-minRewindMillis).Draw(r, "now")}
		now, results := mustApply(t, s, e)
		checkState(t, now)
		if now.Time() != e.Time || !results[0].Changed || results[0].Events[0].Op != "CLOCK" {
			r.Fatalf("from %d to %d, not %d: %+v", s.Time(), now.Time(), e.Time, results)
		}
		again := NewReplay(s)
		if err := again.Apply(e); err != nil {
			r.Fatal(err)
		}
		if same, err := again.State(); err != nil || same.Hash() != now.Hash() {
			r.Fatalf("another state by a replay: %v", err)
		}
		for _, n := range now.Nodes() {
			if n.clone().rewindClock(e.Time) {
				r.Fatalf("at %d: a time that is still to come: %+v", e.Time, n)
			}
			if i := now.Intent(n.Route); i != nil && i.Hold != n.Hold {
				r.Fatalf("held %+v, the operator wants %+v", n.Hold, i.Hold)
			}
		}
		later, _ := mustApply(t, now, Entry{Schema: 1, Time: e.Time + tombstoneMillis + dedupeMillis})
		if later.Due() != 0 || later.dedupe.len() != 0 {
			r.Fatalf("%d is still due, %d commands are remembered", later.Due(), later.dedupe.len())
		}
	})
}

// Schema version 1 does not rewind the clock, so the time stands still instead.
func TestClockIsNotRewoundInSchema1(t *testing.T) {
	s, _ := mustApply(t, New(), Entry{Schema: 1, Time: 10_000})
	if s, results := mustApply(t, s, Entry{Schema: 1, Time: 2000}); s.Time() != 10_000 || results[0].Changed {
		t.Errorf("at %d: %+v", s.Time(), results)
	}
}
