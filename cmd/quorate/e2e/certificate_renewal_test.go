//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A mutualTLSWorker requires a valid client certificate, and responds with the protocol and the
// certificate's common name.
type mutualTLSWorker struct {
	*httptest.Server
	certificate atomic.Pointer[tls.Certificate]
}

// startMutualTLSWorker starts a worker that closes the connection after every fifth HTTP/1.1 request,
// so that the replicas keep needing handshakes. HTTP/2 connections stay open.
func startMutualTLSWorker(t *testing.T, own testcert.Certificate, clientCAs ...testcert.Certificate) *mutualTLSWorker {
	w := &mutualTLSWorker{}
	w.certificate.Store(&own.TLS)
	var requests atomic.Int64
	w.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 1 && requests.Add(1)%5 == 0 {
			response.Header().Set("Connection", "close")
		}
		io.WriteString(response, r.Proto+" "+r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	pool := x509.NewCertPool()
	for _, ca := range clientCAs {
		pool.AddCert(ca.TLS.Leaf)
	}
	w.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{
			Certificates:           []tls.Certificate{*w.certificate.Load()},
			ClientAuth:             tls.RequireAndVerifyClientCert,
			ClientCAs:              pool,
			SessionTicketsDisabled: true,
			NextProtos:             []string{"h2", "http/1.1"},
		}, nil
	}}
	w.Config.ErrorLog = log.New(io.Discard, "", 0)
	w.EnableHTTP2 = true
	w.StartTLS()
	t.Cleanup(w.Close)
	return w
}

// tlsDirectory has the files of one replica's cluster.tls and upstream.tls.
type tlsDirectory struct {
	t   *testing.T
	dir string
}

func (d tlsDirectory) path(file string) string { return filepath.Join(d.dir, file) }

// settings returns the settings for "cluster" or "upstream".
func (d tlsDirectory) settings(section string) []string {
	return []string{
		section + ".tls.cert_file=" + d.path(section+".pem"),
		section + ".tls.key_file=" + d.path(section+"-key.pem"),
		section + ".tls.ca_file=" + d.path(section+"-ca.pem"),
	}
}

// write replaces the files for "cluster" or "upstream".
func (d tlsDirectory) write(section string, cert testcert.Certificate, cas ...testcert.Certificate) {
	d.t.Helper()
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, ca.CertPEM()...)
	}
	if err := os.WriteFile(d.path(section+"-ca.pem"), bundle, 0o600); err != nil {
		d.t.Fatal(err)
	}
	if _, _, err := cert.Write(d.dir, section); err != nil {
		d.t.Fatal(err)
	}
}

func addStaticWorker(c *e2ekit.Cluster, name, url string) {
	c.T.Helper()
	if code, _, stderr := c.RunCLI(0, "workers", "add", name, "--url", url, "--context", "/", "--context", "/h2"); code != 0 {
		c.T.Fatal(stderr)
	}
	c.AwaitWorkersUp(name)
}

// awaitCertificateInUse waits until replica i lists the certificate.
func awaitCertificateInUse(c *e2ekit.Cluster, i int, cert testcert.Certificate) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the certificate of "+cert.TLS.Leaf.Subject.CommonName, func() error {
		inUse := c.Status(i).Certificates
		if !slices.ContainsFunc(inUse, func(x api.Certificate) bool { return x.Serial == cert.Serial().Text(16) }) {
			return fmt.Errorf("in use: %+v", inUse)
		}
		return nil
	})
}

