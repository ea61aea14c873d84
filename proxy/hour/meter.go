package hour

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
)

// windowSteps is the number of steps, including the current one, that make up the last minute.
// Recent figures therefore cover 45 to 60 seconds.
const windowSteps = 4

// counts holds cumulative counters. They wrap around, which keeps their differences correct.
type counts struct {
	errors, untimed uint32
	overdue         uint32
	streams         int32
	outcomes        outcome.Counts
	times           [buckets]uint32
}

// A window holds the counts at the start of each of the last steps. It is guarded by Traffic.mu.
type window [windowSteps]counts

// start returns the oldest counts, given the number of the current step.
func (w *window) start(step int) *counts { return &w[(step+1)%windowSteps] }

// recent returns the increase from the start of the window to now. The step argument is the number
// of the current step.
func (w *window) recent(step int, now counts) Recent {
	start := w.start(step)
	r := Recent{Errors: now.errors - start.errors, Requests: now.untimed - start.untimed, Outcomes: now.outcomes.Since(start.outcomes)}
	for i, n := range now.times {
		if n -= start.times[i]; n > 0 {
			r.Requests += n
			r.Times = append(r.Times, [2]uint32{uint32(i), n})
		}
	}
	return r
}

// Recent is one replica's count of the last minute's requests.
type Recent struct {
	Requests uint32      `json:"requests"`
	Errors   uint32      `json:"errors,omitempty"`
	Times    [][2]uint32 `json:"times,omitempty"`   // the number and count of each nonempty latency bucket
	Failing  []string    `json:"failing,omitempty"` // the workers that caused an application's latest errors

	Outcomes outcome.Counts `json:"outcomes,omitzero"` // of an application or a worker; release 0.5.0 reports none
}

// A Meter counts the requests of one application or worker. It takes about 3 KB, and 4 KB more with traffic.
type Meter struct {
	errors, untimed atomic.Uint32
	overdue         atomic.Uint32
	streams         atomic.Int32
	outcomes        [outcome.NumKinds]atomic.Uint64
	times           [buckets]atomic.Uint32
	blamed          [8]atomic.Pointer[Worker] // the workers of the latest errors, indexed by error number
	window          window
	atLastAnswer    outcome.Counts // the totals after the last step with an answered request; guarded by Traffic.mu
	series          *series        // nil until a step has had requests; guarded by Traffic.mu
}

// Count is Add for a worker's complete response.
func (m *Meter) Count(status int, took time.Duration, worker *Worker) {
	m.Add(outcome.OfStatus(status), max(took, 0), worker)
}

// Add records a completed request. Its duration is negative if it is no latency, and the worker that
// handled it can be nil.
func (m *Meter) Add(kind outcome.Kind, took time.Duration, worker *Worker) {
	if took < 0 {
		m.untimed.Add(1)
	} else {
		m.times[bucketOf(took)].Add(1)
	}
	m.outcomes[kind].Add(1)
	if kind.FailsUser() {
		m.blamed[m.errors.Add(1)%uint32(len(m.blamed))].Store(worker)
	}
}

// AddOverdue records a request that has used up most of its response timeout, and is still waiting.
func (m *Meter) AddOverdue() { m.overdue.Add(1) }

// AddStreams changes the number of open streams. They are being served, but Add sees them only when they end.
func (m *Meter) AddStreams(n int32) { m.streams.Add(n) }

// Outcomes returns the totals since the meter was created.
func (m *Meter) Outcomes() (c outcome.Counts) {
	for kind := range c {
		c[kind] = m.outcomes[kind].Load()
	}
	return c
}

func (m *Meter) counts() counts {
	c := counts{streams: m.streams.Load(), overdue: m.overdue.Load(), outcomes: m.Outcomes(), errors: m.errors.Load(), untimed: m.untimed.Load()} // before times, so errors never exceed requests
	for i := range c.times {
		c.times[i] = m.times[i].Load()
	}
	return c
}

func (m *Meter) recent(step int) Recent {
	now := m.counts()
	r := m.window.recent(step, now)
	for i := range min(r.Errors, uint32(len(m.blamed))) {
		if w := m.blamed[(now.errors-i)%uint32(len(m.blamed))].Load(); w != nil && !slices.Contains(r.Failing, w.route) {
			r.Failing = append(r.Failing, w.route)
		}
	}
	return r
}

// Minute is one replica's traffic in the last minute. It omits idle applications and workers.
type Minute struct {
	Seconds      float64           `json:"seconds"` // the length of the period; 0 in reports of older versions
	All          Recent            `json:"all"`
	Applications map[string]Recent `json:"applications"`    // by context path
	Sites        map[string]Recent `json:"sites,omitempty"` // by the application's identity
	Workers      map[string]Recent `json:"workers"`
}

