//go:build check

package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

func TestCheckConsoleFollowsAnACMECertificate(t *testing.T) {
	t.Parallel()
	const host = "shop.example.test"
	ca := acmetest.Start(t, acmetest.Options{})
	// pauseOrders keeps the CA from accepting orders until its result is called.
	pauseOrders := func() (resume func()) {
		resumed := make(chan struct{})
		ca.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasPrefix(r.URL.Path, acmetest.NewOrderPath) {
				select {
				case <-resumed:
				case <-t.Context().Done():
				}
			}
			return false
		})
		return func() { close(resumed) }
	}
	secure := e2ekit.FreeAddress(t)
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1})
	c.Set = append(c.Set, "acme.ca_file="+ca.CAFile, "acme.key_file="+c.Secret,
		"traffic.listeners[1].address="+secure, "traffic.listeners[1].tls.acme=true",
		"shared.acme.directory="+ca.Directory, "shared.acme.hosts="+host, "shared.acme.accept_terms=true")
	ca.HTTP.SetTargets(c.Replicas[0].Traffic)
	ca.TLS.SetTargets(secure)
	resume := pauseOrders()
	c.StartAll()
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/certificates")
	b.waitRow(host, "pending", "Not issued yet")
	resume()
	b.waitRow(host, "valid", "Pebble", "ACME")
	b.audit("certificate-valid")

	resume = pauseOrders()
	c.Must(expectOutput(c, 0, host, "certificates", "renew", host))
	b.waitRow(host, "renewing")
	b.saveScreenshot("certificate-renewing", chromedp.CaptureScreenshot())
	resume()
	b.waitRow(host, "valid")
}

func TestCheckConsoleShowsAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	now := time.Now()
	certFile, keyFile, err := testcert.NewBetween(now.Add(-48*time.Hour), now.Add(-time.Hour), "old.example").Write(t.TempDir(), "old")
	if err != nil {
		t.Fatal(err)
	}
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{"traffic.listeners[1].address=" + e2ekit.FreeAddress(t),
		"traffic.listeners[1].tls.cert_file=" + certFile, "traffic.listeners[1].tls.key_file=" + keyFile}})
	c.StartReplica(0)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to be ready", func() error { return c.CheckReady(0) })
	b := startBrowser(t)
	b.open(c.Replicas[0].Admin, "/certificates")
	b.waitRow("old.example", "expired", "Manual", certFile)
	b.audit("certificate-expired")
	b.click("Overview")
	b.waitText("Some clients are not being served", certFile+" of lb1 has expired")
}