// The cluster's CA is replaced in one step, so replicas with the old and the new files depend on their
// open connections. The workers' CA is replaced with an overlap, which new connections need.
func TestRenewedFilesReachATrioUnderLoad(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	oldCA := testcert.New("old CA")
	newCA := testcert.New("new CA")
	expiry := time.Now().Add(40 * time.Second)
	worker := startMutualTLSWorker(t, oldCA.IssueUntil(expiry, "127.0.0.1"), oldCA, newCA)
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{
		"upstream.health.interval=1s", "shared.applications[0].context=/h2", "shared.applications[0].protocol=h2",
	}})
	var directories []tlsDirectory
	for _, r := range c.Replicas {
		d := tlsDirectory{t, t.TempDir()}
		d.write("cluster", oldCA.IssueUntil(expiry, r.Name), oldCA)
		d.write("upstream", oldCA.IssueUntil(expiry, "old"), oldCA)
		directories = append(directories, d)
		r.Command = func(cmd *exec.Cmd) {
			for _, setting := range slices.Concat(d.settings("cluster"), d.settings("upstream")) {
				cmd.Args = append(cmd.Args, "--set", setting)
			}
		}
	}
	c.StartAll()
	addStaticWorker(c, "w1", worker.URL)
	leader := c.LeaderIndex()
	term := c.Status(leader).Cluster.Term
	wantUndisturbed := func(when string) {
		t.Helper()
		for i, r := range c.Replicas {
			status := c.Status(i)
			if !status.Cluster.Healthy || status.Cluster.Term != term || status.Cluster.FailureTolerance != 1 {
				t.Fatalf("%s, %s has %+v, want term %d; problems: %s", when, r.Name, status.Cluster, term, localcluster.Problems(status.Problems))
			}
		}
	}
	traffic, _ := c.Addresses()
	load := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 12, Rate: 100, Visit: loadgen.Get("/", "/h2/")})
	load.WaitRequests(50)

	for step := range c.Replicas {
		i := (leader + step) % len(c.Replicas) // the leader is first, and then distrusts both followers
		name := c.Replicas[i].Name
		forReplicas := newCA.Issue(name)
		forWorkers := newCA.Issue("new")
		directories[i].write("cluster", forReplicas, newCA)
		directories[i].write("upstream", forWorkers, oldCA, newCA)
		awaitCertificateInUse(c, i, forReplicas)
		awaitCertificateInUse(c, i, forWorkers)
		for _, body := range []string{"HTTP/1.1 new", "HTTP/2.0 new"} {
			load.WaitMore(30, "responses with "+body, func(r loadgen.Record) bool { return r.Target == traffic[i] && r.Body == body })
		}
		wantUndisturbed("after the renewal at " + name)
	}
	worker.certificate.Store(new(newCA.Issue("127.0.0.1").TLS))
	load.WaitMore(400, "requests after the expiry", func(r loadgen.Record) bool { return r.Sent.After(expiry) })
	wantUndisturbed("after the expiry")

	// A reload closes the connections from the time of the old certificates, and they are opened again.
	for i := range c.Replicas {
		if code, stdout, stderr := c.RunCLI(i, "reload"); code != 0 || strings.Contains(stdout, ".tls.") {
			t.Errorf("reload: exit %d\n%s%s", code, stdout, stderr)
		}
		load.WaitRequests(100)
	}
	c.AwaitHealthy(0, 1, 2)
	wantUndisturbed("after a reload")
	for i, r := range c.Replicas {
		if problems := c.Status(i).Problems; len(problems) > 0 {
			t.Errorf("%s: %s", r.Name, localcluster.Problems(problems))
		}
	}
	t.Logf("figure: certificates and CAs replaced under 100 requests/s: %s; no election", load.Stop())

	c.Restart(c.FollowerIndex())
	c.CheckSameState()
}

func TestRenewalAppliesOnlyTheCertificate(t *testing.T) {
	t.Parallel()
	ca := testcert.New("CA")
	worker := startMutualTLSWorker(t, ca.Issue("127.0.0.1"), ca)
	d := tlsDirectory{t, t.TempDir()}
	d.write("upstream", ca.Issue("old"), ca)
	tokens := d.path("mcmp-tokens")
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: append(d.settings("upstream"), "mcmp.tokens_file="+tokens)})
	c.WriteFile(tokens, "old-token\n")
	c.ExpectedError = "certificate not reloaded"
	c.StartAll()
	addStaticWorker(c, "w1", worker.URL)
	replica := c.Replicas[0]
	wantResponse := func(wantStatus int, wantBody string) {
		t.Helper()
		response, err := http.Post("http://"+replica.Traffic, "text/plain", strings.NewReader("more than ten bytes"))
		c.Must(err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		c.Must(err)
		if response.StatusCode != wantStatus || !strings.Contains(string(body), wantBody) {
			t.Errorf("got %s %q, want %d %q", response.Status, body, wantStatus, wantBody)
		}
	}
	awaitUnusableFile := func(want bool) {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, problem.TLSFileUnusable, func() error {
			problems := c.Status(0).Problems
			if slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Code == problem.TLSFileUnusable }) != want {
				return errors.New("problems: " + localcluster.Problems(problems))
			}
			return nil
		})
	}

	// The edit is valid, so only the absence of a reload keeps it from rejecting the requests.
	original, err := os.ReadFile(replica.File)
	c.Must(err)
	edited := strings.Replace(string(original), "traffic:\n", "traffic:\n  limits: {body_bytes: 10}\n", 1)
	c.WriteFile(replica.File, edited)
	c.WriteFile(tokens, "new-token\n")
	second := ca.Issue("second")
	c.WriteFile(d.path("upstream.pem"), string(second.CertPEM()))
	awaitUnusableFile(true)
	wantResponse(http.StatusOK, "old")
	c.WriteFile(d.path("upstream-key.pem"), string(second.KeyPEM()))
	awaitUnusableFile(false)
	wantResponse(http.StatusOK, "second")

	c.WriteFile(replica.File, edited+"upstream: {connect_timeout:\n")
	third := ca.Issue("third")
	d.write("upstream", third, ca)
	awaitCertificateInUse(c, 0, third)
	wantResponse(http.StatusOK, "third")
	e2ekit.MustSendMCMP(t, replica.MCMP, "INFO", "/old-token", "")

	c.WriteFile(replica.File, edited)
	changed, restart := reloadWith(c)
	if fmt.Sprint(changed, restart) != "[traffic.limits.body_bytes mcmp.tokens_file] []" {
		t.Errorf("changed %v, needs restart %v", changed, restart)
	}
	wantResponse(http.StatusRequestEntityTooLarge, "")
}
