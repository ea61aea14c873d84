package autotls

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/test/statetest"
)

const (
	apex    = "a.example"
	txtName = "_acme-challenge." + apex
)

// A tracedManager has a state in memory. It is its own DNS solver, which only logs the steps of its tasks.
type tracedManager struct {
	*Manager
	t     *testing.T
	state *fsm.State
	log   bytes.Buffer

	mu      sync.Mutex
	steps   []string
	failing string // the step that fails
}

// newTracedManager returns a manager for the host apex that may use the given challenge types.
func newTracedManager(t *testing.T, challenges ...string) *tracedManager {
	m := &tracedManager{t: t, state: statetest.Newest(t)}
	m.configure(fsm.ACMESettings{Hosts: []string{apex}, AcceptTerms: true, Challenges: challenges})
	store := NewStore(func() *fsm.State { return m.state })
	store.SetKeyring(NewKeyring([32]byte{1}))
	m.Manager = NewManager(Config{
		Store:     store,
		Log:       slog.New(slog.NewTextHandler(&m.log, nil)),
		Peers:     func(context.Context, bool) []Peer { return nil },
		RootCAs:   func() (*x509.CertPool, error) { return nil, nil },
		DNSSolver: func() (DNSSolver, error) { return m, m.errorOf("solver") },
		Propose: func(_ context.Context, c fsm.Command) (result fsm.Result, _ uint64, err error) {
			err = m.trace("save", "")
			if err == nil {
				m.state, result = fsm.Preview(m.state, c)
			}
			return result, 0, err
		},
	})
	return m
}

func (m *tracedManager) configure(a fsm.ACMESettings) {
	settings := fsm.DefaultSettings()
	settings.ACME = a
	m.state = statetest.MustApply(m.t, m.state, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
}

func (m *tracedManager) errorOf(step string) error {
	if step == m.failing {
		return errors.New(step + " failed")
	}
	return nil
}

// trace logs a step. It leaves out a TXT value that is a digest.
func (m *tracedManager) trace(step, value string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if value == "old" {
		m.steps = append(m.steps, step+":old")
	} else {
		m.steps = append(m.steps, step)
	}
	return m.errorOf(step)
}

func (m *tracedManager) MaxWait() time.Duration { return time.Minute }

func (m *tracedManager) Locate(context.Context, string) (string, error) {
	return txtName, m.errorOf("locate")
}

func (m *tracedManager) Add(_ context.Context, r dns01.Record) error { return m.trace("add", r.Value) }

func (m *tracedManager) Await(_ context.Context, r dns01.Record) error {
	return m.trace("await", r.Value)
}

func (m *tracedManager) Delete(_ context.Context, r dns01.Record) error {
	return m.trace("delete", r.Value)
}

// taskFor stores the record of apex, and returns a task for it.
func (m *tracedManager) taskFor(r fsm.ACMERecord) *task {
	r.Host = apex
	m.state = statetest.MustApply(m.t, m.state, r.WriteCommand(""))
	task := m.newRound(m.state, nil).newTask(m.state.ACMERecord(apex), nil)
	task.lifetime = m.t.Context()
	return task
}

func (m *tracedManager) wantSteps(want string) {
	m.t.Helper()
	wantEqual(m.t, "the steps", strings.Join(m.steps, " "), want)
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// wantError checks that err contains a text. An empty text means no error.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil && text == "" {
		return
	}
	if err == nil || text == "" || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// pendingValue is the TXT value for the key authorization of pendingRecord.
var pendingValue = acme.Challenge{KeyAuthorization: "token.key"}.DNS01KeyAuthorization()

// pendingRecord returns a record with a pending challenge. It has published the value, unless that is "".
func pendingRecord(challenge, value string) fsm.ACMERecord {
	r := fsm.ACMERecord{Challenge: challenge, KeyAuthorization: "token.key"}
	if value != "" {
		r.TXTName, r.TXTValue = txtName, value
	}
	return r
}

func TestTXTValueIsStoredBeforeItIsPublished(t *testing.T) {
	for name, c := range map[string]struct{ earlier, failing, steps, err, stored string }{
		"the first attempt": {"", "", "save add await", "", pendingValue},
		"the next leader":   {pendingValue, "", "add await", "", pendingValue},
		"another challenge": {"old", "", "delete:old save add await", "", pendingValue},
		"a failed deletion": {"old", "delete", "delete:old save add await", "", pendingValue},
		"no solver":         {"", "solver", "", "solver failed", ""},
		"no zone":           {"", "locate", "", "locate failed", ""},
		"no quorum":         {"", "save", "save", "save failed", ""},
		"a refused update":  {"", "add", "save add", "add failed", pendingValue},
		"a lagging server":  {"", "await", "save add await", "await failed", pendingValue},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTracedManager(t)
			m.failing = c.failing
			wantError(t, m.taskFor(pendingRecord(acmerecord.DNS01, c.earlier)).publishTXT(t.Context()), c.err)
			m.wantSteps(c.steps)
			wantEqual(t, "the stored value", m.state.ACMERecord(apex).TXTValue, c.stored)
		})
	}
}

