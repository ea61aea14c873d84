//go:build e2e

package autotls

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/tls/dns01"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/test/testenv"
)

const testWildcard = "*." + testHost

// A testSolver records the values of one name, and adds them at the CA's DNS server.
type testSolver struct {
	l *testLeader

	failsAdd, failsDelete, isSlow, lags atomic.Bool
	changing, adds, deletes             atomic.Int64

	mu     sync.Mutex
	values map[string]bool
}

// newDNSLeader returns a leader that orders the given hosts. Its solver starts with another client's value.
func newDNSLeader(t *testing.T, hosts ...string) (*testLeader, *testSolver) {
	l := newTestLeader(t)
	s := &testSolver{l: l, values: map[string]bool{"foreign": true}}
	l.cfg.DNSSolver = func() (DNSSolver, error) { return s, nil }
	l.apply(func(*fsm.State) fsm.Command { return fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion} })
	l.configure(func(a *fsm.ACMESettings) { a.Hosts = hosts })
	return l, s
}

func (*testSolver) MaxWait() time.Duration { return time.Minute }

func (*testSolver) Locate(_ context.Context, host string) (string, error) {
	return "_acme-challenge." + strings.TrimPrefix(host, "*."), nil
}

func (s *testSolver) Add(_ context.Context, r dns01.Record) error {
	if s.failsAdd.Load() {
		return errors.New("the key is wrong")
	}
	s.change(func() { s.values[r.Value] = true })
	s.adds.Add(1)
	return s.l.ca.AddTXT(r.Name, r.Value)
}

func (s *testSolver) Delete(_ context.Context, r dns01.Record) error {
	s.deletes.Add(1)
	if s.failsDelete.Load() {
		return errors.New("the server is down")
	}
	s.change(func() { delete(s.values, r.Value) })
	return nil
}

// change takes long enough for concurrent changes to overlap.
func (s *testSolver) change(edit func()) {
	if s.changing.Add(1) > 1 {
		s.l.Error("two changes of one name overlap")
	}
	defer s.changing.Add(-1)
	time.Sleep(100 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
}

func (s *testSolver) Await(ctx context.Context, _ dns01.Record) error {
	if s.lags.Load() {
		return errors.New("a secondary lags")
	}
	if s.isSlow.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

// awaitValues waits until the name has the foreign value and n others.
func (s *testSolver) awaitValues(n int) {
	s.l.Helper()
	testenv.Eventually(s.l, "the TXT values", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.values["foreign"] && len(s.values) == n+1
	})
}

// leadUntilStopped runs one term as leader.
func (l *testLeader) leadUntilStopped() (stop func()) {
	ctx, cancel := context.WithCancel(l.Context())
	var running sync.WaitGroup
	running.Go(func() { l.lead(ctx) })
	l.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

func (l *testLeader) awaitCleanRecord(host string) {
	l.Helper()
	l.await(host, "a record without a TXT value", func(r fsm.ACMERecord) bool { return r.Chain != "" && r.TXTValue == "" })
}

func TestOnlyAWildcardUsesDNSByDefault(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard, testHost)
	l.start()
	wildcard, apex := l.awaitCertificate(testWildcard), l.awaitCertificate(testHost)
	if wildcard.Challenge != acmerecord.DNS01 || apex.Challenge != acmerecord.HTTP01 || s.adds.Load() != 1 {
		t.Errorf("the challenges were %s and %s, with %d TXT values", wildcard.Challenge, apex.Challenge, s.adds.Load())
	}
	l.awaitCleanRecord(testWildcard)
	s.awaitValues(0)

	l.configure(func(a *fsm.ACMESettings) { a.Challenges = []string{acmerecord.DNS01, acmerecord.HTTP01} })
	l.requestRenewal()
	if renewed := l.awaitCertificate(testHost); renewed.Chain == apex.Chain || renewed.Challenge != acmerecord.HTTP01 {
		t.Errorf("the host has not kept its challenge type: %s", renewed.Challenge)
	}
}

func TestNextLeaderContinuesADNSChallenge(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard, testHost)
	l.configure(func(a *fsm.ACMESettings) { a.Challenges = []string{acmerecord.DNS01} })
	s.isSlow.Store(true)
	stop := l.leadUntilStopped()
	s.awaitValues(2)
	stop()
	s.awaitValues(2)

	s.isSlow.Store(false)
	l.start()
	l.awaitCleanRecord(testWildcard)
	l.awaitCleanRecord(testHost)
	s.awaitValues(0)
	if orders := l.ca.Orders.Load(); orders != 2 {
		t.Errorf("%d orders", orders)
	}
}

// The CA's resolver would otherwise cache the first value alone.
func TestWildcardAndApexArePublishedBeforeEitherIsValidated(t *testing.T) {
	hosts := []string{testWildcard, "a." + testHost, "b." + testHost, "c." + testHost, "d." + testHost, testHost}
	l, s := newDNSLeader(t, hosts...)
	l.configure(func(a *fsm.ACMESettings) { a.Challenges = []string{acmerecord.DNS01} })
	recording := &apexSolver{testSolver: s}
	l.cfg.DNSSolver = func() (DNSSolver, error) { return recording, nil }
	l.start()
	for _, host := range hosts {
		l.awaitCertificate(host)
	}
}

