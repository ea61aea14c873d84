package wiring

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/proxy/route"
)

// An ExpiryTracker follows the states that a replica applies. The zero value is ready to use, but not
// by several goroutines at once.
type ExpiryTracker struct {
	// gapStart is the time of the state before the snapshots that were installed since the last entry, or
	// 0. A replica can receive an old snapshot first, so the time between two of them says nothing.
	gapStart int64
}

// ExpiredButReachable returns the workers that the state next has expired, although this replica
// reaches them according to its routing table t, which does not follow next yet. An expiry needs the
// agreement of every replica that the leader can ask, so this replica was partitioned.
//
// The results are those of the entry that produced next, or nil if next comes from a snapshot. A
// snapshot does not show why a worker was removed. Its removals count as expiries if it is newer
// than the last entry by at least expireAfter, the time after which workers expire.
func (e *ExpiryTracker) ExpiredButReachable(t *route.Table, next *fsm.State, results []fsm.Result, expireAfter time.Duration) (workers []fsm.JVMRoute) {
	if planted.OutageAtHeal.On() {
		return nil
	}
	if results != nil {
		e.gapStart = 0
	} else if e.gapStart == 0 {
		e.gapStart = t.State().Time()
	}
	afterLongGap := results == nil && expireAfter > 0 && next.Time()-e.gapStart >= expireAfter.Milliseconds()
	for _, r := range expiredWorkers(t.State(), next, results, afterLongGap) {
		n := t.Node(string(r))
		if n != nil && !n.Suspect() {
			workers = append(workers, r)
		}
	}
	return workers
}

func expiredWorkers(old, next *fsm.State, results []fsm.Result, afterLongGap bool) (workers []fsm.JVMRoute) {
	for i := range results {
		for _, e := range results[i].Events {
			if e.Op == fsm.EventExpire {
				workers = append(workers, e.Route)
			}
		}
	}
	if !afterLongGap {
		return workers
	}
	for _, was := range old.Nodes() {
		is := next.Node(was.Route)
		isRemoved := is == nil || is.Removed != 0
		isRegistering := !isRemoved && is.Number != was.Number && is.New
		if was.Removed == 0 && !was.Config.Fixed && (isRemoved || isRegistering) {
			workers = append(workers, was.Route)
		}
	}
	return workers
}
