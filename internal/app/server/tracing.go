package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/certfile"
	"github.com/quorate/quorate/internal/base/textfile"
	"github.com/quorate/quorate/internal/base/tracing"
	"github.com/quorate/quorate/proxy/http1"
)

// persistentTraceFailure is how long exports must have failed before the status reports it.
const persistentTraceFailure = 10 * time.Second

func (s *Server) openTracing() error {
	settings, err := tracingSettings(s.cfg, s.options.Version)
	s.tracer.Configure(settings)
	return err
}

func tracingSettings(c *config.Config, version string) (s tracing.Settings, err error) {
	t := c.Tracing
	s = tracing.Settings{Endpoint: t.Endpoint, Sample: float64(t.Sample), Trust: t.Trust, Gzip: t.Compression == "gzip" || t.Compression == "auto" && strings.HasPrefix(t.Endpoint, "https:"),
		Service: t.ServiceName, Instance: c.Replica.Name, Version: version, Attributes: t.Attributes}
	if s.Headers, err = tracingHeaders(c); err == nil && t.CAFile != "" {
		s.RootCAs, err = certfile.Pool(t.CAFile)
	}
	return s, err
}

// tracingHeaders reads tracing.headers_file. Its errors do not quote a line, which can be a credential.
func tracingHeaders(c *config.Config) (http.Header, error) {
	const key = "tracing.headers_file"
	file, headers := c.Tracing.HeadersFile, http.Header{}
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Text(file)
	if err != nil {
		return nil, fileError{key, file, err.Error()}
	}
	for n, line := range textfile.Lines(text) {
		name, value, _ := strings.Cut(line, ":")
		if value = strings.TrimSpace(value); value == "" || !http1.ValidFieldName(name) || !http1.ValidFieldValue(value) {
			return nil, fileError{key, file, fmt.Sprintf("line %d: expected NAME: VALUE", n)}
		}
		headers.Add(name, value)
	}
	return headers, nil
}

func (x *doctorReport) checkTracing(ctx context.Context, c *config.Config) {
	if c.Tracing.Endpoint == "" {
		return
	}
	settings, err := tracingSettings(c, "")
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
