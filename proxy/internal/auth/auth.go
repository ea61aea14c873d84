// Package auth authenticates client requests, with a password file (Basic authentication) or by
// querying a service (forward authentication). Any failure denies access.
package auth

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/proxy/internal/htpasswd"
	"golang.org/x/time/rate"
)

// An Authenticator holds a replica's password files and its connections to authentication services.
// It is safe for concurrent use.
type Authenticator struct {
	log        *slog.Logger
	rules      atomic.Pointer[fsm.Settings]
	passwords  fileCache[htpasswd.File]
	transports fileCache[http.Transport] // keyed by CA file
	headers    fileCache[string]         // the values of request_header_files
	transport  *http.Transport           // for rules without a CA file
	hashing    chan struct{}             // a semaphore that leaves half of the CPUs to other requests
	failures   sync.Map                  // service URL → *failure, until the next success
	logFailure rate.Sometimes
}

// A Problem describes a file or service that keeps clients from authenticating.
type Problem struct {
	Detail string
	Since  time.Time
}

// New returns an Authenticator that reads the files that the policy allows.
func New(policy *allowdir.Policy, log *slog.Logger) *Authenticator {
	a := &Authenticator{
		log:        log,
		passwords:  fileCache[htpasswd.File]{policy: policy, log: log, parse: htpasswd.Parse, inherit: (*htpasswd.File).Inherit},
		transports: fileCache[http.Transport]{policy: policy, log: log, parse: transportForCAs, discard: (*http.Transport).CloseIdleConnections},
		headers:    fileCache[string]{policy: policy, log: log, parse: parseHeaderValue},
		transport:  newTransport(nil),
		hashing:    make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		logFailure: rate.Sometimes{Interval: time.Minute},
	}
	a.rules.Store(new(fsm.Settings))
	return a
}

func transportForCAs(text []byte) (*http.Transport, error) {
	text, err := textfile.Clean(text)
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, cmp.Or(err, errors.New("contains no PEM certificate"))
	}
	return newTransport(roots), nil
}

// SetRules announces the rules in effect. From then on, their password and header files are never served as
// static files.
func (a *Authenticator) SetRules(s *fsm.Settings) {
	if a.rules.Swap(s) == s {
		return
	}
	for i := range s.Rules {
		if file := s.Rules[i].Auth.File; file != "" {
			a.passwords.policy.Hide(file)
		}
	}
	for file := range a.headerFiles() {
		a.headers.policy.Hide(file)
	}
}

// Run reloads the files every second until ctx is done, and then closes the idle connections.
func (a *Authenticator) Run(ctx context.Context) {
	for syncutil.Sleep(ctx, time.Second) == nil {
		a.Reload()
	}
	a.transports.reload(func() map[string]bool { return nil })
	a.transport.CloseIdleConnections()
}

// Reload reads the files of the current rules, and forgets other files and expired failures.
func (a *Authenticator) Reload() {
	a.passwords.reload(a.filesOf(func(r *fsm.Auth) string { return r.File }))
	a.transports.reload(a.filesOf(func(r *fsm.Auth) string { return r.CAFile }))
	a.headers.reload(a.headerFiles)
	for url, f := range a.failures.Range {
		if time.Since(f.(*failure).last) > failureLifetime {
			a.failures.CompareAndDelete(url, f)
		}
	}
}

// filesOf returns a function that lists the values of one field in the current rules.
func (a *Authenticator) filesOf(field func(*fsm.Auth) string) func() map[string]bool {
	return func() map[string]bool {
		names, rules := map[string]bool{}, a.rules.Load().Rules
		for i := range rules {
			if name := field(&rules[i].Auth); name != "" {
				names[name] = true
			}
		}
		return names
	}
}

// Problems lists the current problems, each with the first rule that it affects. It does no I/O.
func (a *Authenticator) Problems() (list []Problem) {
	var seen []string
	rules := a.rules.Load().Rules
	for i := range rules {
		add := func(key, value string, f *failure) {
			if f != nil && !slices.Contains(seen, value) {
				seen = append(seen, value)
				list = append(list, Problem{fmt.Sprintf("shared.rules[%d].%s: %s: %v", i, key, value, f.err), f.since})
			}
		}
		for _, h := range rules[i].RequestHeaderFiles {
			add("request_header_files."+h.Name, h.Value, a.headers.failure(h.Value))
		}
		if r := &rules[i].Auth; r.Type != "" {
			add("auth.file", r.File, a.passwords.failure(r.File))
			add("auth.ca_file", r.CAFile, a.transports.failure(r.CAFile))
			add("auth.url", fsm.MaskURLQuery(r.URL), a.serviceFailure(r.URL))
		}
	}
	return list
}

// CheckFiles reads the files of a rule that need not be in effect, and calls found for each that has an
// error. The key is relative to the rule.
func (a *Authenticator) CheckFiles(r *fsm.Rule, found func(key, file string, err error)) {
	check := func(key, file string, read func(string) error) {
		if file == "" {
			return
		}
		if err := read(file); err != nil {
			found(key, file, err)
		}
	}
	check("auth.file", r.Auth.File, a.passwords.check)
	check("auth.ca_file", r.Auth.CAFile, a.transports.check)
	for _, h := range r.RequestHeaderFiles {
		check("request_header_files."+h.Name, h.Value, a.headers.check)
	}
}

// A failure is the latest error in an uninterrupted series. It is immutable.
type failure struct {
	err         error
	since, last time.Time
}

// followedBy returns the failure that results from another error. The receiver can be nil.
func (f *failure) followedBy(err error) *failure {
	now := time.Now()
	if f == nil {
		return &failure{err, now, now}
	}
	return &failure{err, f.since, now}
}
