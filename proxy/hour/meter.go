package hour

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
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
	classes         *outcome.Classified // nil while all requests are primary
	times           [buckets]uint32
}

func (c *counts) classified() *outcome.Classified {
	if c.classes != nil {
		return c.classes
	}
	return &outcome.Classified{All: c.outcomes}
}

// A window holds the counts at the start of each of the last steps. It is guarded by Traffic.mu.
type window [windowSteps]counts

// start returns the oldest counts, given the number of the current step.
func (w *window) start(step int) *counts { return &w[(step+1)%windowSteps] }

// recent returns the increase from the start of the window to now. The step argument is the number
// of the current step.
func (w *window) recent(step int, now counts) Recent {
	start := w.start(step)
	outcomes := now.classified().Since(start.classified())
	r := Recent{Errors: now.errors - start.errors, Requests: now.untimed - start.untimed, Outcomes: outcomes.All, Excused: outcomes.Excused().Total()}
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

	Outcomes outcome.Counts `json:"outcomes,omitzero"` // of an application or a worker
	Excused  uint64         `json:"excused,omitempty"` // the errors that a rule exempts from the judgement
}

// A Meter counts the requests of one application or worker. It takes about 3 KB, and up to 6 KB more with traffic.
type Meter struct {
	errors, untimed atomic.Uint32
	overdue         atomic.Uint32
	streams         atomic.Int32
	outcomes        outcomeCounters              // of the primary requests
	others          atomic.Pointer[otherClasses] // allocated on first use, which a worker's meter never has
	times           [buckets]atomic.Uint32
	blamed          [8]atomic.Pointer[Worker] // the workers of the latest errors, indexed by error number
	window          window
	atLastAnswer    outcome.Counts // the primary totals after the last step that served one; guarded by Traffic.mu
	series          *series        // nil until a step has had requests; guarded by Traffic.mu
}

type outcomeCounters [outcome.NumKinds]atomic.Uint64

func (all *outcomeCounters) load() (c outcome.Counts) {
	for kind := range c {
		c[kind] = all[kind].Load()
	}
	return c
}

type otherClasses struct{ background, exempt outcomeCounters }

func (m *Meter) otherClasses() *otherClasses {
	if m.others.Load() == nil {
		m.others.CompareAndSwap(nil, new(otherClasses))
	}
	return m.others.Load()
}

// Add records a completed request. Its duration is negative if it is no latency, and the worker that
// handled it can be nil.
func (m *Meter) Add(kind outcome.Kind, took time.Duration, worker *Worker) {
	m.AddInClass(outcome.Primary, kind, took, worker)
}

// AddInClass is like Add, for a request of any class.
func (m *Meter) AddInClass(class outcome.Class, kind outcome.Kind, took time.Duration, worker *Worker) {
	if took < 0 {
		m.untimed.Add(1)
	} else {
		m.times[bucketOf(took)].Add(1)
	}
	switch class {
	case outcome.Primary:
		m.outcomes[kind].Add(1)
	case outcome.Background:
		m.otherClasses().background[kind].Add(1)
	case outcome.Exempt:
		m.otherClasses().exempt[kind].Add(1)
		worker = nil // the status must not name it for the failures of other requests
	}
	if kind.FailsUser() {
		m.blamed[m.errors.Add(1)%uint32(len(m.blamed))].Store(worker)
	}
}

// AddOverdue records a request that has used up most of its response timeout, and is still waiting.
func (m *Meter) AddOverdue() { m.overdue.Add(1) }

// AddStreams changes the number of open streams. They are being served, but Add sees them only when they end.
func (m *Meter) AddStreams(n int32) { m.streams.Add(n) }

// Outcomes returns the totals since the meter was created.
func (m *Meter) Outcomes() outcome.Counts { return m.Classified().All }

// Classified is like Outcomes, but also has the totals of each class.
func (m *Meter) Classified() (c outcome.Classified) {
	c.All = m.outcomes.load()
	if others := m.others.Load(); others != nil {
		c.Background, c.Exempt = others.background.load(), others.exempt.load()
		c.All.Add(c.Background)
		c.All.Add(c.Exempt)
	}
	return c
}

func (m *Meter) counts() counts {
	requests := m.Classified()
	c := counts{streams: m.streams.Load(), overdue: m.overdue.Load(), outcomes: requests.All, errors: m.errors.Load(), untimed: m.untimed.Load()} // before times, so errors never exceed requests
	if m.others.Load() != nil {
		c.classes = new(requests)
	}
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
	Seconds      float64           `json:"seconds"` // the length of the period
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
		if a := meter.applicationErrors(t.count); a.Requests+a.Unanswered > 0 {
			a.Context, a.Host = string(id.Path), id.Host
			list = append(list, a)
		}
	}
	return list
}

// applicationErrors returns the last minute's counts, given the number of the current step.
func (m *Meter) applicationErrors(step int) errorrate.Application {
	now, start := m.Classified(), m.window.start(step)
	twoSteps := &m.window[(step+windowSteps-1)%windowSteps]
	threeSteps := &m.window[(step+windowSteps-2)%windowSteps]
	primary := now.Primary()
	newStreams := func(since *counts) uint64 { return uint64(max(0, m.streams.Load()-since.streams)) }
	abandoned := primary.Since(twoSteps.classified().Primary())[outcome.Abandoned]
	served := primary.Since(threeSteps.classified().Primary())[outcome.Served]
	streak := primary.Since(m.atLastAnswer)
	a := errorrate.Application{
		Workers:    m.recent(step).Failing,
		Unanswered: max(uint32(abandoned), m.overdue.Load()-twoSteps.overdue),
		Answered:   uint32(served + newStreams(threeSteps)),
		Streak:     uint32(streak.Sum(outcome.Kind.BlamesWorker) - streak[outcome.Abandoned]),
	}
	minute := now.Since(start.classified())
	minute.All[outcome.Served] += newStreams(start)
	a.SetClassified(minute)
	return a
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
