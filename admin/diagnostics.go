package admin

import (
	_ "embed"
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

func (s *Server) runDoctor(c *call, _ *endpoint.None) (api.Findings, error) {
	findings := s.cfg.Doctor(c.request.Context())
	return api.Findings{Findings: findings}, c.reauthorize() // the checks take up to half a minute
}

// getBundle streams a support bundle. On failure it aborts the connection, so that the client can
// tell that the bundle is incomplete.
func (s *Server) getBundle(c *call, _ *endpoint.None) (endpoint.None, error) {
	c.response.Header().Set("Content-Type", c.spec.MediaType)
	if err := s.cfg.Bundle(c.request.Context(), c.response); err != nil {
		s.cfg.Log.Warn("failed to write the support bundle", "error", err)
		panic(http.ErrAbortHandler)
	}
	return endpoint.None{}, nil
}

func (s *Server) newMetricsHandler() handler[endpoint.None, endpoint.None] {
	errorLog := slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelError)
	metrics := promhttp.HandlerFor(s.cfg.Metrics, promhttp.HandlerOpts{ErrorLog: errorLog})
	return func(c *call, _ *endpoint.None) (endpoint.None, error) {
		metrics.ServeHTTP(c.response, c.request)
		return endpoint.None{}, nil
	}
}

// openAPI is generated from the declarations in endpoints.go by `go test ./admin -rewrite`.
//
//go:embed openapi.json
var openAPI []byte

func getOpenAPI(c *call, _ *endpoint.None) (endpoint.None, error) {
	c.response.Header().Set("Content-Type", c.spec.MediaType)
	c.response.Write(openAPI)
	return endpoint.None{}, nil
}
