//go:build e2e

package autotls

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/testenv"
)

const testHost = "shop.example.test"

// A testLeader is a Manager with a state in memory, listeners for both challenge types, and a CA.
type testLeader struct {
	*testing.T
	*Manager
	ca *acmetest.CA

	mu    sync.Mutex // serializes the changes of state
	state atomic.Pointer[fsm.State]
}

func newTestLeader(t *testing.T) *testLeader {
	testenv.SkipIfShort(t)
	t.Parallel()
	l := &testLeader{T: t, ca: acmetest.Start(t, acmetest.Options{})}
	state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Commands: []fsm.Command{{Op: fsm.OpSchema, Version: 4}}})
	if err != nil {
		t.Fatal(err)
	}
	l.state.Store(state)
	store := NewStore(l.state.Load)
	store.SetKeyring(NewKeyring([32]byte{1}))
	l.Manager = NewManager(Config{
		Store:       store,
		UserAgent:   "test",
		Log:         slog.New(slog.NewTextHandler(t.Output(), nil)),
		WhileLeader: func(ctx context.Context, f func(context.Context) error) error { return f(ctx) },
		Read:        func(context.Context) (*fsm.State, error) { return l.state.Load(), nil },
		Propose: func(ctx context.Context, c fsm.Command) (fsm.Result, uint64, error) {
			if ctx.Err() != nil {
				return fsm.Result{}, 0, ctx.Err()
			}
			return l.apply(func(*fsm.State) fsm.Command { return c }), 0, nil
		},
		Peers: func(context.Context, bool) []Peer {
			return []Peer{{Challenges: []string{acmerecord.HTTP01, acmerecord.TLSALPN01}}}
		},
		RootCAs: func() (*x509.CertPool, error) { return certfile.Pool(l.ca.CAFile) },
	})
	l.timing.check = 10 * time.Millisecond

	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, store.KeyAuthorization(path.Base(r.URL.Path)))
	}))
	secure := httptest.NewUnstartedServer(nil)
	secure.TLS = &tls.Config{GetConfigForClient: store.ChallengeConfig}
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	l.ca.HTTP.SetTargets(plain.Listener.Addr().String())
	l.ca.TLS.SetTargets(secure.Listener.Addr().String())
	l.configure(func(s *fsm.ACMESettings) {
		*s = fsm.ACMESettings{Hosts: []string{testHost}, Email: "ops@example.test", AcceptTerms: true, Directory: l.ca.Directory}
	})
	return l
}

func (l *testLeader) start() {
	var running sync.WaitGroup
	running.Go(func() { l.Manager.Run(l.Context()) })
	l.Cleanup(running.Wait)
}

func (l *testLeader) apply(command func(*fsm.State) fsm.Command) fsm.Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	state, result := fsm.Preview(l.state.Load(), command(l.state.Load()))
	l.state.Store(state)
	return result
}

func (l *testLeader) configure(change func(*fsm.ACMESettings)) {
	l.apply(func(s *fsm.State) fsm.Command {
		settings := *s.Settings()
		change(&settings.ACME)
		return fsm.Command{Op: fsm.OpSettings, Settings: &settings}
	})
}

func (l *testLeader) edit(host string, change func(*fsm.ACMERecord)) {
	l.apply(func(s *fsm.State) fsm.Command {
		r := s.ACMERecord(host)
		change(&r)
		return r.WriteCommand("")
	})
}

func (l *testLeader) await(host, what string, condition func(fsm.ACMERecord) bool) (r fsm.ACMERecord) {
	l.Helper()
	testenv.EventuallyWithin(l, time.Minute, what, func() bool {
		r = l.state.Load().ACMERecord(host)
		return condition(r)
	})
	return r
}

func (l *testLeader) awaitError(host, text string) fsm.ACMERecord {
	l.Helper()
	return l.await(host, "the error "+text, func(r fsm.ACMERecord) bool { return strings.Contains(r.Error, text) })
}

func (l *testLeader) skipBackoff(host string) {
	l.edit(host, func(r *fsm.ACMERecord) { r.RetryAt = 0 })
}

func (l *testLeader) awaitCertificate(host string) fsm.ACMERecord {
	l.Helper()
	return l.await(host, "a certificate", func(r fsm.ACMERecord) bool { return r.Chain != "" && r.RenewAt != 0 })
}

func (l *testLeader) requestRenewal() { l.edit(testHost, func(r *fsm.ACMERecord) { r.RenewAt = 0 }) }

// intercept passes the requests below a path to handle, and all others to the CA.
func (l *testLeader) intercept(prefix string, handle http.HandlerFunc) {
	l.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		matches := strings.HasPrefix(r.URL.Path, prefix)
		if matches {
			handle(w, r)
		}
		return matches
	})
}

