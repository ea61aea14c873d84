package server

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/app/localconfig"
	"github.com/quorate/quorate/internal/base/tracing"
)

// persistentTraceFailure is how long exports must have failed before the status reports it.
const persistentTraceFailure = 10 * time.Second

func (s *Server) openTracing() error {
	settings, err := localconfig.TracingSettings(s.cfg, s.options.Version)
	s.tracer.Configure(settings)
	return err
}

func (x *doctorReport) checkTracing(ctx context.Context, c *config.Config) {
	if c.Tracing.Endpoint == "" {
		return
	}
	settings, err := localconfig.TracingSettings(c, "")
	if err == nil {
		err = tracing.Probe(ctx, settings)
	}
	if err != nil {
		x.warn("tracing", "cannot export to %s (tracing.endpoint): %v", c.Tracing.Endpoint, err)
		return
	}
	x.ok("tracing", "%s accepts OTLP/HTTP", c.Tracing.Endpoint)
}

func (s *Server) registerTraceMetrics() {
	s.registry.MustRegister(
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_trace_spans_exported_total", Help: "Spans that the trace collector has accepted."},
			func() float64 { n, _ := s.tracer.Counts(); return float64(n) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_trace_spans_dropped_total", Help: "Spans that were dropped because the queue was full or their export failed."},
			func() float64 { _, n := s.tracer.Counts(); return float64(n) }))
}
