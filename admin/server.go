// Package admin is the HTTP server for operators and their programs: health, status, workers,
// changes and metrics. docs/api.md has all endpoints. The package answers with what its Config
// returns, and decides nothing itself.
package admin

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/internal/base/textfile"
)

// Config is what a Server needs. All funcs are required, and are called from many goroutines at
// once.
type Config struct {
	Address  string         // host:port
	Name     string         // of this replica
	Cluster  func() string  // id of the cluster; nil or "": checks by a replica of the same cluster are not recognised
	TLS      *tls.Config    // nil: plain HTTP
	Allowed  []netip.Prefix // networks that get an answer
	Tokens   []Token        // nil: no token is needed
	NotReady func() []string
	Status   func() Status
	Workers  func() Workers
	Traffic  func(context.Context) Hour                        // of the last hour
	Metrics  prometheus.Gatherer                               // nil: there is no /metrics
	Form     func(context.Context) (cluster string, err error) // quorate init
	Doctor   func(context.Context) []Finding                   // quorate doctor
	Bundle   func(context.Context, io.Writer) error            // a gzipped tar with all that helps to find a fault
	Members  Membership
	Operate  Operate                 // changes by operators
	Manager  *Manager                // nil: there is no manager page of httpd
	Console  map[string]http.Handler // pages for people, by their pattern; nil: there are none
	Log      *slog.Logger            // default: discard

	// The history. An error is a Wrong, or says why the history cannot be read. An Event without
	// an index means that there is nothing more for now.
	Why       func(Question) (Why, error)
	WorkersAt func(moment string) (Workers, error) // moment: an index or a time
	StatusAt  func(moment string) (Status, error)
	History   func(PastQuestion) (Past, error)
	Changes   func(from, to string, loads bool) (Changes, error) // to: "" is now
	Settings  func(moment string) (SharedKeys, error)            // "" is now; nil: they cannot be seen
	Events    func(context.Context, Since) (iter.Seq[Event], error)

	// ReadyPolled is called with the address of the client for every request for /health/ready. It can be nil.
	ReadyPolled func(source netip.Addr)
}

// Token is one line of admin.tokens_file.
type Token struct {
	Name string
	Role string   // view, drain, admin
	Hash [32]byte // SHA-256 of the token
}

// ReadTokens reads admin.tokens_file. A line is "NAME ROLE HASH"; the hash is the SHA-256 of the
// token in hex. Blank lines and # comments are skipped. A file without a token is an error,
// because a Server without tokens asks for none.
func ReadTokens(path string) ([]Token, error) {
	text, err := textfile.Text(path)
	if err != nil {
		return nil, err
	}
	invalid := func(line int, format string, args ...any) error {
		return &textfile.ContentError{Path: path, Line: line, Err: fmt.Errorf(format, args...)}
	}
	var tokens []Token
	for n, line := range textfile.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			return nil, invalid(n, "expected NAME ROLE HASH")
		}
		t := Token{Name: fields[0], Role: fields[1]}
		if _, ok := rank[t.Role]; !ok {
			return nil, invalid(n, "role %q: must be view, drain or admin", t.Role)
		}
		hash, err := hex.DecodeString(fields[2])
		if err != nil || len(hash) != len(t.Hash) {
			return nil, invalid(n, "hash: must be 64 hex digits")
		}
		copy(t.Hash[:], hash)
		tokens = append(tokens, t)
	}
	if len(tokens) == 0 {
		return nil, invalid(0, "the file contains no tokens")
	}
	return tokens, nil
}

// Server answers requests to the admin port.
type Server struct {
	c       Config
	tokens  atomic.Pointer[[]Token] // nil: no token is needed
	answers struct {
		sync.Mutex
		open map[*answering]bool
	}
	listener net.Listener
	http     *http.Server
	streams  context.Context // ends answers that would go on for ever
	settling sync.Mutex      // one change of the settings at a time
}

// Open binds the address. Nothing is answered before Run.
func Open(c Config) (*Server, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	l, err := net.Listen("tcp", c.Address)
	if err != nil {
		return nil, err
	}
	s := &Server{c: withDefaults(c), listener: persistentListener{l}}
	s.answers.open = map[*answering]bool{}
	if c.Tokens != nil {
		s.tokens.Store(&c.Tokens)
	}
	s.http = &http.Server{
		Handler: s.checked(s.network(s.whileValid(s.newRouter(s.routeTable())))),

		DisableGeneralOptionsHandler: true, // see checked
		TLSConfig:                    c.TLS,
		ReadHeaderTimeout:            10 * time.Second,
		ReadTimeout:                  30 * time.Second,
		IdleTimeout:                  2 * time.Minute,
		MaxHeaderBytes:               32 << 10,
		ErrorLog:                     slog.NewLogLogger(c.Log.Handler(), slog.LevelDebug),
	}
	var end context.CancelFunc
	s.streams, end = context.WithCancel(context.Background())
	s.http.RegisterOnShutdown(end)
	return s, nil
}