func TestTaskDeletesOnlyAValueThatNoChallengeNeeds(t *testing.T) {
	validated := pendingRecord(acmerecord.DNS01, "old")
	validated.KeyAuthorization = ""
	for name, c := range map[string]struct {
		record                 fsm.ACMERecord
		failing, steps, stored string
	}{
		"no value":            {pendingRecord(acmerecord.DNS01, ""), "", "", ""},
		"a pending challenge": {pendingRecord(acmerecord.DNS01, pendingValue), "", "", pendingValue},
		"another type":        {pendingRecord(acmerecord.HTTP01, pendingValue), "", "delete save", ""},
		"a validated host":    {validated, "", "delete:old save", ""},
		"a failed deletion":   {validated, "delete", "delete:old", "old"},
		"no solver":           {validated, "solver", "", "old"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTracedManager(t)
			m.failing = c.failing
			task := m.taskFor(c.record)
			task.step = doNothing
			wantError(t, task.run(t.Context()), "")
			m.wantSteps(c.steps)
			wantEqual(t, "the stored value", m.state.ACMERecord(apex).TXTValue, c.stored)
			wantEqual(t, "a warning", strings.Contains(m.log.String(), "ACME TXT record not deleted"), c.failing != "")
		})
	}
}

func doNothing(*task, context.Context) error { return nil }

func TestFormerLeaderDeletesNothing(t *testing.T) {
	m := newTracedManager(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	task := m.taskFor(pendingRecord(acmerecord.DNS01, "old"))
	task.step = doNothing
	m.cfg.DNSSolver = func() (DNSSolver, error) {
		t.Error("the task has begun a deletion")
		return m, nil
	}
	wantError(t, task.run(ctx), "")
	m.wantSteps("")
}

func TestOnlyAnAttemptThatMayUseDNSGetsTimeForIt(t *testing.T) {
	for name, c := range map[string]struct {
		host, challenge, failing string
		extra                    time.Duration
	}{
		"a wildcard":  {"*." + apex, acmerecord.HTTP01, "", time.Minute},
		"dns-01":      {apex, acmerecord.DNS01, "", time.Minute},
		"http-01":     {apex, acmerecord.HTTP01, "", 0},
		"the account": {"", acmerecord.DNS01, "", 0},
		"no solver":   {apex, acmerecord.DNS01, "solver", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTracedManager(t, c.challenge)
			m.failing = c.failing
			var deadline time.Time
			task := m.newRound(m.state, nil).newTask(fsm.ACMERecord{Host: c.host}, func(_ *task, ctx context.Context) error {
				deadline, _ = ctx.Deadline()
				return nil
			})
			wantError(t, task.run(t.Context()), "")
			wantEqual(t, name, time.Until(deadline), defaultTiming.attempt+c.extra)
		})
	}
}

func TestChangesOfOneNameDoNotOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := newTracedManager(t), time.Now()
		change := func(ctx context.Context, name string) error {
			return m.changeTXT(ctx, dns01.Record{Name: name}, func(context.Context, dns01.Record) error {
				time.Sleep(time.Second)
				return nil
			})
		}
		var changes sync.WaitGroup
		for _, name := range []string{"a", "a", "b"} {
			changes.Go(func() { wantError(t, change(t.Context(), name), "") })
		}
		synctest.Wait()
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		wantError(t, change(canceled, "a"), "canceled")
		changes.Wait()
		wantEqual(t, "the duration", time.Since(began), 2*time.Second)
	})
}

func (m *tracedManager) newScheduler() *scheduler {
	return &scheduler{
		Manager:     m.Manager,
		running:     map[string]*runningTask{},
		lastStarted: map[string]time.Time{},
		published:   map[string]dns01.Record{},
	}
}

func TestFailedDeletionIsRetriedEveryHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTracedManager(t)
		m.failing = "delete"
		other, s := m.taskFor(pendingRecord(acmerecord.DNS01, "old")), m.newScheduler()
		due := func() []*task { return s.startableTasks(m.newRound(m.state, nil)) }
		cleanUps := func(others ...*task) []*task { return s.cleanUpTasks(m.newRound(m.state, nil), others) }
		runCleanUp := func() {
			t.Helper()
			tasks := due()
			if len(tasks) != 2 {
				t.Fatalf("got %d tasks, want that of the account and a cleanup", len(tasks))
			}
			s.start(t.Context(), tasks[1])
			s.finished.Wait()
		}
		wantEqual(t, "tasks beside another of the host", len(cleanUps(other)), 0)
		runCleanUp()
		s.pruneTasks(m.state)
		wantEqual(t, "the remembered value", s.published[apex], dns01.Record{Name: txtName, Value: "old"})

		time.Sleep(cleanUpInterval - time.Second)
		wantEqual(t, "tasks before the interval", len(cleanUps()), 0)
		time.Sleep(time.Second)
		s.running[apex] = &runningTask{}
		wantEqual(t, "tasks beside a running one", len(cleanUps()), 0)
		delete(s.running, apex)

		m.failing = ""
		runCleanUp()
		s.pruneTasks(m.state)
		m.wantSteps("delete:old delete:old save")
		wantEqual(t, "the remembered values", len(s.published), 0)
		time.Sleep(cleanUpInterval)
		wantEqual(t, "tasks after the deletion", len(cleanUps()), 0)
	})
}

func TestValueOfARemovedHostIsDeletedOnce(t *testing.T) {
	m := newTracedManager(t)
	m.taskFor(pendingRecord(acmerecord.DNS01, "old"))
	s := m.newScheduler()
	check := func(steps string) {
		t.Helper()
		s.deleteTXTOfRemovedHosts(t.Context(), m.state)
		s.finished.Wait()
		m.wantSteps(steps)
	}
	check("")

	m.configure(fsm.ACMESettings{})
	s.running[apex] = &runningTask{}
	check("")

	delete(s.running, apex)
	wantError(t, s.startDueTasks(t.Context()), "")
	s.finished.Wait()
	m.wantSteps("delete:old")
	check("delete:old")
}

// A tracedCA offers challenges for one authorization, which is valid once the client has asked for a validation.
type tracedCA struct {
	*tracedManager
	offered []string
	isValid bool

	order       acme.Order // the pending one
	orderStatus int        // of the response for it
}

// connect makes a task use the CA, and returns its account.
func (ca *tracedCA) connect(task *task) acme.Account {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		ca.t.Fatal(err)
	}
	task.transport = newCATransport(nil)
	task.client = &acme.Client{Directory: "https://ca.test/directory", HTTPClient: &http.Client{Transport: ca}}
	return acme.Account{PrivateKey: key, Location: "https://ca.test/account"}
}

func (ca *tracedCA) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Replay-Nonce", "nonce")
	var body any = struct{}{}
	switch r.URL.Path {
	case "/directory":
		body = acme.Directory{NewNonce: "https://ca.test/nonce", NewOrder: "https://ca.test/order"}
	case "/order":
		ca.trace("order", "")
		w.Header().Set("Location", "https://ca.test/new")
	case "/pending":
		body = ca.order
		if ca.orderStatus != http.StatusOK {
			w.Header().Set("Content-Type", "application/problem+json")
			body = acme.Problem{Status: ca.orderStatus}
		}
		w.WriteHeader(ca.orderStatus)
	case "/challenge":
		ca.trace("validate", "")
		ca.isValid = true
	case "/authz":
		authz := acme.Authorization{Status: acme.StatusPending}
		if ca.isValid {
			authz.Status = acme.StatusValid
		}
		for _, name := range ca.offered {
			authz.Challenges = append(authz.Challenges, acme.Challenge{Type: name, URL: "https://ca.test/challenge", Status: authz.Status, Token: "token"})
		}
		body = authz
	}
	err := json.NewEncoder(w).Encode(body)
	return w.Result(), err
}

