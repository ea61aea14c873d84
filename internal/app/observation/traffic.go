package observation

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/counters"
)

// failureInterval is how often counts with failed requests are written, so that a crash loses few of them.
const failureInterval = 10 * time.Second

// A TrafficMeter turns a replica's totals into the counts of each minute, and adds them to a Store.
type TrafficMeter struct {
	Store *Store
	// Totals returns the responses since the start of each application, and then those of the whole replica.
	Totals func() (map[appid.ID]counters.Responses, counters.Responses)

	mu           sync.Mutex
	written      map[appid.ID]counters.Responses // the totals that have been added; the zero ID stands for no application
	since        time.Time                       // when they were added
	lastFailures time.Time                       // when the meter last looked for failed requests
}

// Tick adds the counts that are due. Call it about every second.
func (m *TrafficMeter) Tick(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.since.IsZero():
		m.since, m.lastFailures = now, now
	case !now.Truncate(time.Minute).Equal(m.since.Truncate(time.Minute)):
		m.add(now, false)
	case now.Sub(m.lastFailures) >= failureInterval:
		m.add(now, true)
	}
}

// Flush adds all counts so far.
func (m *TrafficMeter) Flush(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.since.IsZero() {
		m.add(now, false)
	}
}

func (m *TrafficMeter) add(now time.Time, onlyFailing bool) {
	totals, rest := m.Totals()
	delete(totals, appid.ID{})
	for _, responses := range totals {
		for class, n := range responses.Class {
			rest.Class[class] -= min(n, rest.Class[class])
		}
	}
	totals[appid.ID{}] = rest
	if m.written == nil {
		m.written = map[appid.ID]counters.Responses{}
	}
	var list []Traffic
	for _, id := range slices.SortedFunc(maps.Keys(totals), appid.ID.Compare) {
		written := m.written[id]
		var added counters.Responses
		t := Traffic{Host: id.Host, Context: string(id.Path)}
		for class, n := range totals[id].Class {
			added.Class[class] = n - min(n, written.Class[class]) // the totals are not read at one instant, so the rest can shrink
			written.Class[class] += added.Class[class]
			t.Requests += added.Class[class]
		}
		t.Abandoned = min(totals[id].Abandoned-written.Abandoned, added.Class[4])
		written.Abandoned += t.Abandoned
		t.ClientErrors, t.ServerErrors = added.Class[4]-t.Abandoned, added.Class[5]
		if t.ServerErrors > 0 || t.Requests > 0 && !onlyFailing {
			m.written[id], list = written, append(list, t)
		}
	}
	m.Store.AddTraffic(now, m.since.Truncate(time.Minute), list)
	m.since, m.lastFailures = now, now
}