// Application returns the meter of a context path. Only Forget removes a meter.
func (t *Traffic) Application(path string) *Meter {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.applications[path] == nil {
		t.applications[path] = new(Meter)
	}
	return t.applications[path]
}

// Site is like Application, for one of the applications at a path.
func (t *Traffic) Site(id appid.ID) *Meter {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sites[id] == nil {
		t.sites[id] = new(Meter)
	}
	return t.sites[id]
}

// Forget removes the meter of an application, and optionally that of its path.
func (t *Traffic) Forget(id appid.ID, withPath bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.sites, id)
	if withPath {
		delete(t.applications, string(id.Path))
	}
}

func (t *Traffic) counts() counts {
	c := counts{untimed: uint32(t.live.Value(tunnelCell))}
	for i := range c.times {
		failed := uint32(t.live.Value(failedOffset + i))
		c.times[i] = uint32(t.live.Value(i)) + failed
		c.errors += failed
	}
	return c
}

// advanceWindows records the counts at the start of the current step, which began at the given
// uptime.
func (t *Traffic) advanceWindows(began time.Duration) {
	i := t.count % windowSteps
	t.windowStarts[i], t.window[i] = began, t.counts()
	for _, m := range t.applications {
		m.advance(i)
	}
	for _, m := range t.sites {
		m.advance(i)
	}
	for _, w := range t.workers {
		w.meter.advance(i)
	}
}

func (t *Traffic) lastMinute(up time.Duration) Minute {
	m := Minute{
		Seconds:      max(up-t.windowStarts[(t.count+1)%windowSteps], time.Second).Seconds(),
		All:          t.window.recent(t.count, t.counts()),
		Applications: map[string]Recent{},
		Sites:        map[string]Recent{},
		Workers:      map[string]Recent{},
	}
	for path, meter := range t.applications {
		if r := meter.recent(t.count); r.Requests > 0 {
			m.Applications[path] = r
		}
	}
	for id, meter := range t.sites {
		if r := meter.recent(t.count); r.Requests > 0 {
			m.Sites[id.String()] = r
		}
	}
	for route, w := range t.workers {
		if r := w.meter.recent(t.count); r.Requests > 0 && !w.gone {
			m.Workers[route] = r
		}
	}
	return m
}

// ApplicationErrors returns the last minute's counts of the applications that had requests, in no
// particular order. It is much cheaper than Report. Its arguments are as for Tick.
func (t *Traffic) ApplicationErrors(now time.Time, up time.Duration) (list []errorrate.Application) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tickLocked(now, up)
	for id, meter := range t.sites {
		r, now := meter.recent(t.count), meter.Outcomes()
		twoSteps, threeSteps := &meter.window[(t.count+windowSteps-1)%windowSteps], &meter.window[(t.count+windowSteps-2)%windowSteps]
		streak := now.Since(meter.atLastAnswer)
		a := errorrate.Application{Context: string(id.Path), Host: id.Host, Workers: r.Failing,
			Unanswered: max(uint32(now.Since(twoSteps.outcomes)[outcome.Abandoned]), meter.overdue.Load()-twoSteps.overdue),
			Answered:   uint32(now.Since(threeSteps.outcomes)[outcome.Served]),
			Streak:     uint32(streak.Sum(outcome.Kind.BlamesWorker) - streak[outcome.Abandoned])}
		a.Answered += uint32(max(0, meter.streams.Load()-threeSteps.streams))
		r.Outcomes[outcome.Served] += uint64(max(0, meter.streams.Load()-meter.window.start(t.count).streams))
		a.SetOutcomes(r.Outcomes)
		if a.Requests+a.Unanswered > 0 {
			list = append(list, a)
		}
	}
	return list
}

// A RecentSum adds up the recent requests of several replicas.
type RecentSum struct {
	Failing []string // see Recent.Failing; sorted

	requests, errors float64 // per second
	latency          stepTotal
}

// Add adds one replica's counts for a period of the given length.
func (s *RecentSum) Add(r Recent, seconds float64) {
	if seconds <= 0 {
		return
	}
	s.requests += float64(r.Requests) / seconds
	s.errors += float64(min(r.Errors, r.Requests)) / seconds
	for _, bucket := range r.Times {
		s.latency.times[min(bucket[0], buckets-1)] += uint64(bucket[1])
		s.latency.timed += uint64(bucket[1])
	}
	s.Failing = slices.Compact(slices.Sorted(slices.Values(append(s.Failing, r.Failing...))))
}

// Rate returns the summed rates, and the quantiles of all requests.
func (s *RecentSum) Rate() Rate {
	r := s.latency.rate()
	r.Requests, r.Errors = round(s.requests, 1e3), round(s.errors, 1e3)
	return r
}
