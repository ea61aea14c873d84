package proxy

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/counters"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/proxy/hour"
)

// contextStats counts the requests of one application.
type contextStats struct {
	responses [len(codes)]atomic.Uint64             // forwarded requests, by status class
	duration  [len(codes)]atomic.Int64              // nanoseconds
	latency   [len(latencyBounds) + 1]atomic.Uint64 // forwarded requests, by latency bucket
	local     [len(codes)]atomic.Uint64             // requests for which no worker was available, by status class
	held      [len(codes)]atomic.Uint64             // requests that were answered in maintenance mode, by status class
	abandoned atomic.Uint64
	meter     *hour.Meter
	pathMeter *hour.Meter // shared by the applications at the same path
}

// latencyBounds are the inclusive upper bounds of the latency buckets, in seconds.
var latencyBounds = [...]float64{0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}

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

// ApplicationErrors returns the last minute's requests and errors of each application that has its own
// counters and had requests.
func (p *Proxy) ApplicationErrors() []errorrate.Application {
	now := time.Now()
	list := p.stats.hour.ApplicationErrors(now, now.Sub(p.started))
	return slices.DeleteFunc(list, func(a errorrate.Application) bool { return a.Context == otherLabel || a.Host == otherLabel })
}

// ApplicationResponses returns the totals of each application that has its own counters. They include the requests
// for which no worker was available, even in maintenance mode.
func (p *Proxy) ApplicationResponses() map[appid.ID]counters.Responses {
	totals := map[appid.ID]counters.Responses{}
	for id, c := range p.stats.contexts.snapshot() {
		if id.Path == otherLabel || id.Host == otherLabel {
			continue
		}
		r := counters.Responses{Abandoned: c.abandoned.Load()}
		for i := range r.Class {
			r.Class[i] = c.responses[i].Load() + c.local[i].Load() + c.held[i].Load()
		}
		totals[id] = r
	}
	return totals
}

// countForContext records a completed request, unless it matched no context.
func (s *stats) countForContext(r *record) {
	path := cmp.Or(r.Context, r.unserved)
	if path == "" {
		if r.held != "" { // maintenance is no error in the metrics, but the history counts it
			s.forApplication(appid.ID{Host: r.applicationHost, Path: fsm.Path(r.held)}).held[statusClass(r.Status)].Add(1)
		}
		return
	}
	c := s.forApplication(appid.ID{Host: r.applicationHost, Path: fsm.Path(path)})
	if r.Context == "" {
		c.local[statusClass(r.Status)].Add(1)
	} else {
		c.observe(statusClass(r.Status), r.Duration)
	}
	if r.Status == statusAbandoned {
		c.abandoned.Add(1)
	}
	c.meter.Count(r.Status, r.Duration, r.failedWorker)
	c.pathMeter.Count(r.Status, r.Duration, r.failedWorker)
}

func (c *contextStats) observe(class int, took time.Duration) {
	c.responses[class].Add(1)
	c.duration[class].Add(int64(max(took, 0)))
	bucket := 0
	for bucket < len(latencyBounds) && float64(took) > latencyBounds[bucket]*float64(time.Second) {
		bucket++
	}
	c.latency[bucket].Add(1)
}

var descContext = newDesc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "host", "code")

var (
	descAppRequests = newDesc("application_requests_total", "Requests to the application, including those for which no worker was available.", "context", "host", "code")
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
	count, buckets := uint64(0), make(map[float64]uint64, len(latencyBounds))
	for i, bound := range latencyBounds {
		count += c.latency[i].Load()
		buckets[bound] = count
	}
	count += c.latency[len(latencyBounds)].Load()
	ch <- prometheus.MustNewConstHistogram(descAppDuration, count, total.Seconds(), buckets, path, host)
}
