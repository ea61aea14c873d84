//go:build e2e

package e2e

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// A listener with optional client certificates also serves clients whose certificate is invalid,
// except on paths that require one. The access log reports why the certificate was rejected.
func TestInvalidClientCertificateIsRefusedOnlyWhereRequired(t *testing.T) {
	t.Parallel()
	ca, secured := testcert.New("authority"), e2ekit.FreeAddress(t)
	caFile, _, err := ca.Write(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	cert, key := e2ekit.WriteCertificate(t, "shop.example")
	const listener = "traffic.listeners[1]."
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: []string{
		listener + "address=" + secured, listener + "tls.cert_file=" + cert, listener + "tls.key_file=" + key,
		listener + "tls.client_auth=request", listener + "tls.client_ca_file=" + caFile,
		"shared.rules[0].path_prefix=/admin", "shared.rules[0].client_certificate=required",
	}})
	c.StartAll()
	c.StartWorker("w1", "/")
	for i, x := range []struct {
		who    testcert.Certificate
		status int // expected response status for /admin
		reason string
	}{
		{ca.Issue("alice"), 200, ""},
		{testcert.New("stranger"), 403, "unknown authority"},
		{ca.IssueUntil(time.Now().Add(-time.Hour), "bob"), 403, "expired"},
	} {
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &x.who.TLS, nil }}}
		for path, want := range map[string]int{fmt.Sprintf("/%d", i): 200, fmt.Sprintf("/admin/%d", i): x.status} {
			resp, err := (&http.Client{Transport: transport, Timeout: e2ekit.Timeout}).Get("https://" + secured + path)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s: %s, want %d", path, resp.Status, want)
			}
			if reason, _ := waitAccessLog(c, path)["error"].(string); (want == 403 && !strings.Contains(reason, "shared.rules[0] requires: x509: ")) || (want == 403 && !strings.Contains(reason, x.reason)) {
				t.Errorf("%s: the access log says %q, want %s", path, reason, x.reason)
			}
		}
		transport.CloseIdleConnections()
	}
}