// editOrders changes the orders in the CA's responses after their creation.
func (l *testLeader) editOrders(edit func(order map[string]any)) {
	l.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		matches := strings.HasPrefix(r.URL.Path, acmetest.OrderPath) || strings.HasPrefix(r.URL.Path, acmetest.FinalizePath)
		if matches {
			l.ca.Rewrite(w, r, edit)
		}
		return matches
	})
}

// probe returns the CA's error for a request with the URL and key of an account record.
func (l *testLeader) probe(record fsm.ACMERecord, payload any) (result error) {
	l.newRound(l.state.Load(), nil).newTask(record, func(t *task, ctx context.Context) error {
		account, _ := t.accountOf(record)
		_, result = t.post(ctx, account, account.Location, payload)
		return nil
	}).run(l.Context())
	return result
}

func TestRenewalInfoNeverDelaysCertificates(t *testing.T) {
	l := newTestLeader(t)
	var asked atomic.Bool
	l.intercept(acmetest.RenewalInfoPath, func(_ http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		<-r.Context().Done()
	})
	l.start()
	if l.awaitCertificate(testHost); asked.Load() {
		t.Fatal("renewal information was requested before the certificate was stored")
	}
	l.edit(testHost, func(r *fsm.ACMERecord) { r.CheckAt = 0 })
	testenv.Eventually(t, "a request for renewal information", asked.Load)
	l.requestRenewal()
	l.awaitCertificate(testHost)
}

func TestRetryAfterOfRenewalInfoIsBounded(t *testing.T) {
	l := newTestLeader(t)
	l.intercept(acmetest.RenewalInfoPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Retry-After", "600000")
		io.WriteString(w, `{"suggestedWindow": {"start": "2999-01-01T00:00:00Z", "end": "2999-01-02T00:00:00Z"}}`)
	})
	l.start()
	l.awaitCertificate(testHost)
	l.edit(testHost, func(r *fsm.ACMERecord) { r.CheckAt = 0 })
	r := l.await(testHost, "the check", func(r fsm.ACMERecord) bool { return r.CheckAt != 0 })
	if wait := time.Until(time.UnixMilli(r.CheckAt)); wait > maxCheckInterval || wait < maxCheckInterval/2 {
		t.Errorf("the next check is in %s", wait)
	}
}

func TestErrorInOpenChallengeSwitchesType(t *testing.T) {
	l := newTestLeader(t)
	l.timing.challengeError = 0
	l.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case l.ca.Orders.Load() > 1:
			return false
		case strings.HasPrefix(r.URL.Path, acmetest.ChallengePath):
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, "{}")
		case strings.HasPrefix(r.URL.Path, acmetest.AuthzPath):
			l.ca.Rewrite(w, r, func(authz map[string]any) {
				for _, c := range authz["challenges"].([]any) {
					c.(map[string]any)["error"] = map[string]string{"type": "urn:ietf:params:acme:error:connection", "detail": "port 80 refused"}
				}
			})
		default:
			return false
		}
		return true
	})
	l.start()
	l.awaitError(testHost, "http-01 validation failed: connection: port 80 refused")
	l.skipBackoff(testHost)
	if l.awaitCertificate(testHost); len(l.ca.TLS.Counts()) == 0 {
		t.Error("tls-alpn-01 was not used")
	}
}

func TestLostOrExpiredOrderIsReplaced(t *testing.T) {
	for name, lose := range map[string]func(*testLeader, http.ResponseWriter, *http.Request){
		"bare 404": func(_ *testLeader, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotFound) },
		"expired": func(l *testLeader, w http.ResponseWriter, r *http.Request) {
			l.ca.Rewrite(w, r, func(order map[string]any) { order["status"], order["expires"] = "processing", "2001-01-01T00:00:00Z" })
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLeader(t)
			l.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				switch {
				case l.ca.Orders.Load() > 1:
					return false
				case strings.HasPrefix(r.URL.Path, acmetest.AuthzPath):
					w.Header().Set("Retry-After", "3600")
					acmetest.WriteProblem(w, http.StatusServiceUnavailable, "serverInternal", "the database is down")
				case strings.HasPrefix(r.URL.Path, acmetest.OrderPath):
					lose(l, w, r)
				default:
					return false
				}
				return true
			})
			l.start()
			l.awaitError(testHost, "serverInternal: the database is down")
			l.skipBackoff(testHost)
			l.awaitCertificate(testHost)
		})
	}
}

func TestSlowOrdersDelayNoOtherHost(t *testing.T) {
	l := newTestLeader(t)
	l.timing.slowTask = 50 * time.Millisecond
	l.editOrders(func(order map[string]any) {
		if strings.Contains(fmt.Sprint(order["identifiers"]), "slow") {
			order["status"] = "processing"
		}
	})
	var slow []string
	for i := range maxConcurrentTasks {
		slow = append(slow, fmt.Sprintf("slow%d.example.test", i))
	}
	l.configure(func(s *fsm.ACMESettings) { s.Hosts = slow })
	l.start()
	testenv.Eventually(t, "the slow orders", func() bool { return l.Orders() == maxConcurrentTasks })
	l.configure(func(s *fsm.ACMESettings) { s.Hosts = append(slow, testHost) })
	l.awaitCertificate(testHost)
}

