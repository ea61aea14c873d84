//go:build e2e || check

// Package acmecluster runs clusters of real quorate processes that order certificates from the CA
// of the package acmetest.
package acmecluster

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/acmetest"
	"github.com/quorate/quorate/test/e2ekit"
)

// Host is the name for which Settings orders a certificate.
const Host = "shop.example.test"

// A Cluster is a cluster whose replicas have a second listener with tls.acme, and receive the
// validation requests of a CA in turn.
type Cluster struct {
	*e2ekit.Cluster
	CA     *acmetest.CA
	Secure []string // addresses of the TLS listeners
}

// Settings returns the shared settings that order a certificate for Host.
func Settings(ca *acmetest.CA, more ...string) []string {
	return append([]string{"shared.acme.directory=" + ca.Directory, "shared.acme.hosts=" + Host,
		"shared.acme.email=ops@example.test", "shared.acme.accept_terms=true"}, more...)
}

// Start starts the replicas with the given settings, and waits until the cluster can store orders.
func Start(t *testing.T, ca *acmetest.CA, replicas int, set ...string) *Cluster {
	t.Helper()
	c := &Cluster{CA: ca, Cluster: e2ekit.NewCluster(t, localcluster.Config{Replicas: replicas, Set: append(set, "acme.ca_file="+ca.CAFile)})}
	if replicas == 1 { // a standalone replica has no cluster secret
		c.Set = append(c.Set, "acme.key_file="+c.Secret)
	}
	for _, r := range c.Replicas {
		address := e2ekit.FreeAddress(t)
		c.Secure = append(c.Secure, address)
		r.Command = func(cmd *exec.Cmd) {
			cmd.Args = append(cmd.Args, "--set", "traffic.listeners[1].address="+address, "--set", "traffic.listeners[1].tls.acme=true")
		}
	}
	plain, _ := c.Addresses()
	ca.HTTP.SetTargets(plain...)
	ca.TLS.SetTargets(c.Secure...)
	c.StartAll()
	c.AwaitLogLines("log version raised", 1, 0)
	return c
}

// Served returns the verified certificate that replica i presents for Host.
func (c *Cluster) Served(i int) (*x509.Certificate, error) { return c.ServedFor(i, Host) }

// ServedFor is like Served, for any host.
func (c *Cluster) ServedFor(i int, host string) (*x509.Certificate, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: e2ekit.Timeout}, "tcp", c.Secure[i], &tls.Config{ServerName: host, RootCAs: c.CA.Roots})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0], nil
}

// AwaitCertificate waits until all running replicas serve the same certificate, other than the old
// one, which can be nil.
func (c *Cluster) AwaitCertificate(old *x509.Certificate) (cert *x509.Certificate) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "a new certificate on all replicas", func() error {
		cert = nil
		for i, r := range c.Replicas {
			if !r.Running() {
				continue
			}
			got, err := c.Served(i)
			if err != nil {
				return err
			}
			if got.Equal(old) || (cert != nil && !got.Equal(cert)) {
				return fmt.Errorf("%s serves the serial number %x", r.Name, got.SerialNumber)
			}
			cert = got
		}
		return nil
	})
	return cert
}

// CheckServes fails the test unless replica i serves the given certificate.
func (c *Cluster) CheckServes(i int, want *x509.Certificate) {
	c.T.Helper()
	if got, err := c.Served(i); err != nil || !got.Equal(want) {
		c.T.Errorf("%s does not serve the certificate %x: %v", c.Replicas[i].Name, want.SerialNumber, err)
	}
}

// AwaitError waits until the first replica reports an error with the given text for Host.
func (c *Cluster) AwaitError(text string) (cert api.Certificate) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, "the error "+text, func() error {
		cert = c.Status(0).Certificates[0]
		if !strings.Contains(cert.Error, text) {
			return fmt.Errorf("%+v", cert)
		}
		return nil
	})
	return cert
}

// MustRun runs a command against the first replica, and checks that its output, with any line
// breaks removed, contains the wanted text.
func (c *Cluster) MustRun(want string, args ...string) {
	c.T.Helper()
	if code, out, errors := c.RunCLI(0, args...); code != 0 || !strings.Contains(strings.Join(strings.Fields(out+errors), " "), want) {
		c.T.Fatalf("%v: exit code %d, want %q in:\n%s%s", args, code, want, out, errors)
	}
}

// Reload sends SIGHUP to replica i, and returns the next log line with the given message.
func (c *Cluster) Reload(i int, message string) map[string]any {
	c.T.Helper()
	before := len(c.LogLines(i, message))
	c.Must(c.Replicas[i].Process().Signal(syscall.SIGHUP))
	c.AwaitLogLines(message, before+1, i)
	return c.LogLines(i, message)[before]
}

// AwaitLogLines waits until the given replicas have logged a message n times in total.
func (c *Cluster) AwaitLogLines(message string, n int, replicas ...int) {
	c.T.Helper()
	e2ekit.WaitFor(c.T, e2ekit.Timeout, message, func() error {
		count := 0
		for _, i := range replicas {
			count += len(c.LogLines(i, message))
		}
		if count < n {
			return fmt.Errorf("logged %d of %d times", count, n)
		}
		return nil
	})
}
