package wiring

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/proxy/route"
)

// An ExpiryTracker follows the states that a replica applies. The zero value is ready to use, but not
// by several goroutines at once.
type ExpiryTracker struct {
	// After a partition, a replica can receive delayed entries and old snapshots before the current
	// snapshot. The gap therefore starts at the state that preceded all of them.
	gapStart     int64     // the time of that state
	catchUpBegan time.Time // when gapStart was set
	hadSnapshot  bool      // the last state came from a snapshot
}

// maxCatchUp is how long after the first delayed entry a snapshot still belongs to the same gap.
const maxCatchUp = 30 * time.Second

// ExpiredButReachable returns the workers that the state next has expired, although this replica
// reaches them according to its routing table t, which does not follow next yet. An expiry needs the
// agreement of every replica that the leader can ask, so this replica was partitioned.
//
// The results are those of the entry that produced next, or nil if next comes from a snapshot. A
// snapshot does not show why a worker was removed. Its removals count as expiries if it is newer
// than the start of the gap by at least expireAfter, the time after which workers expire.
func (e *ExpiryTracker) ExpiredButReachable(t *route.Table, next *fsm.State, results []fsm.Result, expireAfter time.Duration) (workers []fsm.JVMRoute) {
	if planted.OutageAtHeal.On() {
		return nil
	}
	isSameGap := e.hadSnapshot || time.Since(e.catchUpBegan) < min(maxCatchUp, expireAfter/2)
	if !isSameGap || e.gapStart == 0 { // the empty state of a new replica has no time
		e.gapStart, e.catchUpBegan = t.State().Time(), time.Now()
	}
	e.hadSnapshot = results == nil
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
		wasRegistered := was.Removed == 0 && !was.Config.Fixed
		if wasRegistered && (isRemoved || isRegistering) {
			workers = append(workers, was.Route)
		}
	}
	return workers
}
