package proxy

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// contextStats counts the forwarded requests of one context, by status class.
type contextStats struct {
	responses [len(codes)]atomic.Uint64
	duration  [len(codes)]atomic.Int64 // nanoseconds
}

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
		c = s.contexts.getOrCreate(path, func() *contextStats { return new(contextStats) })
	}
	return c
}

func (c *contextStats) observe(class int, took time.Duration) {
	c.responses[class].Add(1)
	c.duration[class].Add(int64(max(took, 0)))
}

var descContext = newDesc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "code")

func (c *contextStats) collect(ch chan<- prometheus.Metric, path string) {
	for class := 1; class < len(codes); class++ {
		if n := c.responses[class].Load(); n > 0 {
			took := time.Duration(c.duration[class].Load())
			ch <- prometheus.MustNewConstSummary(descContext, n, took.Seconds(), nil, path, codes[class])
		}
	}
}
