// Package failure holds the rule for when sessions leave a worker that fails a check. The rule is the
// same for the worker's reachability and for an application's health check.
//
// Moving a session usually destroys it, and helps only if the fault is the worker's own. The package
// therefore compares the worker's failure with the last failure of each worker that could replace it. It
// reads no clock: sessions leave because a check fails again, never because time has passed. A worker that
// has recovered thus keeps its sessions, however long its checks take to confirm that.
package failure

import (
	"sync/atomic"
	"time"
)

// A Kind is what a failed check shows about a worker.
type Kind uint8

const (
	Alive        Kind = iota + 1 // it responds with an error, or still sends STATUS
	Silent                       // it accepts connections, but sends nothing
	LateReset                    // it accepts connections, and closes them after a silence, like a tunnel whose link is down
	NoConnection                 // its host does not respond, or there is no route or address for it
	NeverPassed                  // the first check has failed, so it is probably starting
	Dead                         // it refuses or closes connections, or something else has its address
)

// minGrace is the grace period for checks with the default interval or a shorter one.
const minGrace = 10 * time.Second

// A Record describes the latest failure of one check of one worker. It is zero if there was none.
type Record struct {
	Kind      Kind
	Began     time.Time // the first sign of the failure
	Confirmed time.Time // when the worker was marked as unreachable or failing; zero if it was not
	LastSeen  time.Time // when the check last failed
	Ended     time.Time // zero while the failure lasts
	Grace     time.Duration
}

// Is reports whether a failure of the given kind lasts.
func (r Record) Is(kind Kind) bool { return r.Kind == kind && r.lasts() }

func (r Record) lasts() bool { return r.Kind != 0 && r.Ended.IsZero() }

// MayKeepSessions reports whether the worker's sessions depend on YieldsTo. If not, they leave a worker
// that is marked as unreachable or failing.
func (r Record) MayKeepSessions() bool { return r.lasts() && r.Kind != Dead }

// YieldsTo reports whether the worker's sessions leave it, given the record of the same check of a worker
// that could take them.
func (r Record) YieldsTo(other Record) bool {
	switch {
	case !r.lasts() || r.Confirmed.IsZero():
		return false
	case r.Kind == Dead:
		return true
	case (r.Kind == Alive || r.Kind == LateReset) && r.LastSeen.Sub(r.Confirmed) < r.Grace:
		return false
	case r.isSharedWith(other):
		return !other.lasts() && r.LastSeen.Sub(other.Ended) >= r.Grace
	}
	return true
}

// isSharedWith reports whether the two failures may have one cause. An unconfirmed failure of the other
// worker that began after the grace period does not count, because it must not bring back sessions that have left.
func (r Record) isSharedWith(other Record) bool {
	if r.Kind == NoConnection && other.Kind != NoConnection {
		return false // the network has worked for the other worker
	}
	graceEnds := r.Confirmed.Add(r.Grace)
	if r.Kind == NeverPassed {
		graceEnds = r.Confirmed // a worker that is starting has no grace period
	}
	overlaps := other.lasts() || other.Ended.After(r.Began)
	return overlaps && (!other.Confirmed.IsZero() || other.Began.Before(graceEnds))
}

// A Tracker holds the Record of one check. Latest takes no lock, and the caller must serialize the
// other methods.
type Tracker struct{ latest atomic.Pointer[Record] }

// Latest returns the current failure, or else the last one.
func (t *Tracker) Latest() Record {
	if r := t.latest.Load(); r != nil {
		return *r
	}
	return Record{}
}

// Notice records a sign of a failure, unless the worker is already marked.
func (t *Tracker) Notice(kind Kind, since time.Time) {
	if r := t.extended(kind, since); r.Confirmed.IsZero() {
		t.latest.Store(r)
	}
}

// RestartGrace starts the grace period of a marked worker again, unless it has ended.
func (t *Tracker) RestartGrace(now time.Time) {
	if r := t.Latest(); r.LastSeen.Sub(r.Confirmed) < r.Grace {
		r.Confirmed, r.LastSeen = now, now
		t.latest.Store(new(r))
	}
}

// Fail records a failed check of a worker that is marked as unreachable or failing. The checks of two
// workers can be an interval apart, so the grace period is at least two intervals.
func (t *Tracker) Fail(kind Kind, now time.Time, interval time.Duration) {
	r := t.extended(kind, now)
	if r.Confirmed.IsZero() {
		r.Confirmed = now
	}
	r.LastSeen, r.Grace = now, max(minGrace, 2*interval)
	t.latest.Store(r)
}

// extended returns a copy of the current failure, or a new one that begins at the given time.
func (t *Tracker) extended(kind Kind, at time.Time) *Record {
	r := t.Latest()
	switch {
	case r.Is(Dead), r.Is(NeverPassed) && kind != Dead: // a process that is starting has no sessions to keep
	case r.lasts():
		r.Kind = kind
	case at.Before(r.Ended.Add(r.Grace)): // a relapse
		r = Record{Kind: kind, Began: r.Began}
	default:
		r = Record{Kind: kind, Began: at}
	}
	return &r
}

// End ends the current failure, if there is one.
func (t *Tracker) End(now time.Time) {
	if r := t.Latest(); r.lasts() {
		r.Ended = now
		t.latest.Store(new(r))
	}
}
