// Package admin implements the HTTP server of the admin port: health checks, status, workers,
// operator changes and metrics. endpoints.go declares all endpoints. The package only handles HTTP;
// the callbacks in Config provide the data and carry out the changes.
package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/clientca"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/textfile"
)

// Config configures a Server. Callbacks are required unless noted otherwise, and must be safe for
// concurrent use.
type Config struct {
	Address  string          // host:port
	Listener net.Listener    // optional; replaces Address
	Name     string          // name of this replica
	Cluster  func() string   // returns the cluster ID, to recognise health checks from peers; optional
	TLS      *tls.Config     // nil for plain HTTP
	Verified *clientca.Conns // closes a connection whose client certificate is no longer trusted; requires TLS, and can be nil
	Allowed  []netip.Prefix  // client networks that are allowed access
	Tokens   []Token         // nil disables token authentication
	NotReady func() []string
	Status   func() api.Status
	Workers  func() api.Workers
	Traffic  func(context.Context) api.TrafficHistory          // traffic of the last hour
	Metrics  prometheus.Gatherer                               // nil disables /metrics
	Form     func(context.Context) (cluster string, err error) // implements quorate init
	Doctor   func(context.Context) []api.Finding               // implements quorate doctor
	Bundle   func(context.Context, io.Writer) error            // writes a support bundle as a gzipped tar archive
	Members  Membership
	Operate  Operations              // operator changes
	Manager  *Manager                // nil disables the manager page
	Console  map[string]http.Handler // web console handlers by pattern; nil disables the console
	Log      *slog.Logger            // nil discards log output

	// RequiresCertificate means that TLS admits only the clients of a CA, so every local user who can connect is trusted.
	RequiresCertificate bool
	// RemoteClientsOnlyView gives the clients on other hosts the view role, if no tokens are configured.
	RemoteClientsOnlyView bool

	// The following callbacks query the history. They return an InvalidRequestError for an invalid
	// query; any other error means that the history cannot be read. In the sequence from Events, an
	// Event with index 0 signals that the stream has caught up.
	Why       func(api.WhyRequest) (api.Why, error)
	WorkersAt func(moment string) (api.Workers, error) // the moment argument is a log index or a time
	StatusAt  func(moment string) (api.Status, error)
	History   func(api.HistoryQuery) (api.History, error)
	Changes   func(from, to string, loads bool, d fsm.Disclosure) (api.Changes, error) // if the "to" argument is empty, it compares with the current state
	Settings  func(moment string, d fsm.Disclosure) (api.SharedKeys, error)            // an empty moment argument means now
	Events    func(context.Context, api.Since) (iter.Seq[api.Event], error)

	// HistoryStart returns the oldest point in the history, or nil if nothing before it is missing.
	HistoryStart func() *api.Moment

	// UnservedWithout returns the paths of the applications that would accept no new sessions if a worker
	// were drained. A non-empty path or alias limits the drain, and the other workers count as drained too.
	UnservedWithout func(worker, path, alias string, others ...string) []string
	// HasTwin, if set, reports whether another worker can take all requests of a worker. It is much faster than Impact.
	HasTwin func(worker string) bool
	// Impact returns the applications that are available in the first state but not in the second.
	Impact func(before, after *fsm.State) []string
	// CheckKeep returns why a drain or hold would leave an application with fewer than keep workers, or "".
	// The other workers count as drained too.
	CheckKeep func(c *fsm.Command, keep int, others []string) string
	// CheckMove returns why a rolling deployment of a state must not move its workers, or "".
	CheckMove func(*fsm.State, *fsm.Roll) string
	// Responds probes a worker from this replica.
	Responds func(context.Context, fsm.JVMRoute) bool

	// Failed returns the workers that a command must not count as available, although the state says that they are.
	Failed  func(*fsm.Command) []fsm.JVMRoute
	Rollout func(*fsm.State, *fsm.Rollout) api.Rollout // describes a rollout of a state
	Roll    func(*fsm.Roll) api.Roll                   // describes a rolling deployment
	// Readiness asks all replicas whether a worker can accept new sessions, for one application unless id is empty.
	Readiness func(ctx context.Context, r fsm.JVMRoute, id appid.ID, ifReleased bool) api.Readiness

	// Requests searches the requests of all replicas, and Request finds and explains one.
	Requests func(context.Context, url.Values) (requestlog.Result, error)
	Request  func(ctx context.Context, id string) (api.RequestReport, error)

	// Versions provides the diff, the history and the parameters prune, if_index and revert_to of the settings.
	Versions *SettingsVersions
	// Hosts lists the remembered host names.
	Hosts func() api.Hosts

	// Finalize raises the log schema. It returns a *Refused while a replica lacks support.
	Finalize func(ctx context.Context, by, source string, q api.FinalizeRequest) (api.Finalized, error)
	// ReplicatedTokens returns the tokens in the current state, which are accepted in addition to Tokens, and
	// TokenUses their last uses on all replicas. After a change, call Server.TokensChanged.
	ReplicatedTokens func() []*fsm.Token
	TokenUses        func() map[string]time.Time

	// Reload and ReopenLogs implement quorate reload.
	Reload     func(context.Context) (api.ReloadResult, error)
	ReopenLogs func(context.Context) error

	// Restart begins a restart in place, and LastRestart describes it, also in the new process.
	// AfterRestart calls a function once, with the result of the most recent restart.
	Restart      func() (api.Restart, error)
	AfterRestart func(func(api.Restart))
	LastRestart  func() api.Restart

	// NotJoined returns the reasons why a rolling restart must not continue past this ready replica.
	NotJoined func(context.Context) []string

	// ReadyPolled is called with the address of the client for every request for /health/ready.
	ReadyPolled func(source netip.Addr)
}