// SetTokens replaces the tokens of a running Server. Whether it asks for tokens at all is decided
// by Open.
func (s *Server) SetTokens(tokens []Token) error {
	if s.tokens.Load() == nil || len(tokens) == 0 {
		return errors.New("admin: enabling or disabling token authentication requires a restart")
	}
	s.answers.Lock()
	defer s.answers.Unlock()
	s.tokens.Store(&tokens)
	s.endOthers()
	return nil
}

// Addr is the address it listens on.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Close frees the address of a Server that never ran.
func (s *Server) Close() error { return s.listener.Close() }

// Run answers until ctx ends. Open answers then have one more second.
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
	if s.c.TLS != nil {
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

// checked tells a replica of this cluster that this is no worker, if one has registered the address.
func (s *Server) checked(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case s.c.Cluster != nil && loopdetect.IsOwn(r.Header.Get(loopdetect.Check), s.c.Cluster()):
			w.Header().Set(loopdetect.Replica, "admin "+s.c.Name)
			http.Error(w, strings.TrimSpace(loopdetect.Text("admin", s.c.Name)), loopdetect.Status)
		case r.RequestURI == "*" && r.Method == http.MethodOptions:
			w.Header().Set("Content-Length", "0")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// network refuses sources that are not allowed, for health checks, too.
func (s *Server) network(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		source, err := netip.ParseAddrPort(r.RemoteAddr)
		if err != nil || !allowed(s.c.Allowed, source.Addr().Unmap()) {
			refuse(w, http.StatusForbidden, "forbidden", source.Addr().Unmap().String()+" is not allowed by admin.allowed_cidrs")
			return
		}
		next.ServeHTTP(w, r)
	})
}

func allowed(networks []netip.Prefix, source netip.Addr) bool {
	for _, n := range networks {
		if n.Contains(source) {
			return true
		}
	}
	return false
}

func (s *Server) ready(w http.ResponseWriter, r *http.Request) {
	if s.c.ReadyPolled != nil {
		source, _ := netip.ParseAddrPort(r.RemoteAddr) // Server.network has checked the address
		s.c.ReadyPolled(source.Addr().Unmap())
	}
	reasons := s.c.NotReady()
	if len(reasons) == 0 {
		io.WriteString(w, "ok\n")
		return
	}
	answer(w, http.StatusServiceUnavailable, map[string]any{"reasons": reasons})
}

// form makes a cluster of this replica alone.
func (s *Server) form(w http.ResponseWriter, r *http.Request) {
	if !decodeBody(w, r, &struct{}{}) {
		return
	}
	cluster, err := s.c.Form(r.Context())
	if err != nil {
		refuse(w, http.StatusConflict, "not formed", err.Error())
		return
	}
	answer(w, http.StatusOK, map[string]string{"cluster": cluster})
}

func (s *Server) doctor(w http.ResponseWriter, r *http.Request) {
	findings := s.c.Doctor(r.Context())
	if s.stillAuthorized(w, r, roleView) { // the checks take up to half a minute
		answer(w, http.StatusOK, Findings{findings})
	}
}

// bundle sends its content as it is made. If it fails, the connection breaks, so that the client
// sees that something is missing.
func (s *Server) bundle(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/gzip")
	if err := s.c.Bundle(r.Context(), w); err != nil {
		s.c.Log.Warn("bundle not written", "error", err)
		panic(http.ErrAbortHandler)
	}
}

func answer(w http.ResponseWriter, code int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff") // keeps scripts of other sites from reading it
	w.WriteHeader(code)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.Encode(body) // it can only fail because the client is gone
}

func refuse(w http.ResponseWriter, code int, what, detail string) {
	refuseField(w, code, what, detail, "")
}

// refuseField answers with an error and names the field that is wrong.
func refuseField(w http.ResponseWriter, code int, what, detail, field string) {
	answer(w, code, map[string]string{"error": what, "detail": detail, "field": field})
}
