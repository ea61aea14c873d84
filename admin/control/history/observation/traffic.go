package observation

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/maputil"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// failureInterval is how often counts with failed requests are written, so that a crash loses few of them.
const failureInterval = 10 * time.Second

// A TrafficMeter turns a replica's totals into the counts of each minute, and adds them to a Store.
type TrafficMeter struct {
	Store *Store
	// Totals returns the responses of each application since the start. An application that it
	// omits starts from zero if it returns.
	Totals func() map[appid.ID]counters.Responses
	// TakeTrouble returns and resets an application's failed and slow requests, by worker.
	TakeTrouble func(appid.ID) map[string]counters.Trouble
	// TakeDisruptions, if set, returns and resets an application's moved sessions and refusals.
	TakeDisruptions func(appid.ID) counters.Disruptions
	// Loads returns the workers of each application, with their recent numbers of requests.
	Loads func() map[appid.ID]map[string]uint64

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
	totals, loads := m.Totals(), sync.OnceValue(m.Loads)
	maps.DeleteFunc(m.written, func(id appid.ID, _ counters.Responses) bool { return totals[id] == counters.Responses{} })
	m.written = maputil.Shrink(m.written)
	var list []Traffic
	for _, id := range slices.SortedFunc(maps.Keys(totals), appid.ID.Compare) {
		t := trafficBetween(m.written[id], totals[id])
		t.Host, t.Context = id.Host, string(id.Path)
		if onlyFailing && t.Outcomes.Sum(outcome.Kind.FailsUser) == 0 {
			continue
		}
		if !onlyFailing { // a few seconds have too few requests to compare workers
			trouble := m.TakeTrouble(id)
			for _, ofWorker := range trouble {
				t.Slow += ofWorker.Slow
			}
			if len(trouble) > 0 {
				t.Standouts = findStandouts(trouble, loads()[id])
			}
		}
		if m.TakeDisruptions != nil {
			t.Disruptions = m.TakeDisruptions(id)
		}
		if t.Requests > 0 || t.Slow > 0 || len(t.Standouts) > 0 || !t.Disruptions.IsEmpty() {
			m.written[id] = totals[id]
			list = append(list, t)
		}
	}
	m.Store.AddTraffic(now, m.since.Truncate(time.Minute), list)
	m.since, m.lastFailures = now, now
}

// trafficBetween returns the increase of an application's totals.
func trafficBetween(before, after counters.Responses) Traffic {
	isAtMost := func(a, b uint64) bool { return a <= b }
	hasContinued := before.Abandoned <= after.Abandoned && slices.EqualFunc(before.Class[:], after.Class[:], isAtMost) &&
		slices.EqualFunc(before.Latency[:], after.Latency[:], isAtMost)
	if !hasContinued { // the application has returned just after its counters were freed
		before = counters.Responses{}
	}
	t := Traffic{Outcomes: after.Outcomes.Since(before.Outcomes), ServerErrors: after.Class[5] - before.Class[5], Abandoned: after.Abandoned - before.Abandoned}
	t.Requests = t.Outcomes.Total()
	if t.Outcomes.Sum(outcome.Kind.FailsUser) > 0 {
		t.Background = after.Background.Since(before.Background)
		t.Exempt = after.Exempt.Since(before.Exempt)
	}
	t.ClientErrors = after.Class[4] - before.Class[4]
	t.ClientErrors -= min(t.Abandoned, t.ClientErrors) // the totals are not read at one instant
	length := 0
	for i, n := range after.Latency {
		t.Latency = append(t.Latency, n-before.Latency[i])
		if t.Latency[i] > 0 {
			length = i + 1
		}
	}
	t.Latency = t.Latency[:length]
	return t
}
