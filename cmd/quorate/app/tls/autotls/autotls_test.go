package autotls

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
)

func TestKeyIsBoundToSecretAndHost(t *testing.T) {
	old, both := NewKeyring([32]byte{1}), NewKeyring([32]byte{2}, [32]byte{1})
	encrypted, err := old.generate(old.IDs()[0], "a.example")
	if err != nil {
		t.Fatal(err)
	}
	key, err := old.Decrypt("a.example", encrypted)
	if again, _ := both.Decrypt("a.example", encrypted); err != nil || !key.(*ecdsa.PrivateKey).Equal(again) {
		t.Errorf("the second secret does not decrypt the key: %v", err)
	}
	if _, err := old.Decrypt("b.example", encrypted); err == nil {
		t.Error("the key is usable for another host")
	}
	if _, err := NewKeyring([32]byte{2}).Decrypt("a.example", encrypted); !errors.Is(err, errUnknownSecret) {
		t.Errorf("with another secret: %v", err)
	}
	for want, peers := range map[string][]Peer{
		both.IDs()[0]: {{SecretIDs: both.IDs()}, {Name: "a witness without secrets"}},
		old.IDs()[0]:  {{SecretIDs: both.IDs()}, {SecretIDs: old.IDs()}},
		"":            {{SecretIDs: []string{"other"}}},
	} {
		if got := both.commonID(peers); got != want {
			t.Errorf("%v: the common secret is %q, want %q", peers, got, want)
		}
	}
}

func FuzzStoredAndReceivedText(f *testing.F) {
	keyring := NewKeyring([32]byte{1})
	f.Add(keyring.IDs()[0] + ":AAAA")
	f.Add("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
	f.Add("99999999999999999")
	f.Add(`{"type": "t", "detail": "\u001b", "subproblems": [{"detail": "\n"}]}`)
	f.Add("Sat, 26 Dec 2099 03:00:00 GMT")
	f.Add(strings.Repeat("é\x1b\n", 500))
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := keyring.Decrypt("", text); err == nil {
			t.Error("a forged key was accepted")
		}
		ParseLeaf(fsm.ACMERecord{Chain: text})
		if wait := parseRetryAfter(text, time.Now()); wait < 0 || wait > maxRetryAfter {
			t.Errorf("Retry-After: %s", wait)
		}
		if line := describeError(parseProblem(400, []byte(text))); len(line) > maxErrorLength+len("…") || strings.ContainsAny(line, "\x1b\n") {
			t.Errorf("error text %q", line)
		}
	})
}

func TestBackoffGrowsToLimit(t *testing.T) {
	for failures, want := range map[int]time.Duration{1: 5 * time.Second, 2: 20 * time.Second, 5: 1280 * time.Second, 6: time.Hour, 1000: time.Hour} {
		if got := backoff(failures, maxBackoff); got < want || got > want*5/4 {
			t.Errorf("%d failures: %s, want %s plus jitter", failures, got, want)
		}
	}
}

// Let's Encrypt forgives one failed validation per day, and pauses a name when 1,152 have accumulated.
func TestFailingNameIsNeverPaused(t *testing.T) {
	start, day := time.Unix(1_800_000_000, 0), 24*time.Hour
	leaf, failures, beforeExpiry := &x509.Certificate{NotAfter: start.Add(30 * day)}, 0, 0
	for now := start; now.Before(start.Add(1000 * day)); now = now.Add(backoff(failures, validationBackoffLimit(start, leaf, now))) {
		failures++
		if excess := failures - int(now.Sub(start)/day); excess > 100 {
			t.Fatalf("%d failures after %s", failures, now.Sub(start))
		}
		if left := leaf.NotAfter.Sub(now); left > 0 && left < day {
			beforeExpiry++
		}
	}
	if beforeExpiry < 5 {
		t.Errorf("%d attempts on the certificate's last day", beforeExpiry)
	}
}

