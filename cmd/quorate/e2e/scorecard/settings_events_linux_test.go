//go:build check

package scorecard

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/testcert"
)

const (
	tlsPort = 8443
	// changeTime is the time in which a new setting or certificate must take effect on all load balancers.
	changeTime = 4 * time.Second
)

var settingsEvents = []event{
	{name: "host-name-added", title: "A declared site gets another host name", since: "0.7.0", isOnlyQuorate: true,
		prepare: withDeclaredSite, happen: (*shop).addHostName, goals: unnoticed, expectedStatus: alwaysHealthy},
	{name: "certificate-renewed", title: "The certificate's files are renewed",
		prepare: withTLS, happen: (*shop).renewCertificate, goals: unnoticed},
	{name: "rule-reverted", title: "A rule is applied and reverted",
		prepare: withTwoWorkers, happen: (*shop).applyAndRevertRule, goals: unnoticed, expectedStatus: alwaysHealthy},
	{name: "quiet", title: "Five minutes with a monitor, a scanner and a few application errors",
		prepare: withTwoWorkers, happen: (*shop).stayQuiet, goals: unnoticed, expectedStatus: alwaysHealthy},
}

// applySettings applies the lines of a shared section in each cluster.
func (s *shop) applySettings(lines string) {
	file := filepath.Join(s.t.TempDir(), "shared.yaml")
	s.must(os.WriteFile(file, []byte("shared:\n"+lines), 0o600))
	s.runCommand("config", "apply", file)
}

func declareSite(hosts ...string) string {
	return fmt.Sprintf("  sites: [{hosts: [%s], balancer: shop}]\n", strings.Join(hosts, ", "))
}

func withDeclaredSite(s *shop) {
	withTwoWorkers(s)
	s.appliedSettings = declareSite(shopSite)
	for _, w := range s.workers {
		w.options = []string{"-Dbalancer=shop"}
	}
}

func (s *shop) addHostName() {
	request := s.sessionRequest()
	request.Host = "www." + shopSite
	s.applySettings(declareSite(shopSite, request.Host))
	time.Sleep(changeTime)
	s.probeAll("", request)
	time.Sleep(returnTime)
}

// A certificate is the server certificate of all load balancers.
type certificate struct {
	authority  testcert.Certificate
	current    testcert.Certificate
	dir        string
	bundleFile string // the certificate and its key, for HAProxy
}

// issue writes a new certificate, and returns the files for quorate.
func (c *certificate) issue(s *shop) (certFile, keyFile string) {
	c.current = c.authority.IssueUntil(time.Now().AddDate(0, 3, 0), shopSite)
	certFile, keyFile, err := c.current.Write(c.dir, "shop")
	s.must(err, os.WriteFile(c.bundleFile, slices.Concat(c.current.CertPEM(), c.current.KeyPEM()), 0o600))
	return certFile, keyFile
}

func withTLS(s *shop) {
	withTwoWorkers(s)
	dir := s.t.TempDir()
	s.certificate = &certificate{authority: testcert.New("authority"), dir: dir, bundleFile: filepath.Join(dir, "bundle.pem")}
	certFile, keyFile := s.certificate.issue(s)
	s.settings = []string{
		fmt.Sprint("traffic.listeners[1].address=:", tlsPort),
		"traffic.listeners[1].tls.cert_file=" + certFile,
		"traffic.listeners[1].tls.key_file=" + keyFile,
	}
}

func (s *shop) renewCertificate() {
	s.certificate.issue(s)
	s.haproxy.reloadAll()
	time.Sleep(changeTime)
	for _, c := range s.columns {
		for _, address := range c.addresses {
			c.recordAction("a handshake with "+address, time.Now(), s.checkCertificate(address))
		}
	}
	time.Sleep(checkInterval)
}

// checkCertificate returns an error unless a load balancer has the current certificate.
func (s *shop) checkCertificate(address string) error {
	conn, err := tls.Dial("tcp", address, s.clientTLS())
	if err != nil {
		return err
	}
	defer conn.Close()
	if !conn.ConnectionState().PeerCertificates[0].Equal(s.certificate.current.TLS.Leaf) {
		return errors.New("it has the old certificate")
	}
	return nil
}

func (s *shop) applyAndRevertRule() {
	wantHeader := func(want string) {
		s.haproxy.reloadAll()
		time.Sleep(changeTime)
		request := s.sessionRequest()
		request.Check = func(r loadgen.Record) error {
			if got := r.Header.Get("X-Rule"); got != want {
				return fmt.Errorf("X-Rule is %q, want %q", got, want)
			}
			return nil
		}
		s.probeAll("", request)
	}
	before := time.Now().Add(-leadIn).UTC().Format(time.RFC3339) // a time stands for its whole second
	s.applySettings("  rules: [{response_headers: {set: {X-Rule: applied}}}]\n")
	s.haproxy.rules = " http-response set-header X-Rule applied\n"
	wantHeader("applied")
	s.runCommand("config", "revert", "--to", before, "--yes")
	s.haproxy.rules = ""
	wantHeader("")
	time.Sleep(checkInterval)
}

// stayQuiet adds requests that are not counted. They must not affect the others, or the status.
func (s *shop) stayQuiet() {
	const (
		lasts    = 5 * time.Minute
		interval = 10 * time.Second
	)
	scanned := []string{"/.env", "/wp-login.php", "/cgi-bin/test", "/manager/html", "/.git/config"}
	for round := range int(lasts / interval) {
		paths := append([]string{"/shop/health"}, scanned...)
		if round%3 == 0 {
			paths = append(paths, "/shop/slow?ms=many") // the application throws an exception
		}
		for _, c := range s.columns {
			for _, path := range paths {
				s.probe(c.addresses[round%len(c.addresses)], "", loadgen.Request{Host: shopSite, Path: path}, patience)
			}
		}
		time.Sleep(interval)
	}
}
