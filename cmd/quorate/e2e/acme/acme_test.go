//go:build e2e

package acme

import (
	"crypto/tls"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/acmecluster"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// Pebble validates a challenge three times, so each replica responds to it once. Neither a redirect
// nor a rule gets in the way.
func TestACMENewClusterSharesOneOrder(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	began := time.Now()
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca, "traffic.listeners[0].redirect_to_https=true", "shared.rules[0].action=reject")...)
	cert := c.AwaitCertificate(nil)
	t.Logf("figure: three new replicas serve the same certificate %s after their start, with %d order", time.Since(began).Round(time.Millisecond), ca.Orders.Load())
	if ca.Orders.Load() != 1 || len(ca.HTTP.Counts()) != 3 {
		t.Errorf("%d orders, validated at %v", ca.Orders.Load(), ca.HTTP.Counts())
	}
	c.MustRun(acmecluster.Host+" valid in 89d", "certificates")
	c.MustRun(acmecluster.Host+" valid in 89d", "status")
	c.MustRun(acmecluster.Host+": certificate issued", "events")
	if got := c.Metric(1, "quorate_acme_certificate_expiry_timestamp_seconds", acmecluster.Host); int64(got) != cert.NotAfter.Unix() {
		t.Errorf("the metric has the expiry time %f, want %d", got, cert.NotAfter.Unix())
	}
	if status, _, err := e2ekit.Get(c.Replicas[0].Traffic, "/.well-known/acme-challenge/unknown", ""); status != http.StatusPermanentRedirect {
		t.Errorf("a request with an unknown token got %d, %v", status, err)
	}
	if code, _, stderr := c.RunCLI(0, "certificates", "renew", "bücher.test"); code == 0 || !strings.Contains(stderr, "xn--bcher-kva.test is not in shared.acme.hosts") {
		t.Errorf("renewing an unlisted host: exit code %d, %s", code, stderr)
	}

	// A replica serves the certificate from its own data directory, without a quorum.
	for i := range c.Replicas {
		c.KillReplica(i)
	}
	c.StartReplica(0)
	if !c.AwaitCertificate(nil).Equal(cert) {
		t.Error("the replica serves another certificate after its restart")
	}
}

// The CA has no client certificate, so the validation must bypass client_auth, but must not open a
// way around it.
func TestACMEWithTLSALPNAndExternalAccountBinding(t *testing.T) {
	t.Parallel()
	ca, dir := acmetest.Start(t, acmetest.Options{RequireEAB: true}), t.TempDir()
	clientCA, _, err := testcert.New("clients").Write(dir, "clients")
	if err != nil {
		t.Fatal(err)
	}
	keyFile := filepath.Join(dir, "eab")
	if err := os.WriteFile(keyFile, []byte(acmetest.EABKey+"==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	validate := make(chan struct{})
	ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, acmetest.ChallengePath) {
			select {
			case <-validate:
			case <-t.Context().Done():
			}
		}
		return false
	})
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca, "shared.acme.challenges=tls-alpn-01", "shared.acme.eab_key_id="+acmetest.EABKeyID, "acme.eab_key_file="+keyFile,
		"traffic.listeners[1].tls.client_auth=require", "traffic.listeners[1].tls.client_ca_file="+clientCA)...)
	var conn *tls.Conn
	e2ekit.WaitFor(t, e2ekit.Timeout, "the challenge", func() (err error) {
		conn, err = tls.Dial("tcp", c.Secure[0], &tls.Config{ServerName: acmecluster.Host, NextProtos: []string{"acme-tls/1"}, InsecureSkipVerify: true})
		return err
	})
	defer conn.Close()
	io.WriteString(conn, "GET / HTTP/1.1\r\nHost: "+acmecluster.Host+"\r\nConnection: close\r\n\r\n")
	if response, _ := io.ReadAll(conn); len(response) > 0 {
		t.Errorf("a validation connection served a request: %q", response)
	}
	close(validate)
	c.AwaitCertificate(nil) // with TLS 1.3, the client completes the handshake before it is rejected
	if ca.Orders.Load() != 1 || len(ca.TLS.Counts()) != 3 || len(ca.HTTP.Counts()) != 0 {
		t.Errorf("%d orders, validated at %v and %v", ca.Orders.Load(), ca.TLS.Counts(), ca.HTTP.Counts())
	}
}

