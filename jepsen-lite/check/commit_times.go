package check

import (
	"sort"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// heartbeat is the longest time that a replica in contact with the leader needs to apply an entry
// after another replica has acknowledged it. A replica that has no contact for this long starts an
// election.
const heartbeat = 500 * time.Millisecond

// never is a time after the end of every run.
var never = time.Unix(1<<40, 0)

// commitTimes estimates when each log entry was committed, and when each replica had applied it to
// its routing. It does not use the replicas' clocks, but two bounds from the history. An entry was
// committed after the messages in it and in all earlier entries were sent. It was committed before
// any message in it or in a later entry was acknowledged.
type commitTimes struct {
	log      []Entry
	from, to []time.Time // earliest and latest possible commit time, by position in the log
	// acked[replica][i] is the time at which the replica first acknowledged the entry at log
	// position i or a later entry.
	acked map[string][]time.Time
	// lost holds each replica's restarts with a stale or empty disk. Each span lasts from the
	// replica's exit until it reported its identity.
	lost   map[string][]span
	unrest spans
}

func newCommitTimes(r *Run, sent map[messageKey]*attempts, t *faultPeriods) *commitTimes {
	n := len(r.Log)
	m := &commitTimes{log: r.Log, from: make([]time.Time, n), to: make([]time.Time, n), acked: map[string][]time.Time{}, lost: map[string][]span{}, unrest: t.unrest}
	for o := range r.operationsOf(history.Identity) {
		if o.What != "" {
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

// hasApplied reports whether a replica had certainly applied the entry at a log position by the
// given time. This is certain if the replica had acknowledged that entry or a later one, or if a
// heartbeat interval without faults had passed since the commit.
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
