package mcmp

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the quorate_mcmp_* metrics.
type metrics struct {
	messages *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newMetrics() *metrics {
	return &metrics{
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_mcmp_messages_total",
			Help: "MCMP messages handled, by command and result (ok, syntax, mem, general).",
		}, []string{"command", "result"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "quorate_mcmp_message_duration_seconds",
			Help:    "Time from receiving an MCMP message to sending its response, by command.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5},
		}, []string{"command"}),
	}
}

// observe records a handled message. kind is the error Type, or "" for success.
func (m *metrics) observe(command, kind string, took time.Duration) {
	result := strings.ToLower(kind)
	if kind == "" {
		result = "ok"
	}
	m.messages.WithLabelValues(command, result).Inc()
	m.duration.WithLabelValues(command).Observe(took.Seconds())
}

// Collectors returns the Server's metrics, for registration with Prometheus.
func (s *Server) Collectors() []prometheus.Collector {
	return []prometheus.Collector{s.metrics.messages, s.metrics.duration}
}
