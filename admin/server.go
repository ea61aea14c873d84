// Package admin implements the HTTP server of the admin port: it authorizes and decodes requests, and manages tokens.
// Package api declares the endpoints, control decides the changes, and query answers the questions.
package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/internal/panics"
)

// Config configures a Server. Callbacks are required, and must be safe for concurrent use.
type Config struct {
	Address  string          // host:port; clients can use that host name without a token
	Listener net.Listener    // optional; the Server otherwise listens on Address
	TLS      *tls.Config     // nil for plain HTTP
	Verified *clientca.Conns // closes a connection whose client certificate is no longer trusted; requires TLS, and can be nil
	Allowed  []netip.Prefix  // client networks that are allowed access
	Tokens   []Token         // nil disables token authentication

	// RequiresCertificate means that TLS admits only the clients of a CA, so every local user who can connect is trusted.
	RequiresCertificate bool
	// RemoteClientsOnlyView gives the clients on other hosts the view role, if no tokens are configured.
	RemoteClientsOnlyView bool

	Control *control.Control
	Queries *query.Service
	Metrics prometheus.Gatherer     // nil disables /metrics
	Manager map[string]http.Handler // the handlers of the manager page by pattern; nil disables it
	Console map[string]http.Handler // the same for the web console
	Log     *slog.Logger            // nil discards log output

	// The callbacks concern this process rather than the cluster.

	NotReady func() []string
	// NotJoined returns the reasons why a rolling restart must not continue past this ready replica.
	NotJoined func(context.Context) []string
	// ReadyPolled is called with the address of the client for every request for /health/ready.
	ReadyPolled func(source netip.Addr)

	Doctor func(context.Context) []api.Finding    // implements quorate doctor
	Bundle func(context.Context, io.Writer) error // writes a support bundle as a gzipped tar archive

	// Reload and ReopenLogs implement quorate reload.
	Reload     func(context.Context) (api.ReloadResult, error)
	ReopenLogs func(context.Context) error

	// Restart begins a restart in place, and LastRestart describes it, also in the new process.
	// AfterRestart calls a function once, with the result of the most recent restart.
	Restart      func() (api.Restart, error)
	AfterRestart func(func(api.Restart))
	LastRestart  func() api.Restart
}

// Server serves the admin port.
type Server struct {
	cfg    Config
	tokens atomic.Pointer[[]Token] // nil if token authentication is disabled
	active struct {
		sync.Mutex
		open map[*activeRequest]bool
	}
	uses       sync.Map      // name of a token → time of its last use here
	rejections *rate.Limiter // limits the log messages about rejected requests
	unlogged   atomic.Int64  // rejections since the last such message
	listener   net.Listener
	http       *http.Server
	events     eventSource
	streams    context.Context // canceled at shutdown to end streaming responses
}

// Open binds the listen address. Requests are not served until Run is called.
func Open(c Config) (*Server, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Listener == nil {
		var err error
		if c.Listener, err = net.Listen("tcp", c.Address); err != nil {
			return nil, err
		}
	}
	s := &Server{cfg: c, events: c.Queries, listener: persistentListener{c.Listener}, rejections: rate.NewLimiter(rate.Every(time.Second), 10)}
	s.active.open = map[*activeRequest]bool{}
	if c.Tokens != nil {
		s.tokens.Store(&c.Tokens)
	}
	s.http = &http.Server{
		Handler: s.newHandler(s.routeTable()),

		ConnContext:                  s.withLocalUser,
		DisableGeneralOptionsHandler: true, // detectLoop handles OPTIONS *
		TLSConfig:                    c.TLS,
		ReadHeaderTimeout:            10 * time.Second,
		ReadTimeout:                  30 * time.Second,
		IdleTimeout:                  2 * time.Minute,
		MaxHeaderBytes:               32 << 10,
		ErrorLog:                     slog.NewLogLogger(c.Log.Handler(), slog.LevelDebug),
	}
	if c.Verified != nil {
		s.watchClientCertificates()
	}
	var end context.CancelFunc
	s.streams, end = context.WithCancel(context.Background())
	s.http.RegisterOnShutdown(end)
	return s, nil
}

func (s *Server) newHandler(table []route) http.Handler {
	return panics.Handler(s.cfg.Log, panics.Admin, s.detectLoop(s.restrictNetworks(s.cancelOnRevoke(s.newRouter(table)))))
}

// SetTokens replaces the tokens of a running Server. It cannot enable or disable token
// authentication, which is fixed by Open.
func (s *Server) SetTokens(tokens []Token) error {
	if s.tokens.Load() == nil || len(tokens) == 0 {
		return errors.New("admin: enabling or disabling token authentication requires a restart")
	}
	s.active.Lock()
	defer s.active.Unlock()
	s.tokens.Store(&tokens)
	s.cancelRevoked()
	return nil
}

// Addr returns the listen address.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// ServeHTTP serves a request that has not arrived through the listener.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.http.Handler.ServeHTTP(w, r) }

// Close releases the listener of a Server that was never run.
func (s *Server) Close() error { return s.listener.Close() }

// Run serves requests until ctx is canceled, and then gives in-flight requests one second to
// complete.
func (s *Server) Run(ctx context.Context) error {
	stopped := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(stopped)
		grace, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if s.http.Shutdown(grace) != nil {
			s.http.Close()
		}
	})
	var err error
	if s.cfg.TLS != nil {
		err = s.http.ServeTLS(s.listener, "", "")
	} else {
		err = s.http.Serve(s.listener)
	}
	if !stop() {
		<-stopped
	}
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// detectLoop responds to health checks from replicas of this cluster, so that they learn that an
// address registered as a worker is really an admin port. It also handles OPTIONS *.
func (s *Server) detectLoop(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch check := r.Header.Get(loopdetect.Check); {
		case check != "" && loopdetect.IsOwn(check, s.cfg.Control.Raft.ClusterID()):
			w.Header().Set(loopdetect.Replica, "admin "+s.cfg.Control.Replica)
			http.Error(w, strings.TrimSpace(loopdetect.Text("admin", s.cfg.Control.Replica)), loopdetect.Status)
		case r.RequestURI == "*" && r.Method == http.MethodOptions:
			w.Header().Set("Content-Length", "0")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// restrictNetworks rejects clients outside the allowed networks, including on the health endpoints.
func (s *Server) restrictNetworks(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		source, err := netip.ParseAddrPort(r.RemoteAddr)
		if err != nil || !inNetworks(s.cfg.Allowed, source.Addr().Unmap()) {
			WriteError(w, s.reject(r, endpoint.Forbidden, source.Addr().Unmap().String()+" is not allowed by admin.allowed_cidrs"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

func inNetworks(networks []netip.Prefix, source netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(source) })
}