// The leader is killed before the validation, and its successor before it downloads the certificate.
func TestACMENewLeaderResumesOrder(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	var blocked atomic.Value // the path prefix whose requests never reach the CA
	blocked.Store(acmetest.ChallengePath)
	arrived := make(chan string, 100)
	ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		prefix := blocked.Load().(string)
		if !strings.HasPrefix(r.URL.Path, prefix) {
			return false
		}
		arrived <- prefix
		io.Copy(io.Discard, r.Body) // net/http detects a closed connection only after the body
		<-r.Context().Done()
		return true
	})
	c := acmecluster.Start(t, ca, 3, acmecluster.Settings(ca)...)
	awaitBlockedRequest := func() {
		t.Helper()
		for prefix := ""; prefix != blocked.Load(); {
			select {
			case prefix = <-arrived:
			case <-time.After(e2ekit.Timeout):
				t.Fatalf("no request for %s", blocked.Load())
			}
		}
	}
	awaitBlockedRequest()
	first := c.LeaderIndex()
	blocked.Store(acmetest.CertPath)
	c.KillReplica(first)

	awaitBlockedRequest()
	c.StartReplica(first) // only now, so that no validation reaches a replica that is starting
	c.AwaitHealthy(0, 1, 2)
	second := c.LeaderIndex()
	blocked.Store("none")
	c.KillReplica(second)
	c.AwaitCertificate(nil)
	if ca.Orders.Load() != 1 {
		t.Errorf("%d orders", ca.Orders.Load())
	}
}

func TestACMEBacksOffWhileCAFails(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	c := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca)...)
	cert := c.AwaitCertificate(nil)

	ca.Intercept(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	c.MustRun("Ordering", "certificates", "renew", strings.ToUpper(acmecluster.Host)+".")
	down := c.AwaitError("request to the CA failed")
	c.CheckServes(0, cert)
	if down.State != "failing" || down.RetryAt.Sub(*down.FailingSince) < 5*time.Second {
		t.Errorf("while the CA is down: %+v", down)
	}

	ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == acmetest.NewOrderPath {
			w.Header().Set("Content-Type", "application/problem+json")
			w.Header().Set("Retry-After", "7200")
			w.WriteHeader(http.StatusTooManyRequests)
			io.WriteString(w, `{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "too many certificates"}`)
		}
		return r.URL.Path == acmetest.NewOrderPath
	})
	limited := c.AwaitError("rateLimited: too many certificates")
	if time.Until(*limited.RetryAt) < 110*time.Minute {
		t.Errorf("Retry-After was ignored: %+v", limited)
	}

	// Re-encrypting the keys shows that the restarted replica has looked for work.
	requests := ca.Requests.Load()
	c.KillReplica(0)
	old, err := os.ReadFile(c.Secret)
	c.Must(err)
	c.WriteFile(c.Secret, raftnode.NewSecret().Text()+"\n"+string(old))
	c.StartAll()
	c.AwaitLogLines("private keys re-encrypted", 1, 0)
	c.CheckServes(0, cert)
	c.MustRun("rateLimited: too many certificates; next attempt in 1h5", "status")
	c.MustRun("rateLimited: too many certificates", "certificates")
	if got := c.Status(0).Certificates[0]; !got.RetryAt.Equal(*limited.RetryAt) || ca.Requests.Load() != requests {
		t.Errorf("after the restart: %d requests, %+v", ca.Requests.Load()-requests, got)
	}
	if got := c.Metric(0, "quorate_problems", "acme_renewal_failing"); got != 1 {
		t.Errorf("%v problems", got)
	}

	ca.Intercept(nil)
	c.MustRun("Ordering", "certificates", "renew", acmecluster.Host)
	c.AwaitCertificate(cert)
	if got := c.Status(0).Certificates[0]; got.State != "valid" || got.Error != "" {
		t.Errorf("after the renewal: %+v", got)
	}
}

