package route

import "github.com/quorate/quorate/internal/base/outcome"

// Facts is the former name of [Request].
//
// Deprecated: Use [Request].
type Facts = Request

// Follower is the former name of [Updater].
//
// Deprecated: Use [Updater].
type Follower = Updater

// Recalculate does nothing.
//
// Deprecated: Weighted round-robin needs no periodic recalculation. Remove the call.
func (t *Table) Recalculate() {}

// Record is RecordOutcome for a request that was served, or got no response.
func (d *Decision) Record(failed bool) {
	if failed {
		d.RecordOutcome(outcome.NoResponse)
	} else {
		d.RecordOutcome(outcome.Served)
	}
}

// RecordStatus is RecordOutcome for a complete response.
func (d *Decision) RecordStatus(status int) { d.RecordOutcome(outcome.OfStatus(status)) }
