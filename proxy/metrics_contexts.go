package proxy

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/internal/base/errorrate"
	"github.com/quorate/quorate/proxy/hour"
)

// contextStats counts the requests of one context.
type contextStats struct {
	responses [len(codes)]atomic.Uint64             // forwarded requests, by status class
	duration  [len(codes)]atomic.Int64              // nanoseconds
	latency   [len(latencyBounds) + 1]atomic.Uint64 // forwarded requests, by latency bucket
	local     [len(codes)]atomic.Uint64             // requests for which no worker was available, by status class
	meter     *hour.Meter
}

// latencyBounds are the inclusive upper bounds of the latency buckets, in seconds.
var latencyBounds = [...]float64{0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}

// Each context adds Prometheus series, so all contexts after the first maxContexts share one label.
const (
	maxContexts   = 1000
	otherContexts = "other" // cannot collide with a context path, which starts with a slash
)

// forContext returns the counters of a context, creating them if necessary.
func (s *stats) forContext(path string) *contextStats {
	all := s.contexts.snapshot()
	c := all[path]
	if c == nil && len(all) >= maxContexts {
		path = otherContexts
		c = all[path]
	}
	if c == nil {
		c = s.contexts.getOrCreate(path, func() *contextStats { return &contextStats{meter: s.hour.Application(path)} })
	}
	return c
}

// ApplicationErrors returns the last minute's requests and errors of each context path that has its own
// counters and had requests.
func (p *Proxy) ApplicationErrors() []errorrate.Application {
	now := time.Now()
	list := p.stats.hour.ApplicationErrors(now, now.Sub(p.started))
	return slices.DeleteFunc(list, func(a errorrate.Application) bool { return a.Context == otherContexts })
}

// countForContext records a completed request, unless it matched no context.
func (s *stats) countForContext(r *record) {
	path := cmp.Or(r.Context, r.unserved)
	if path == "" {
		return
	}
	c := s.forContext(path)
	if r.Context == "" {
		c.local[statusClass(r.Status)].Add(1)
	} else {
		c.observe(statusClass(r.Status), r.Duration)
	}
	c.meter.Count(r.Status, r.Duration, r.failedWorker)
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

var descContext = newDesc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "code")

var (
	descAppRequests = newDesc("application_requests_total", "Requests to the application, including those for which no worker was available.", "context", "code")
	descAppDuration = newDesc("application_request_duration_seconds", "Latency of the application's forwarded requests.", "context")
)

func (c *contextStats) collect(ch chan<- prometheus.Metric, path string) {
	var total time.Duration
	for class := 1; class < len(codes); class++ {
		n, took := c.responses[class].Load(), time.Duration(c.duration[class].Load())
		total += took
		if n > 0 {
			ch <- prometheus.MustNewConstSummary(descContext, n, took.Seconds(), nil, path, codes[class])
		}
		// The 5xx series starts at 0, so that rate() includes the first errors.
		if n += c.local[class].Load(); n > 0 || class == 5 {
			ch <- prometheus.MustNewConstMetric(descAppRequests, prometheus.CounterValue, float64(n), path, codes[class])
		}
	}
	count, buckets := uint64(0), make(map[float64]uint64, len(latencyBounds))
	for i, bound := range latencyBounds {
		count += c.latency[i].Load()
		buckets[bound] = count
	}
	count += c.latency[len(latencyBounds)].Load()
	ch <- prometheus.MustNewConstHistogram(descAppDuration, count, total.Seconds(), buckets, path)
}
