package admin

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricsListenerServesOnlyMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "example"}))
	s := NewMetricsListener(nil, Config{Metrics: registry, Allowed: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}})
	for _, c := range []struct {
		client, method, path string
		status               int
		body                 string
	}{
		{"127.0.0.1:1", "GET", "/metrics", http.StatusOK, "example 0"},
		{"[::ffff:127.0.0.1]:1", "GET", "/metrics", http.StatusOK, "example 0"},
		{"127.0.0.2:1", "GET", "/metrics", http.StatusForbidden, "127.0.0.2 is not allowed by metrics.allowed_cidrs"},
		{"127.0.0.1:1", "POST", "/metrics", http.StatusMethodNotAllowed, ""},
		{"127.0.0.1:1", "GET", "/", http.StatusNotFound, ""},
		{"127.0.0.1:1", "GET", "/api/v1/status", http.StatusNotFound, ""},
		{"127.0.0.1:1", "POST", "/api/v1/init", http.StatusNotFound, ""},
		{"127.0.0.1:1", "GET", ManagerPath, http.StatusNotFound, ""},
	} {
		r, w := httptest.NewRequest(c.method, c.path, nil), httptest.NewRecorder()
		r.RemoteAddr = c.client
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.body) {
			t.Errorf("%s %s from %s: got %d %q, want %d %q", c.method, c.path, c.client, w.Code, w.Body, c.status, c.body)
		}
	}
}
