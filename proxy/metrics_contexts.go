package proxy

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// contextStats are the answers to requests that a worker got for one context, by class.
type contextStats struct {
	answers  [len(codes)]atomic.Uint64
	duration [len(codes)]atomic.Int64 // ns
}

// Each context costs Prometheus some series. Those after the first mostContexts are counted as one.
const (
	mostContexts  = 1000
	otherContexts = "other" // the path of a context begins with a slash
)

// at returns the counters of a context.
func (s *stats) at(path string) *contextStats {
	all := s.contexts.all()
	c := all[path]
	if c == nil && len(all) >= mostContexts {
		path = otherContexts
		c = all[path]
	}
	if c == nil {
		c = s.contexts.add(path, func() *contextStats { return new(contextStats) })
	}
	return c
}

func (c *contextStats) observe(class int, took time.Duration) {
	c.answers[class].Add(1)
	c.duration[class].Add(int64(max(took, 0)))
}

var descContext = desc("context_request_duration_seconds", "Time from receiving the request headers to the end of the response, for requests forwarded to a worker.", "context", "code")

func (c *contextStats) collect(ch chan<- prometheus.Metric, path string) {
	for class := 1; class < len(codes); class++ {
		if n := c.answers[class].Load(); n > 0 {
			took := time.Duration(c.duration[class].Load())
			ch <- prometheus.MustNewConstSummary(descContext, n, took.Seconds(), nil, path, codes[class])
		}
	}
}