// Token is one line of admin.tokens_file.
type Token struct {
	Name     string
	Role     string   // view, deploy, drain or admin
	Hash     [32]byte // SHA-256 of the token
	Balancer string   // the only balancer that the deploy role can change, in lower case

	expires    time.Time // zero for never
	replicated bool
}

// ReadTokens reads admin.tokens_file. Each line has the form "NAME ROLE HASH", where HASH is the
// hex-encoded SHA-256 of the token, or "NAME deploy HASH balancer=BALANCER". Empty lines and # comments
// are skipped. A file without tokens is an error, because it would disable authentication.
func ReadTokens(path string) ([]Token, error) {
	text, err := textfile.Text(path)
	if err != nil {
		return nil, err
	}
	var tokens []Token
	for n, line := range textfile.Lines(text) {
		t, err := parseTokenLine(line)
		if err == nil && slices.ContainsFunc(tokens, t.conflictsWith) {
			err = errors.New("an earlier line has the same hash, but a token with the deploy role can have no other role or balancer: generate a token for each line")
		}
		if err != nil {
			return nil, &textfile.ContentError{Path: path, Line: n, Err: err}
		}
		tokens = append(tokens, t)
	}
	if len(tokens) == 0 {
		return nil, &textfile.ContentError{Path: path, Err: errors.New("the file contains no tokens")}
	}
	return tokens, nil
}

func parseTokenLine(line string) (Token, error) {
	const balancerPrefix = "balancer="
	fields := strings.Fields(line)
	hasBalancer := len(fields) == 4 && strings.HasPrefix(fields[3], balancerPrefix) && fields[3] != balancerPrefix
	isDeploy := len(fields) > 1 && fields[1] == api.RoleDeploy
	switch {
	case isDeploy && !hasBalancer:
		return Token{}, errors.New("expected NAME deploy HASH balancer=BALANCER")
	case len(fields) != 3 && !hasBalancer:
		return Token{}, errors.New("expected NAME ROLE HASH")
	}
	t := Token{Name: fields[0], Role: fields[1]}
	if !api.IsRole(t.Role) {
		return Token{}, fmt.Errorf("role %q: must be view, deploy, drain or admin", t.Role)
	}
	hash, err := hex.DecodeString(fields[2])
	if err != nil || len(hash) != len(t.Hash) {
		return Token{}, errors.New("hash: must be 64 hex digits")
	}
	copy(t.Hash[:], hash)
	if !hasBalancer {
		return t, nil
	}
	t.Balancer = fsm.Lower(strings.TrimPrefix(fields[3], balancerPrefix))
	return t, api.CheckTokenBalancer(t.Role, t.Balancer)
}

// conflictsWith reports whether two lines list the same token for different balancers, or for one and for all.
func (t *Token) conflictsWith(other Token) bool {
	return t.Hash == other.Hash && t.Balancer != other.Balancer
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
	streams    context.Context // canceled at shutdown to end streaming responses
	settingsMu sync.Mutex      // serializes changes to the settings
	deployMu   sync.Mutex      // serializes the changes of deploy tokens; see checkShare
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
	s := &Server{cfg: c, listener: persistentListener{c.Listener}, rejections: rate.NewLimiter(rate.Every(time.Second), 10)}
	s.active.open = map[*activeRequest]bool{}
	if c.Tokens != nil {
		s.tokens.Store(&c.Tokens)
	}
	s.http = &http.Server{
		Handler: panics.Handler(c.Log, panics.Admin, s.detectLoop(s.restrictNetworks(s.cancelOnRevoke(s.newRouter(s.routeTable()))))),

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
		switch {
		case s.cfg.Cluster != nil && loopdetect.IsOwn(r.Header.Get(loopdetect.Check), s.cfg.Cluster()):
			w.Header().Set(loopdetect.Replica, "admin "+s.cfg.Name)
			http.Error(w, strings.TrimSpace(loopdetect.Text("admin", s.cfg.Name)), loopdetect.Status)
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
			writeError(w, s.reject(r, endpoint.Forbidden, source.Addr().Unmap().String()+" is not allowed by admin.allowed_cidrs"))
			return
		}
		next.ServeHTTP(w, r)
	})
}

func inNetworks(networks []netip.Prefix, source netip.Addr) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(source) })
}