func TestUnfinishedOrderIsReportedAndResumed(t *testing.T) {
	l := newTestLeader(t)
	l.timing.attempt = 2 * time.Second
	l.editOrders(func(order map[string]any) {
		if order["status"] == "valid" {
			order["status"] = "processing"
		}
	})
	l.start()
	first := l.awaitError(testHost, "the CA has not completed the order yet")
	l.ca.Intercept(nil)
	l.skipBackoff(testHost)
	if l.awaitCertificate(testHost).Key != first.OrderKey {
		t.Error("the order was not resumed")
	}
}

func TestRejectedContactAddressStopsNoOrder(t *testing.T) {
	l := newTestLeader(t)
	var removed atomic.Bool
	l.ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		payload := acmetest.Payload(r)
		if payload == `{"contact":[]}` {
			removed.Store(true)
		}
		rejected := strings.Contains(payload, "ops@example.ogr")
		if rejected {
			acmetest.WriteProblem(w, http.StatusBadRequest, "invalidContact", "no public suffix")
		}
		return rejected
	})
	setEmail := func(email string) { l.configure(func(s *fsm.ACMESettings) { s.Email = email }) }
	setEmail("ops@example.ogr")
	l.start()
	l.awaitError("", "changing the contact address failed: invalidContact: no public suffix")
	l.awaitCertificate(testHost)
	l.requestRenewal()
	l.awaitCertificate(testHost)
	for _, email := range []string{"ops@example.test", ""} {
		setEmail(email)
		l.await("", "the address "+email, func(r fsm.ACMERecord) bool { return r.Email == email && r.Failures == 0 })
	}
	if !removed.Load() {
		t.Error("the CA received no empty contact list")
	}
}

func TestDeactivatedAccountIsReplaced(t *testing.T) {
	l := newTestLeader(t)
	l.start()
	l.awaitCertificate(testHost)
	old := l.state.Load().ACMERecord("")
	if err := l.probe(old, map[string]string{"status": "deactivated"}); err != nil {
		t.Fatal(err)
	}
	l.requestRenewal()
	l.await("", "a new account", func(r fsm.ACMERecord) bool {
		return r.AccountURL != "" && r.AccountURL != old.AccountURL && r.Key != old.Key
	})
	l.skipBackoff(testHost)
	l.awaitCertificate(testHost)
}

func TestRejectedOrderKeepsAccount(t *testing.T) {
	l := newTestLeader(t)
	l.intercept(acmetest.NewOrderPath, func(w http.ResponseWriter, _ *http.Request) {
		acmetest.WriteProblem(w, http.StatusBadRequest, "malformed", "bad name")
	})
	l.start()
	l.awaitError(testHost, "malformed: bad name")
	l.await(testHost, "the second attempt", func(r fsm.ACMERecord) bool { return r.Failures > 1 })
	if l.accountLostAt.Load() != 0 {
		t.Error("the account was replaced")
	}
}

func TestAccountKeyRotation(t *testing.T) {
	for name, c := range map[string]struct {
		keyChange   func(*testLeader, http.ResponseWriter, *http.Request)
		sameAccount bool
	}{
		"supported": {func(l *testLeader, w http.ResponseWriter, r *http.Request) {
			l.ca.Rewrite(w, r, func(map[string]any) {})
		}, true},
		"response lost": {func(l *testLeader, w http.ResponseWriter, r *http.Request) {
			l.ca.Rewrite(httptest.NewRecorder(), r, func(map[string]any) {})
			w.WriteHeader(http.StatusBadGateway)
		}, true},
		"not supported": {func(_ *testLeader, w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotImplemented) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLeader(t)
			l.intercept(acmetest.KeyChangePath, func(w http.ResponseWriter, r *http.Request) { c.keyChange(l, w, r) })
			l.start()
			l.awaitCertificate(testHost)
			old := l.state.Load().ACMERecord("")
			l.edit("", func(r *fsm.ACMERecord) { r.RenewAt = 1 })
			now := l.await("", "a new key", func(r fsm.ACMERecord) bool { return r.Key != old.Key && r.AccountURL != "" })
			if oldErr, newErr := l.probe(old, nil), l.probe(now, nil); !isPermanent(oldErr) || newErr != nil || (now.AccountURL == old.AccountURL) != c.sameAccount {
				t.Errorf("with the old key: %v; with the new key: %v; the account was %s and is %s", oldErr, newErr, old.AccountURL, now.AccountURL)
			}
		})
	}
}
