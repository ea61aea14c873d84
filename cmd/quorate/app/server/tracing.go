package server

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/cmd/quorate/app/localconfig"
)

// persistentTraceFailure is how long exports must have failed before the status reports it.
const persistentTraceFailure = 10 * time.Second

func (s *Server) openTracing() error {
	settings, err := localconfig.TracingSettings(s.cfg, s.options.Version)
	s.tracer.Configure(settings)
	return err
}

func (s *Server) registerTraceMetrics() {
	s.registry.MustRegister(
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_trace_spans_exported_total", Help: "Spans that the trace collector has accepted."},
			func() float64 { n, _ := s.tracer.Counts(); return float64(n) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "quorate_trace_spans_dropped_total", Help: "Spans that were dropped because the queue was full or their export failed."},
			func() float64 { _, n := s.tracer.Counts(); return float64(n) }))
}
