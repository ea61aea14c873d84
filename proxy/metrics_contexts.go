package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/hour"
)

// contextStats counts the requests of one application.
type contextStats struct {
	responses      [len(codes)]atomic.Uint64                      // forwarded requests, by status class
	duration       [len(codes)]atomic.Int64                       // nanoseconds
	latency        [len(counters.LatencyBounds) + 1]atomic.Uint64 // forwarded requests, by latency bucket
	local          [len(codes)]atomic.Uint64                      // requests that the replica has answered, by status class
	unlisted       [len(codes)]atomic.Uint64                      // tunnels and intended 5xx responses, which have no series by status class
	abandoned      atomic.Uint64
	exemptDuration [len(codes)]atomic.Int64 // the nanoseconds of exempt requests, which are not part of duration or latency
	meter          *hour.Meter
	pathMeter      *hour.Meter // shared by the applications at the same path

	use      lastUse
	exported applicationTotals[uint64] // at the last scrape; guarded by applicationSeries.mu

	mu          sync.Mutex
	trouble     map[string]counters.Trouble // by worker, since the last TakeTrouble
	disruptions counters.Disruptions        // since the last TakeDisruptions
}

// forApplication returns the counters of an application, creating them if necessary.
func (s *stats) forApplication(id appid.ID) *contextStats {
	if c := s.contexts.snapshot()[id]; c != nil {
		return c
	}
	return s.contexts.getOrCreate(id, func() *contextStats {
		return &contextStats{meter: s.hour.Site(id), pathMeter: s.hour.Application(string(id.Path))}
	})
}

// A statsCache holds the last result of forApplication, because consecutive requests are often for one application.
type statsCache struct {
	from  *map[appid.ID]*contextStats // the result is valid until stats.contexts changes
	id    appid.ID
	stats *contextStats
}

func (c *statsCache) find(s *stats, id appid.ID) *contextStats {
	if from := s.contexts.list.Load(); from == nil || from != c.from || id != c.id {
		*c = statsCache{from, id, s.forApplication(id)}
	}
	return c.stats
}

// ApplicationErrors returns the last minute's requests and errors of each application that had requests.
func (p *Proxy) ApplicationErrors() []errorrate.Application {
	now := time.Now()
	list := p.stats.hour.ApplicationErrors(now, now.Sub(p.started))
	for i := range list {
		a := &list[i]
		id := appid.ID{Host: a.Host, Path: fsm.Path(a.Context)}
		if !p.undeployed.has(id) && !p.displaced.isUnreachable(p.Table(), id) {
			requests := a.Classified()
			requests.Move(outcome.Vanished, outcome.NoWorker) // it is back
			a.SetClassified(requests)
		}
	}
	return list
}

// outcomesOf returns the totals of an application.
func (s *stats) outcomesOf(id appid.ID) outcome.Counts {
	if c := s.contexts.snapshot()[id]; c != nil {
		return c.meter.Outcomes()
	}
	return outcome.Counts{}
}

// ApplicationResponses returns the totals of each application. The zero ID has all
// other requests, except for readiness checks.
func (p *Proxy) ApplicationResponses() map[appid.ID]counters.Responses {
	totals := map[appid.ID]counters.Responses{{}: p.stats.unmatched.addTo(counters.Responses{})}
	for id, c := range p.stats.contexts.snapshot() {
		totals[id] = c.addTo(totals[id])
	}
	return totals
}

func (c *contextStats) addTo(r counters.Responses) counters.Responses {
	r.Abandoned += c.abandoned.Load()
	requests := c.meter.Classified()
	r.Outcomes.Add(requests.All)
	r.Background.Add(requests.Background)
	r.Exempt.Add(requests.Exempt)
	for i := range r.Class {
		r.Class[i] += c.responses[i].Load() + c.local[i].Load() + c.unlisted[i].Load()
	}
	for i := range r.Latency {
		r.Latency[i] += c.latency[i].Load()
	}
	return r
}

// TakeTrouble returns and resets an application's failed and slow requests, by worker.
func (p *Proxy) TakeTrouble(id appid.ID) (byWorker map[string]counters.Trouble) {
	if c := p.stats.contexts.snapshot()[id]; c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		byWorker, c.trouble = c.trouble, nil
	}
	return byWorker
}

// countForApplication records a completed request.
func (s *stats) countForApplication(r *record) {
	if r.probe {
		return
	}
	c := &s.unmatched
	class := statusClass(r.Status)
	took := r.Duration
	if r.application.Path != "" {
		c = r.lastCounted.find(s, r.application)
	}
	switch {
	case r.isTunnel, r.Outcome == outcome.Maintenance, r.Outcome == outcome.Refused && class == 5:
		c.unlisted[class].Add(1)
		took = -1
	case r.Context == "" || r.Outcome == outcome.Vanished || r.Outcome == outcome.Local:
		c.local[class].Add(1)
	case r.class == outcome.Exempt:
		c.responses[class].Add(1)
		c.exemptDuration[class].Add(int64(max(took, 0)))
	default:
		c.observe(class, took)
		if r.failedWorker != nil || (r.Response >= outcome.SlowAfter && r.Outcome.IsAnswered()) {
			c.countTrouble(r)
		}
	}
	if r.Status == statusAbandoned {
		c.abandoned.Add(1)
	}
	c.meter.AddInClass(r.class, r.Outcome, took, r.failedWorker)
	if c.pathMeter != nil {
		c.pathMeter.AddInClass(r.class, r.Outcome, took, r.failedWorker)
	}
}

// maxTroubledWorkers limits contextStats.trouble, in case nothing takes it.
const maxTroubledWorkers = 10_000

func (c *contextStats) countTrouble(r *record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.trouble == nil || len(c.trouble) > maxTroubledWorkers {
		c.trouble = map[string]counters.Trouble{}
	}
	t := c.trouble[r.Worker]
	if r.Outcome.FailsUser() {
		t.Failed++
	} else {
		t.Slow++
		t.SlowTime += r.Response
	}
	c.trouble[r.Worker] = t
}

func (c *contextStats) observe(class int, took time.Duration) {
	c.responses[class].Add(1)
	c.duration[class].Add(int64(max(took, 0)))
	bucket := 0
	for bucket < len(counters.LatencyBounds) && float64(took) > counters.LatencyBounds[bucket]*float64(time.Second) {
		bucket++
	}
	c.latency[bucket].Add(1)
}