// After a server error, quorate cannot tell that an order will never succeed, and keeps resuming it.
func TestACMEOperatorRenewsFailingOrderAndRotatesAccountKey(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		broken := ca.Orders.Load() == 1 && strings.HasPrefix(r.URL.Path, acmetest.FinalizePath)
		if broken {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusInternalServerError)
		}
		return broken
	})
	c := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca)...)
	first := c.AwaitError("status 500")
	c.MustRun("Ordering", "certificates", "renew", acmecluster.Host)
	if got := c.Status(0).Certificates[0]; got.Failures > 0 {
		t.Errorf("the failures of %+v are not reset: %+v", first, got)
	}
	cert := c.AwaitCertificate(nil)

	// A failed change to the account is reported by itself, and the account stays in use.
	ca.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == acmetest.KeyChangePath {
			acmetest.WriteProblem(w, http.StatusBadRequest, "badPublicKey", "no new keys today")
		}
		return r.URL.Path == acmetest.KeyChangePath
	})
	c.MustRun("Replacing", "certificates", "rotate-account-key")
	c.AwaitLogLines("ACME attempt failed", 2, 0)
	for _, command := range []string{"status", "certificates"} {
		c.MustRun("ACME account: replacing the account key failed: badPublicKey: no new keys today", command)
	}
	if got := c.Status(0).Certificates[0]; got.State != "valid" {
		t.Errorf("while the account has an error: %+v", got)
	}
	ca.Intercept(nil)
	c.AwaitLogLines("ACME account key replaced", 1, 0)
	c.CheckServes(0, cert)
}

func TestACMETriesOtherChallengeAfterFailure(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	ca.Intercept(func(http.ResponseWriter, *http.Request) bool {
		ca.HTTP.SetTargets() // port 80 is unreachable
		return false
	})
	c := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca)...)
	c.AwaitCertificate(nil)
	failures := c.LogLines(0, "ACME attempt failed")
	if len(failures) != 1 || !strings.HasPrefix(failures[0]["error"].(string), "http-01 validation failed: connection: ") || ca.Orders.Load() != 2 {
		t.Errorf("%d orders, with the failures %v", ca.Orders.Load(), failures)
	}
}

func TestACMEListenerFallsBackToFiles(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	certFile, keyFile := e2ekit.WriteCertificate(t, acmecluster.Host, "other.example.test")
	c := acmecluster.Start(t, ca, 1, "traffic.listeners[1].tls.cert_file="+certFile, "traffic.listeners[1].tls.key_file="+keyFile,
		"shared.acme.directory="+ca.Directory)
	servesFile := func(name string) bool {
		conn, err := tls.Dial("tcp", c.Secure[0], &tls.Config{ServerName: name, InsecureSkipVerify: true})
		c.Must(err)
		defer conn.Close()
		return len(conn.ConnectionState().PeerCertificates[0].DNSNames) == 2
	}
	if !servesFile(acmecluster.Host) || ca.Requests.Load() > 0 {
		t.Errorf("without hosts: %d requests to the CA, or the file is not served", ca.Requests.Load())
	}
	shared := filepath.Join(c.Dir, "shared.yaml")
	c.WriteFile(shared, "shared: {acme: {hosts: ["+acmecluster.Host+"], accept_terms: true}}")
	c.MustRun("shared.acme.hosts", "config", "apply", shared)
	c.AwaitCertificate(nil)
	if servesFile(strings.ToUpper(acmecluster.Host)) || !servesFile("other.example.test") {
		t.Error("want the ACME certificate for its host, and the file for other names")
	}
	c.MustRun(acmecluster.Host+", other.example.test expiring", "certificates")

	// The CA ignores the query, which makes its directory look like that of a staging environment.
	c.WriteFile(shared, "shared: {acme: {directory: '"+ca.Directory+"?staging'}}")
	c.MustRun("shared.acme.directory", "config", "apply", shared)
	c.AwaitLogLines("certificate issued", 2, 0)
	if !servesFile(acmecluster.Host) {
		t.Error("a staging certificate has replaced a valid file")
	}
	c.WriteFile(shared, "shared: {acme: {directory: '"+ca.Directory+"'}}")
	c.MustRun("shared.acme.directory", "config", "apply", shared)
	c.AwaitCertificate(nil)

	c.WriteFile(shared, "shared: {acme: {hosts: []}}")
	c.MustRun("shared.acme.hosts", "config", "apply", shared)
	if !servesFile(acmecluster.Host) {
		t.Error("the certificate of a removed host is still served")
	}
}

// The HTTP listener responds to the challenge.
func TestACMECertificateOnATCPListener(t *testing.T) {
	t.Parallel()
	ca := acmetest.Start(t, acmetest.Options{})
	c := acmecluster.Start(t, ca, 1, acmecluster.Settings(ca, "traffic.listeners[1].balancer=mqtt")...)
	c.AwaitCertificate(nil)
	if len(ca.HTTP.Counts()) != 1 {
		t.Errorf("validated at %v and %v", ca.HTTP.Counts(), ca.TLS.Counts())
	}
}
