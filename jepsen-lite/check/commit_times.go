package check

import (
	"sort"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// heartbeat is the time within which a replica in contact with the leader applies an entry that
// another replica has acknowledged. A replica without contact for this long starts an election.
const heartbeat = 500 * time.Millisecond

// never is a time after the end of every run.
var never = time.Unix(1<<40, 0)

// commitTimes bounds when each log entry was committed, and from when each replica routed by it. It
// does not use the replicas' clocks. An entry was committed after every message in it or in an
// earlier entry was sent, and before any message in it or in a later entry was acknowledged.
type commitTimes struct {
	log      []Entry
	from, to []time.Time // lower and upper bounds, by position in log
	// acked holds, by replica and log position, when the replica first acknowledged that entry or a
	// later one.
	acked map[string][]time.Time
	// lost holds, by replica, the restarts with stale data or none. Each span lasts from the
	// replica's exit until it reported its identity.
	lost   map[string][]span
	unrest spans
}

func newCommitTimes(r *Run, sent map[messageKey]*attempts, t *faultPeriods) *commitTimes {
	n := len(r.Log)
	m := &commitTimes{log: r.Log, from: make([]time.Time, n), to: make([]time.Time, n), acked: map[string][]time.Time{}, lost: map[string][]span{}, unrest: t.unrest}
	for i := range r.Operations {
		if o := &r.Operations[i]; o.Kind == history.Identity && o.What != "" {
			since := time.Time{}
			for _, d := range t.down[o.Who] {
				if d.from.Before(o.Began) {
					since = d.from
				}
			}
			m.lost[o.Who] = append(m.lost[o.Who], span{since, o.Ended})
		}
	}
	latest := time.Time{}
	for i := range r.Log {
		for _, c := range r.Log[i].Commands {
			if s := sent[c.messageKey]; s != nil && s.once && c.Changed && s.first.After(latest) {
				latest = s.first
			}
		}
		m.from[i] = latest
	}
	soonest, by := never, map[string]time.Time{}
	for i := n - 1; i >= 0; i-- {
		for _, c := range r.Log[i].Commands {
			s := sent[c.messageKey]
			if s == nil || !s.once || !c.Changed || s.acked == nil {
				continue
			}
			via, ended := s.acked.Via, s.acked.Ended
			if ended.Before(soonest) {
				soonest = ended
			}
			if at, ok := by[via]; !ok || ended.Before(at) {
				by[via] = ended
			}
			if m.acked[via] == nil {
				m.acked[via] = make([]time.Time, i+1)
			}
		}
		m.to[i] = soonest
		for via, at := range by {
			m.acked[via][i] = at
		}
	}
	return m
}

// position returns the position in m.log of the entry with the given index.
func (m *commitTimes) position(index uint64) int {
	return sort.Search(len(m.log), func(i int) bool { return m.log[i].Index >= index })
}

// hasApplied reports whether a replica was certainly routing by an entry at the given time. That is
// so if it had acknowledged that entry or a later one, or if a heartbeat interval without faults
// had passed since the commit.
func (m *commitTimes) hasApplied(replica string, place int, at time.Time) bool {
	written, lost := m.to[place], false
	for _, s := range m.lost[replica] {
		if s.from.Before(at) && s.to.After(written) {
			written, lost = s.to, true
		}
	}
	if told := m.acked[replica]; !lost && place < len(told) && told[place].Before(at) {
		return true
	}
	return m.unrest.quietPeriodEnd(written, heartbeat).Before(at)
}
