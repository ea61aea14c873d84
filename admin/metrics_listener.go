package admin

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/quorate/quorate/internal/panics"
)

// NewMetricsListener returns a Server for l that serves GET /metrics without authentication, and
// nothing of the admin API. Of c, it uses only Control, Metrics and Log.
func NewMetricsListener(l net.Listener, c Config) *Server {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	s := &Server{cfg: c, listener: persistentListener{l}}
	router := http.NewServeMux()
	router.Handle("GET /metrics", promhttp.HandlerFor(c.Metrics, promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(c.Log.Handler(), slog.LevelError),
		MaxRequestsInFlight: maxScrapes,
	}))
	s.http = &http.Server{
		Handler:                      panics.Handler(c.Log, panics.Admin, s.detectLoop(router)),
		DisableGeneralOptionsHandler: true, // detectLoop handles OPTIONS *
		ReadTimeout:                  10 * time.Second,
		WriteTimeout:                 30 * time.Second,
		IdleTimeout:                  2 * time.Minute,
		MaxHeaderBytes:               32 << 10,
		ErrorLog:                     slog.NewLogLogger(c.Log.Handler(), slog.LevelDebug),
	}
	return s
}

// maxScrapes limits the concurrent scrapes of the metrics listener, whose clients are not
// authenticated. Further scrapes get 503.
const maxScrapes = 16