func TestRenewalTime(t *testing.T) {
	issued := time.Unix(1_800_000_000, 0)
	day := func(n float64) time.Time { return issued.Add(time.Duration(n * 24 * float64(time.Hour))) }
	leaf := &x509.Certificate{NotBefore: issued, NotAfter: day(90)}
	for name, c := range map[string]struct{ start, end, earliest, latest float64 }{
		"no window":                {0, 0, 60, 60},
		"early window":             {30, 32, 30, 32},
		"window until the expiry":  {50, 90, 50, 60},
		"late window":              {70, 72, 70, 72},
		"window after the expiry":  {95, 96, 75, 75},
		"window before the order":  {-2, -1, 0.04, 0.05},
		"window that ends earlier": {32, 30, 30, 30},
	} {
		var info acme.RenewalInfo
		if c.end != 0 {
			info.SuggestedWindow.Start, info.SuggestedWindow.End = day(c.start), day(c.end)
		}
		var r fsm.ACMERecord
		scheduleFirstRenewal(&r, leaf, issued)
		firstCheck := r.CheckAt
		applyRenewalInfo(&r, leaf, info, time.UnixMilli(firstCheck))
		if got := time.UnixMilli(max(r.RenewAt, firstCheck)); got.Before(day(c.earliest)) || got.After(day(c.latest)) {
			t.Errorf("%s: renewal after %s", name, got.Sub(issued))
		}
	}

	// A CA that is about to revoke a certificate moves the window into the past.
	r, info := fsm.ACMERecord{RenewAt: day(60).UnixMilli()}, acme.RenewalInfo{RetryAfter: new(day(10.5))}
	info.SuggestedWindow.Start, info.SuggestedWindow.End = day(8), day(9)
	if applyRenewalInfo(&r, leaf, info, day(10)); r.RenewAt > day(9).UnixMilli() || r.CheckAt != day(10.5).UnixMilli() {
		t.Errorf("after the window has moved: %+v", r)
	}
}

// The ACME client would retry a 503 response twice, regardless of Retry-After.
func TestTransportSendsNothingBeforeRetryAfter(t *testing.T) {
	var requests atomic.Int64
	ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusServiceUnavailable)
		w.Write([]byte(`{"detail": "maintenance"}`))
	}))
	defer ca.Close()
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate())
	transport := newCATransport(roots)
	defer transport.base.CloseIdleConnections()
	_, err := (&acme.Client{Directory: ca.URL, HTTPClient: transport.client()}).GetDirectory(t.Context())
	if err == nil || !strings.Contains(describeError(err), "status 503 (Service Unavailable): maintenance") || requests.Load() != 1 || transport.remainingWait() < 50*time.Minute {
		t.Errorf("%d requests, a wait of %s, and the error %v", requests.Load(), transport.remainingWait(), err)
	}
}

func TestSuccessfulResponseDelaysThePollByAtMostAMinute(t *testing.T) {
	ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", r.URL.Path[1:])
	}))
	defer ca.Close()
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate())
	transport := newCATransport(roots)
	defer transport.base.CloseIdleConnections()
	for seconds, want := range map[string]time.Duration{"30": 30 * time.Second, "86400": time.Minute} {
		before := time.Now()
		response, err := transport.client().Get(ca.URL + "/" + seconds)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if transport.retryAfter.Before(before.Add(want)) || transport.remainingWait() > want {
			t.Errorf("%s: a wait of %s", seconds, transport.remainingWait())
		}
	}
}

func TestWrongDirectoryURLNamesTheSetting(t *testing.T) {
	ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page":
			w.Write([]byte("<html>Welcome</html>"))
		case "/outage":
			w.Header().Set("Retry-After", "60")
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			http.NotFound(w, r)
		}
	}))
	defer ca.Close()
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate())
	for path, want := range map[string]bool{"/page": true, "/missing": true, "/outage": false} {
		transport := newCATransport(roots)
		attempt := task{transport: transport, client: &acme.Client{Directory: ca.URL + path, HTTPClient: transport.client()}}
		if _, err := attempt.directory(t.Context()); err == nil || strings.Contains(describeError(err), "check shared.acme.directory") != want {
			t.Errorf("%s: %v", path, err)
		}
		transport.base.CloseIdleConnections()
	}
}
