//go:build e2e

package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// getOverTLS sends a request on a new connection, and returns the status and whether the session
// was resumed.
func getOverTLS(address string, conf *tls.Config) (status int, resumed bool, err error) {
	client := &http.Client{Timeout: e2ekit.Timeout, Transport: &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}}
	resp, err := client.Get("https://" + address + "/")
	if err != nil {
		return 0, false, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, resp.TLS.DidResume, err
}

// frozenSessionCache keeps the first session, so that each connection presents the same ticket.
type frozenSessionCache struct{ session *tls.ClientSessionState }

func (c *frozenSessionCache) Get(string) (*tls.ClientSessionState, bool) {
	return c.session, c.session != nil
}

func (c *frozenSessionCache) Put(_ string, s *tls.ClientSessionState) {
	if c.session == nil {
		c.session = s
	}
}

// sessionClients returns a TLS 1.2 and a TLS 1.3 client that have a session with the address.
func sessionClients(t *testing.T, address string, certs ...tls.Certificate) (clients []*tls.Config) {
	t.Helper()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		conf := &tls.Config{ServerName: "shop.example", InsecureSkipVerify: true, MaxVersion: version, Certificates: certs, ClientSessionCache: &frozenSessionCache{}}
		if _, _, err := getOverTLS(address, conf); err != nil {
			t.Fatal(err)
		}
		clients = append(clients, conf)
	}
	return clients
}

func TestTLSSessionResumesOnEveryReplica(t *testing.T) {
	t.Parallel()
	cert, key := e2ekit.WriteCertificate(t, "shop.example")
	c := e2ekit.NewCluster(t, localcluster.Config{Set: []string{"traffic.listeners[1].tls.cert_file=" + cert, "traffic.listeners[1].tls.key_file=" + key}})
	var addresses []string
	for _, r := range c.Replicas {
		address := e2ekit.FreeAddress(t)
		addresses = append(addresses, address)
		r.Command = func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args, "--set", "traffic.listeners[1].address="+address) }
	}
	c.StartAll()
	clients := sessionClients(t, addresses[0])
	awaitResumption := func() {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, "resumption on every replica", func() error {
			for i, address := range addresses {
				for _, conf := range clients {
					if _, resumed, err := getOverTLS(address, conf); !resumed {
						return fmt.Errorf("replica %d, %s: not resumed: %v", i, tls.VersionName(conf.MaxVersion), err)
					}
				}
			}
			return nil
		})
	}
	awaitResumption()
	for i := range c.Replicas { // the rolling restart includes the leader and the issuer of the tickets
		c.KillReplica(i)
		c.StartReplica(i)
		awaitResumption()
	}
}

// Each listener applies its own CAs and CRLs to full handshakes and to resumed sessions.
func TestClientCertificatesAreCheckedOnResumption(t *testing.T) {
	t.Parallel()
	ca, dir := testcert.New("ours"), t.TempDir()
	alice, crlDir := ca.Issue("alice"), t.TempDir()
	caFile, _, _ := ca.Write(dir, "ours")
	otherCAFile, _, _ := testcert.New("theirs").Write(dir, "theirs")
	cert, key := e2ekit.WriteCertificate(t, "shop.example")
	set := []string{"shared.rules[0].client_certificate=required"}
	listen := func(i int, keys ...string) string {
		address, prefix := e2ekit.FreeAddress(t), fmt.Sprintf("traffic.listeners[%d].", i)
		set = append(set, prefix+"address="+address)
		for _, k := range append(keys, "cert_file="+cert, "key_file="+key) {
			set = append(set, prefix+"tls."+k)
		}
		return address
	}
	required := listen(1, "client_auth=require", "client_ca_file="+caFile, "client_crl_dir="+crlDir)
	optional := listen(2, "client_auth=request", "client_ca_dir="+dir, "client_crl_dir="+crlDir)
	otherCA := listen(3, "client_auth=require", "client_ca_file="+otherCAFile)
	otherName := listen(4, "client_auth=require", "client_ca_file="+caFile, "client_names=bob")
	public := listen(5, "cipher_suites=ECDHE-ECDSA-AES256-GCM-SHA384", "curves=P-256")
	noTickets := listen(6, "session_tickets=false")
	c := e2ekit.NewCluster(t, localcluster.Config{Replicas: 1, Set: set})
	c.WriteFile(filepath.Join(crlDir, "1.crl"), string(ca.CRL(time.Now().Add(time.Hour))))
	c.StartAll()
	c.StartWorker("w1", "/")

	const handshakeFails = 0
	want := func(what string, clients []*tls.Config, address string, wantStatus int, wantResumed bool) {
		t.Helper()
		for _, conf := range clients {
			if status, resumed, err := getOverTLS(address, conf); status != wantStatus || resumed != wantResumed {
				t.Errorf("%s, %s: status %d, resumed %t, error %v", what, tls.VersionName(conf.MaxVersion), status, resumed, err)
			}
		}
	}
	onRequired, onOptional := sessionClients(t, required, alice.TLS), sessionClients(t, optional, alice.TLS)
	want("require", onRequired, required, 200, true)
	want("request", onOptional, optional, 200, true)
	want("another CA", onRequired, otherCA, handshakeFails, false)
	want("another name", onRequired, otherName, handshakeFails, false)
	want("anonymous session", sessionClients(t, public), required, handshakeFails, false)
	want("session without client_auth", sessionClients(t, public, alice.TLS), optional, 200, false)
	want("no tickets", sessionClients(t, noTickets), noTickets, 403, false)
	for _, conf := range []*tls.Config{{CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}, {CurvePreferences: []tls.CurveID{tls.X25519}}} {
		conf.InsecureSkipVerify, conf.MaxVersion = true, tls.VersionTLS12
		want("excluded by the policy", []*tls.Config{conf}, public, handshakeFails, false)
	}

	c.WriteFile(filepath.Join(crlDir, "2.crl"), string(ca.CRL(time.Now().Add(90*time.Minute), alice.Serial())))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the reload of the CRL", func() error {
		if status, _, _ := getOverTLS(optional, onOptional[0]); status != 403 {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
	want("revoked", onRequired, required, handshakeFails, false)
	want("revoked", onOptional, optional, 403, true)
	want("not revoked", sessionClients(t, required, ca.Issue("carol").TLS), required, 200, true)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the count of revoked certificates", func() error {
		if n := c.Metric(0, "quorate_tls_handshake_failures_total", required, "client_cert_revoked"); n != 2 {
			return fmt.Errorf("%v, want 2", n)
		}
		return nil
	})

	for _, name := range []string{"1.crl", "2.crl"} {
		c.WriteFile(filepath.Join(crlDir, name), string(ca.CRL(time.Now().Add(-time.Minute))))
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the report of the expired CRL", func() error {
		if problems := fmt.Sprint(c.Status(0).Problems); !strings.Contains(problems, "2.crl expired") {
			return fmt.Errorf("problems: %s", problems)
		}
		return nil
	})
	want("expired CRL", onRequired, required, handshakeFails, false)
}
