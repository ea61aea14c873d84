package check

import (
	"sort"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// heartbeat is within what time a replica that hears its leader routes by what another one has
// acknowledged. After that time without a word it looks for a new leader.
const heartbeat = 500 * time.Millisecond

// never is later than every run.
var never = time.Unix(1<<40, 0)

// moments say when the entries of the log were written, and since when replicas route by them. No
// clock of a replica is asked: an entry was written after every message that it or an earlier entry
// has was sent, and before any message that it or a later one has was acknowledged.
type moments struct {
	log      []Entry
	from, to []time.Time            // by place in the log
	told     map[string][]time.Time // by replica, and place: since when it has acknowledged this entry or a later one
	lost     map[string][]span      // by replica: each time that it came back with older data or none, from its end until it said so
	unrest   spans
}

func momentsOf(r *Run, sent map[told]*tries, t *trouble) *moments {
	n := len(r.Log)
	m := &moments{log: r.Log, from: make([]time.Time, n), to: make([]time.Time, n), told: map[string][]time.Time{}, lost: map[string][]span{}, unrest: t.unrest}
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
			if s := sent[c.told]; s != nil && s.once && c.Changed && s.first.After(latest) {
				latest = s.first
			}
		}
		m.from[i] = latest
	}
	soonest, by := never, map[string]time.Time{}
	for i := n - 1; i >= 0; i-- {
		for _, c := range r.Log[i].Commands {
			s := sent[c.told]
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
			if m.told[via] == nil {
				m.told[via] = make([]time.Time, i+1)
			}
		}
		m.to[i] = soonest
		for via, at := range by {
			m.told[via][i] = at
		}
	}
	return m
}

// place finds an entry in the log by its index.
func (m *moments) place(index uint64) int {
	return sort.Search(len(m.log), func(i int) bool { return m.log[i].Index >= index })
}

// routes says whether a replica certainly routed by an entry at a moment: it had acknowledged that
// entry or a later one, or had a heartbeat's time to hear of it while nothing was broken.
func (m *moments) routes(replica string, place int, at time.Time) bool {
	written, lost := m.to[place], false
	for _, s := range m.lost[replica] {
		if s.from.Before(at) && s.to.After(written) {
			written, lost = s.to, true
		}
	}
	if told := m.told[replica]; !lost && place < len(told) && told[place].Before(at) {
		return true
	}
	return m.unrest.quiet(written, heartbeat).Before(at)
}