func TestHostLeavesDNSOnlyAfterASecondFailure(t *testing.T) {
	all, onlyDNS := []string{acmerecord.DNS01, acmerecord.TLSALPN01, acmerecord.HTTP01}, []string{acmerecord.DNS01}
	for name, c := range map[string]struct {
		allowed, offered []string
		failing          string
		resumed          bool
		steps, err, next string
	}{
		"dns-01":            {all, all, "", false, "save save add await validate", "", acmerecord.DNS01},
		"http-01":           {[]string{acmerecord.HTTP01}, all, "", false, "save validate", "", acmerecord.HTTP01},
		"the first failure": {all, all, "add", false, "save save add", "add failed", acmerecord.DNS01},
		"the second one":    {all, all, "add", true, "save save add", "add failed", acmerecord.TLSALPN01},
		"no other type":     {onlyDNS, all, "add", true, "save save add", "add failed", acmerecord.DNS01},
		"no dns-01 offered": {onlyDNS, []string{acmerecord.HTTP01}, "", false, "", "does not offer the challenge dns-01", ""},
		"nothing offered":   {all, nil, "", false, "", "no usable challenge type", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newTracedManager(t, c.allowed...)
				m.failing = c.failing
				task := m.taskFor(fsm.ACMERecord{})
				task.resumed = c.resumed
				ca := &tracedCA{tracedManager: m, offered: c.offered}
				account := ca.connect(task)

				wantError(t, task.authorize(t.Context(), account, "https://ca.test/authz"), c.err)
				m.wantSteps(c.steps)
				wantEqual(t, "the next challenge", task.record.Challenge, c.next)
				isPending := c.next == acmerecord.DNS01 || c.next == acmerecord.HTTP01
				wantEqual(t, "a pending challenge", task.record.KeyAuthorization != "", isPending)
			})
		})
	}
}

// newKey returns an encrypted private key for the record of a host.
func (m *tracedManager) newKey(host string) string {
	keyring := m.cfg.Store.Keyring()
	key, err := keyring.generate(keyring.IDs()[0], host)
	if err != nil {
		m.t.Fatal(err)
	}
	return key
}

func TestOrderIsResumedUnlessItIsLostOrExpired(t *testing.T) {
	const tooLong = maxOrderOutage + time.Second
	for name, c := range map[string]struct {
		status      int
		orderStatus string
		expiresIn   time.Duration // 0 for never
		failingFor  time.Duration
		isResumed   bool
	}{
		"pending":                  {200, acme.StatusPending, time.Second, 0, true},
		"without an expiry":        {200, acme.StatusPending, 0, 0, true},
		"expired":                  {200, acme.StatusPending, -time.Second, 0, false},
		"expired, but valid":       {200, acme.StatusValid, -time.Second, 0, true},
		"unknown":                  {404, "", 0, 0, false},
		"the start of an outage":   {429, "", 0, 0, true},
		"a short outage":           {429, "", 0, time.Hour, true},
		"a long outage":            {429, "", 0, tooLong, false},
		"the end of a long outage": {200, acme.StatusPending, 0, tooLong, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTracedManager(t)
			record := fsm.ACMERecord{OrderURL: "https://ca.test/pending", OrderKey: m.newKey(apex)}
			if c.failingFor > 0 {
				record.Failures = 1
				record.FailingSince = time.Now().Add(-c.failingFor).UnixMilli()
			}
			ca := &tracedCA{tracedManager: m, orderStatus: c.status, order: acme.Order{Status: c.orderStatus}}
			if c.expiresIn != 0 {
				ca.order.Expires = time.Now().Add(c.expiresIn)
			}
			task := m.taskFor(record)
			_, err := task.openOrder(t.Context(), ca.connect(task))
			wantEqual(t, name+": an error", err != nil, c.isResumed && c.status != 200)
			wantEqual(t, name+": resumed", task.resumed, c.isResumed)
			wantEqual(t, name+": a new order", slices.Contains(m.steps, "order"), !c.isResumed)
		})
	}
}

func TestAccountIsUpdatedOnlyForHostsOrANewKey(t *testing.T) {
	const url = "https://ca.test/account"
	for name, c := range map[string]struct {
		account  fsm.ACMERecord
		hasHosts bool
		want     bool
	}{
		"current":                      {fsm.ACMERecord{AccountURL: url}, true, false},
		"not registered":               {fsm.ACMERecord{}, true, true},
		"another address":              {fsm.ACMERecord{AccountURL: url, Email: "old@a.example"}, true, true},
		"a failed update":              {fsm.ACMERecord{AccountURL: url, Failures: 1}, true, true},
		"no hosts":                     {fsm.ACMERecord{}, false, false},
		"a new key without hosts":      {fsm.ACMERecord{AccountURL: url, RenewAt: 1}, false, true},
		"a new key without an account": {fsm.ACMERecord{RenewAt: 1}, false, false},
	} {
		m := newTracedManager(t)
		c.account.Key = m.newKey("")
		r := m.newRound(statetest.MustApply(t, m.state, c.account.WriteCommand("")), nil)
		if !c.hasHosts {
			r.settings.Hosts = nil
		}
		wantEqual(t, name, r.needsAccountUpdate(), c.want)
	}
}
