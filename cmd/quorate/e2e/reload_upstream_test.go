//go:build e2e

package e2e

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testcert"
)

// A reload under load replaces the client certificate for workers, and an invalid file changes
// nothing.
func TestReloadUpstreamCertificate(t *testing.T) {
	t.Parallel()
	dir, server := t.TempDir(), testcert.New("127.0.0.1")
	write := func(c testcert.Certificate, name string) (cert, key string) {
		cert, key, err := c.Write(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		return cert, key
	}
	worker := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.TLS.PeerCertificates[0].DNSNames[0])
	}))
	worker.TLS = &tls.Config{Certificates: []tls.Certificate{server.TLS}, ClientAuth: tls.RequireAnyClientCert}
	worker.StartTLS()
	defer worker.Close()
	ca, _ := write(server, "ca")
	cert, key := write(testcert.New("old.example"), "client")
	c, _, _ := e2ekit.StartStandalone(t, "upstream.tls.ca_file="+ca, "upstream.tls.cert_file="+cert, "upstream.tls.key_file="+key)
	if code, _, stderr := c.RunCLI(0, "workers", "add", "w1", "--url", worker.URL); code != 0 {
		t.Fatal(stderr)
	}
	post := func(want string) error {
		resp, err := http.Post("http://"+c.Replicas[0].Traffic, "text/plain", strings.NewReader("x"))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || !strings.HasSuffix(string(body), want) {
			return fmt.Errorf("got %s %q, want %q", resp.Status, body, want)
		}
		return nil
	}
	c.Must(post("old.example"))
	stop, failed := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			select {
			case <-stop:
				failed <- nil
				return
			default:
				if err := post(".example"); err != nil {
					failed <- err
					return
				}
			}
		}
	}()
	defer func() {
		close(stop)
		if err := <-failed; err != nil {
			t.Errorf("a request failed during a reload: %v", err)
		}
	}()

	for _, name := range []string{"a.example", "b.example", "new.example"} {
		before := len(c.LogLines(0, "certificate reloaded"))
		write(testcert.New(name), "client")
		changed, restart := reloadWith(c)
		isListed := slices.Contains(changed, any("upstream.tls.cert_file"))
		wasAutomatic := len(c.LogLines(0, "certificate reloaded")) > before // on a busy host, the signal can be late
		if isListed == wasAutomatic || len(restart) > 0 {
			t.Errorf("changed %v, needs_restart %v, reloaded automatically: %t", changed, restart, wasAutomatic)
		}
		c.Must(post(name))
	}

	c.ExpectedError = "not reloaded" // the configuration, and the file itself
	c.WriteFile(ca, "not a certificate")
	c.SignalReplica(syscall.SIGHUP)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the reload to fail", func() error {
		if !strings.Contains(fmt.Sprint(c.LogLines(0, "configuration not reloaded")), "upstream.tls") {
			return errors.New(c.LastLogLine(0))
		}
		return nil
	})
	c.Must(post("new.example"))
}