// An apexSolver is slow to add the second value for testHost, and fails the test if the CA has validated
// the first one by then.
type apexSolver struct {
	*testSolver
	values atomic.Int64
}

func (s *apexSolver) Add(_ context.Context, r dns01.Record) error {
	if r.Name == "_acme-challenge."+testHost && s.values.Add(1) == 2 {
		s.l.awaitCertificate("a." + testHost)
		s.l.awaitCertificate("d." + testHost) // starts only when another task has ended
		for _, host := range []string{testHost, testWildcard} {
			if s.l.cfg.Store.state().ACMERecord(host).Chain != "" {
				s.l.Errorf("%s was validated first", host)
			}
		}
	}
	return s.l.ca.AddTXT(r.Name, r.Value)
}

func (*apexSolver) Delete(context.Context, dns01.Record) error { return nil }

func TestFailedDeletionBlocksNoCertificateAndIsRetried(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard)
	s.failsDelete.Store(true)
	stop := l.leadUntilStopped()
	if r := l.awaitCertificate(testWildcard); r.Failures != 0 {
		t.Errorf("the record has failed: %s", r.Error)
	}
	stop()
	s.awaitValues(1)

	s.failsDelete.Store(false)
	l.start()
	l.awaitCleanRecord(testWildcard)
	s.awaitValues(0)
}

func TestFailedDeletionWaitsForItsRetry(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard)
	s.failsDelete.Store(true)
	l.start()
	testenv.EventuallyWithin(t, time.Minute, "a deletion", func() bool { return s.deletes.Load() > 0 })

	// Another host's order takes several rounds of the scheduler.
	l.configure(func(a *fsm.ACMESettings) { a.Hosts = []string{testWildcard, testHost} })
	l.awaitCertificate(testHost)
	if deletes := s.deletes.Load(); deletes > 2 { // after the order, and after asking for its renewal window
		t.Errorf("%d deletions", deletes)
	}
}

func TestValueStaysForALaggingDNSServer(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard)
	s.lags.Store(true)
	l.start()
	for failures := 1; failures <= 3; failures++ {
		l.await(testWildcard, "a failure", func(r fsm.ACMERecord) bool { return r.Failures >= failures })
		l.skipBackoff(testWildcard)
	}
	if deletes := s.deletes.Load(); deletes > 0 {
		t.Errorf("%d deletions", deletes)
	}
	s.lags.Store(false)
	l.skipBackoff(testWildcard)
	l.awaitCleanRecord(testWildcard)
}

func TestHostThatCannotUseDNSReturnsToAnotherChallenge(t *testing.T) {
	l, s := newDNSLeader(t, testHost)
	l.configure(func(a *fsm.ACMESettings) { a.Challenges = []string{acmerecord.HTTP01, acmerecord.DNS01} })
	l.edit(testHost, func(r *fsm.ACMERecord) { r.Challenge = acmerecord.DNS01 }) // as after one failed validation
	s.lags.Store(true)
	l.start()
	for i, want := range []string{acmerecord.DNS01, acmerecord.HTTP01} {
		r := l.await(testHost, "a failure", func(r fsm.ACMERecord) bool { return r.Failures > i })
		if r.Challenge != want {
			t.Fatalf("after %d failures, the challenge is %s, want %s", r.Failures, r.Challenge, want)
		}
		l.skipBackoff(testHost)
	}
	l.awaitCleanRecord(testHost)
	s.awaitValues(0)
	if orders := l.ca.Orders.Load(); orders != 1 {
		t.Errorf("%d orders", orders)
	}
}

func TestFailingProviderKeepsTheOrder(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard)
	s.failsAdd.Store(true)
	l.start()
	if r := l.awaitError(testWildcard, "the key is wrong"); time.Until(time.UnixMilli(r.RetryAt)) < time.Second {
		t.Error("there is no backoff")
	}
	s.failsAdd.Store(false)
	l.skipBackoff(testWildcard)
	l.awaitCleanRecord(testWildcard)
	if orders := l.ca.Orders.Load(); orders != 1 {
		t.Errorf("%d orders", orders)
	}
}

func TestAbandonedChallengeLeavesNoValue(t *testing.T) {
	l, s := newDNSLeader(t, testWildcard)
	s.isSlow.Store(true)
	l.start()
	s.awaitValues(1)

	l.configure(func(a *fsm.ACMESettings) { a.Email = "new@example.test" }) // discards the order
	l.edit("", func(r *fsm.ACMERecord) { r.AccountURL, r.Key = "", "" })    // so that the CA issues another token
	testenv.Eventually(t, "another value", func() bool { return s.adds.Load() >= 2 })
	s.awaitValues(1)

	l.configure(func(a *fsm.ACMESettings) { a.Hosts = nil })
	s.awaitValues(0)
}
