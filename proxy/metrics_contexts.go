package proxy

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/counters"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/internal/base/outcome"
	"github.com/quorate/quorate/proxy/hour"
)

// contextStats counts the requests of one application.
type contextStats struct {
	responses [len(codes)]atomic.Uint64                      // forwarded requests, by status class
	duration  [len(codes)]atomic.Int64                       // nanoseconds
	latency   [len(counters.LatencyBounds) + 1]atomic.Uint64 // forwarded requests, by latency bucket
	local     [len(codes)]atomic.Uint64                      // requests that the replica has answered, by status class
	unlisted  [len(codes)]atomic.Uint64                      // tunnels and intended 5xx responses, which have no series by status class
	abandoned atomic.Uint64
	meter     *hour.Meter
	pathMeter *hour.Meter // shared by the applications at the same path

	totalAtPrune uint64 // see pruneApplications

	mu      sync.Mutex
	trouble map[string]counters.Trouble // by worker, since the last TakeTrouble
}

// Each application adds Prometheus series. The paths after the first maxContexts share one label, and the
// applications after the first maxApplications share one label for each path.
const (
	maxContexts     = 1000
	maxApplications = 2 * maxContexts
	otherLabel      = "other" // cannot collide with a context path, which starts with a slash
)

// forApplication returns the counters of an application, creating them if necessary.
func (s *stats) forApplication(id appid.ID) *contextStats {
	all := s.contexts.snapshot()
	if c := all[id]; c != nil {
		return c
	}
	paths := s.paths.snapshot()
	if paths[string(id.Path)] == nil && len(paths) >= maxContexts {
		id = appid.ID{Path: otherLabel}
	} else if len(all) >= maxApplications {
		id.Host = otherLabel
	}
	if c := all[id]; c != nil {
		return c
	}
	path := string(id.Path)
	total := s.paths.getOrCreate(path, func() *hour.Meter { return s.hour.Application(path) })
	return s.contexts.getOrCreate(id, func() *contextStats { return &contextStats{meter: s.hour.Site(id), pathMeter: total} })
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

// pruneInterval is long enough for the history to record an application's last requests.
const pruneInterval = 90 * time.Second

// pruneApplications keeps departed applications from using up the limits, which would hide new ones from the
// status. From half of a limit on, it deletes the counters of those that have had no request since its last call.
func (s *stats) pruneApplications(state *fsm.State) {
	all := s.contexts.snapshot()
	if len(s.paths.snapshot()) < maxContexts/2 && len(all) < maxApplications/2 {
		return
	}
	deployed, departed, isPathUsed := map[appid.ID][]string{}, map[appid.ID]bool{}, map[string]bool{}
	for _, n := range state.Nodes() {
		maps.Copy(deployed, applicationsOf(state, n))
	}
	for id, c := range all {
		_, isDeployed := deployed[id]
		total := c.meter.Outcomes().Total()
		departed[id] = !isDeployed && total == c.totalAtPrune && id.Path != otherLabel && id.Host != otherLabel
		isPathUsed[string(id.Path)] = isPathUsed[string(id.Path)] || !departed[id]
		c.totalAtPrune = total
	}
	s.contexts.deleteFunc(func(id appid.ID) bool {
		if departed[id] {
			s.hour.Forget(id, !isPathUsed[string(id.Path)])
		}
		return departed[id]
	})
	s.paths.deleteFunc(func(path string) bool {
		isUsed, isKnown := isPathUsed[path]
		return isKnown && !isUsed
	})
}

// ApplicationErrors returns the last minute's requests and errors of each application that has its own
// counters and had requests.
func (p *Proxy) ApplicationErrors() []errorrate.Application {
	now := time.Now()
	list := p.stats.hour.ApplicationErrors(now, now.Sub(p.started))
	for i := range list {
		if a := &list[i]; !p.undeployed.has(appid.ID{Host: a.Host, Path: fsm.Path(a.Context)}) {
			a.Outcomes[outcome.Vanished] = 0 // it is back
			a.SetOutcomes(a.Outcomes)
		}
	}
	return slices.DeleteFunc(list, func(a errorrate.Application) bool { return a.Context == otherLabel || a.Host == otherLabel })
}

// outcomesOf returns the totals of an application.
func (s *stats) outcomesOf(id appid.ID) outcome.Counts {
	if c := s.contexts.snapshot()[id]; c != nil {
		return c.meter.Outcomes()
	}
	return outcome.Counts{}
}

// ApplicationResponses returns the totals of each application that has its own counters. The zero ID has all
// other requests, except for readiness checks.
func (p *Proxy) ApplicationResponses() map[appid.ID]counters.Responses {
	totals := map[appid.ID]counters.Responses{{}: p.stats.unmatched.addTo(counters.Responses{})}
	for id, c := range p.stats.contexts.snapshot() {
		if id.Path == otherLabel || id.Host == otherLabel {
			id = appid.ID{}
		}
		totals[id] = c.addTo(totals[id])
	}
	return totals
}

func (c *contextStats) addTo(r counters.Responses) counters.Responses {
	r.Abandoned += c.abandoned.Load()
	r.Outcomes.Add(c.meter.Outcomes())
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
	c, class, took := &s.unmatched, statusClass(r.Status), r.Duration
	if r.application.Path != "" {
		c = r.lastCounted.find(s, r.application)
	}
	switch {
	case r.Status == 101, r.Outcome == outcome.Maintenance, r.Outcome == outcome.Refused && class == 5:
		c.unlisted[class].Add(1)
		took = -1
	case r.Context == "" || r.Outcome == outcome.Vanished:
		c.local[class].Add(1)
	default:
		c.observe(class, took)
		if r.failedWorker != nil || r.Response >= outcome.SlowAfter && r.Outcome.IsAnswered() {
			c.countTrouble(r)
		}
	}
	if r.Status == statusAbandoned {
		c.abandoned.Add(1)
	}
	c.meter.Add(r.Outcome, took, r.failedWorker)
	if c.pathMeter != nil {
		c.pathMeter.Add(r.Outcome, took, r.failedWorker)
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

var descContext = newDesc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "host", "code")

var (
	descAppRequests = newDesc("application_requests_total", "Requests to the application, including those that the replica has answered itself.", "context", "host", "code")
	descAppOutcomes = newDesc("application_outcomes_total", "Requests to the application by how they ended, and whether that is a failure.", "context", "host", "outcome", "failed")
	descAppDuration = newDesc("application_request_duration_seconds", "Latency of the application's forwarded requests.", "context", "host")
)

func (c *contextStats) collect(ch chan<- prometheus.Metric, path, host string) {
	var total time.Duration
	for class := 1; class < len(codes); class++ {
		n, took := c.responses[class].Load(), time.Duration(c.duration[class].Load())
		total += took
		if n > 0 {
			ch <- prometheus.MustNewConstSummary(descContext, n, took.Seconds(), nil, path, host, codes[class])
		}
		// The 5xx series starts at 0, so that rate() includes the first errors.
		if n += c.local[class].Load(); n > 0 || class == 5 {
			ch <- prometheus.MustNewConstMetric(descAppRequests, prometheus.CounterValue, float64(n), path, host, codes[class])
		}
	}
	for i, n := range c.meter.Outcomes() {
		if kind := outcome.Kind(i); n > 0 || kind == outcome.WorkerError {
			ch <- prometheus.MustNewConstMetric(descAppOutcomes, prometheus.CounterValue, float64(n), path, host, kind.String(), strconv.FormatBool(kind.FailsUser()))
		}
	}
	count, buckets := uint64(0), make(map[float64]uint64, len(counters.LatencyBounds))
	for i, bound := range counters.LatencyBounds {
		count += c.latency[i].Load()
		buckets[bound] = count
	}
	count += c.latency[len(counters.LatencyBounds)].Load()
	ch <- prometheus.MustNewConstHistogram(descAppDuration, count, total.Seconds(), buckets, path, host)
}
