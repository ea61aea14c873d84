package server

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// A trustFixture is a Server whose traffic, MCMP and admin listeners require client certificates.
type trustFixture struct {
	*fixture
	caFile, crlFile string
}

func newTrustFixture(t *testing.T, cas, crl []byte) *trustFixture {
	own := writeCertificate(t, t.TempDir(), "own", "localhost")
	f := &trustFixture{caFile: tempFile(t, string(cas)), crlFile: tempFile(t, string(crl))}
	var settings []string
	for _, section := range []string{"traffic.listeners[0].tls.", "mcmp.listeners[0].tls.", "admin.tls."} {
		settings = append(settings, section+"cert_file="+own.CertFile, section+"key_file="+own.KeyFile,
			section+"client_auth=require", section+"client_ca_file="+f.caFile, section+"client_crl_file="+f.crlFile)
	}
	f.fixture = newFixture(t, settings...)
	f.reloader = newReloader(f.Server, f.options.Reload)
	t.Cleanup(f.reloader.close)
	must(t, f.open())
	f.runTask(f.proxy.Run)
	f.runTask(f.mcmp.Run)
	f.runTask(f.admin.Run)
	return f
}

// replace writes a file, and lets the Server notice that.
func (f *trustFixture) replace(file string, content []byte) {
	must(f.t, os.WriteFile(file+".new", content, 0o600))
	must(f.t, os.Rename(file+".new", file))
	f.reloader.awaitTicks()
}

// A keptConn is a client's connection.
type keptConn struct {
	*tls.Conn
	name    string
	request func() error
}

// connect opens one connection for each listener and protocol.
func (f *trustFixture) connect(client testcert.Certificate, sessions tls.ClientSessionCache) (conns []keptConn) {
	for _, to := range []struct{ name, address, protocol, request string }{
		{"traffic", f.addresses.Traffic[0], "http/1.1", "GET /"},
		{"traffic", f.addresses.Traffic[0], "h2", ""},
		{"MCMP", f.addresses.MCMP[0], "http/1.1", "VERSION /"},
		{"admin", f.addresses.Admin, "http/1.1", "GET /health/live"},
		{"admin", f.addresses.Admin, "h2", ""},
	} {
		socket, err := net.Dial("tcp", to.address)
		must(f.t, err)
		f.t.Cleanup(func() { socket.Close() })
		socket.SetDeadline(time.Now().Add(testenv.Timeout))
		c := keptConn{name: to.name + " with " + to.protocol,
			Conn: tls.Client(socket, &tls.Config{InsecureSkipVerify: true, ServerName: to.name, NextProtos: []string{to.protocol},
				Certificates: []tls.Certificate{client.TLS}, ClientSessionCache: sessions})}
		if to.protocol == "h2" {
			c.request = requestWithHTTP2(c.Conn)
		} else {
			c.request = requestWithHTTP1(c.Conn, to.request)
		}
		conns = append(conns, c)
	}
	return conns
}

func requestWithHTTP1(c *tls.Conn, request string) func() error {
	r := bufio.NewReader(c)
	return func() error {
		io.WriteString(c, request+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
		return discardResponse(http.ReadResponse(r, nil))
	}
}

func requestWithHTTP2(c *tls.Conn) func() error {
	unused := c
	client := &http.Client{Transport: &http.Transport{ForceAttemptHTTP2: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
		if unused == nil {
			return nil, net.ErrClosed
		}
		unused = nil
		return c, nil
	}}}
	return func() error { return discardResponse(client.Get("https://localhost/health/live")) }
}

func discardResponse(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusForbidden {
		return errors.New(response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}

func (f *trustFixture) wantServed(conns []keptConn, want bool) {
	f.t.Helper()
	for _, c := range conns {
		if err := c.request(); (err == nil) != want {
			f.t.Errorf("%s: served is %t, want %t: %v", c.name, err == nil, want, err)
		}
	}
}

func TestChangedClientTrustClosesOnlyTheConnectionsThatItExcludes(t *testing.T) {
	ca, other := testcert.New("ca"), testcert.New("other")
	alice, bob, carol := ca.Issue("alice"), ca.Issue("bob"), other.Issue("carol")
	bundle, soon := slices.Concat(ca.CertPEM(), other.CertPEM()), time.Now().Add(time.Hour)
	f := newTrustFixture(t, bundle, ca.CRL(soon))
	sessions := tls.NewLRUClientSessionCache(0)
	kept, removed, revoked := f.connect(alice, nil), f.connect(carol, nil), f.connect(bob, sessions)
	f.wantServed(slices.Concat(kept, removed, revoked), true)
	resumed := f.connect(bob, sessions)
	f.wantServed(resumed, true)
	if !slices.ContainsFunc(resumed, func(c keptConn) bool { return c.ConnectionState().DidResume }) {
		t.Error("no session was resumed")
	}
	revoked = append(revoked, resumed...)

	_, err := f.reloader.reload()
	must(t, err)
	f.replace(f.crlFile, ca.CRL(time.Now().Add(-time.Hour)))
	f.replace(f.crlFile, ca.CRL(soon, alice.Serial())[:200])
	f.replace(f.crlFile, ca.CRL(soon.Add(time.Minute)))
	f.replace(f.caFile, nil)
	f.replace(f.caFile, bundle[:len(bundle)-100])
	f.replace(f.caFile, slices.Concat(bundle, testcert.New("added").CertPEM()))
	f.wantServed(slices.Concat(kept, removed, revoked), true)
	f.wantLogged("CA file is incomplete", 1)
	f.wantLogged("client connections closed", 0)

	f.replace(f.crlFile, ca.CRL(soon, bob.Serial()))
	f.wantLogged(`connections=10 reason="the client certificate is revoked"`, 1)
	f.wantServed(revoked, false)
	f.wantServed(f.connect(bob, sessions), false)
	f.wantServed(slices.Concat(kept, removed), true)

	must(t, os.WriteFile(f.caFile, ca.CertPEM(), 0o600))
	_, err = f.reloader.reload()
	must(t, err)
	f.wantLogged(`connections=5 reason="the CA of the client certificate is no longer trusted"`, 1)
	f.wantServed(removed, false)
	f.wantServed(kept, true)
}

func TestHandshakeThatOutlastsARevocationIsNotServed(t *testing.T) {
	ca := testcert.New("ca")
	alice, soon := ca.Issue("alice"), time.Now().Add(time.Hour)
	f := newTrustFixture(t, ca.CertPEM(), ca.CRL(soon))
	for _, address := range []string{f.addresses.Traffic[0], f.addresses.MCMP[0], f.addresses.Admin} {
		f.replace(f.crlFile, ca.CRL(soon))
		c, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				f.replace(f.crlFile, ca.CRL(soon, alice.Serial()))
				return &alice.TLS, nil
			}})
		must(t, err)
		c.SetDeadline(time.Now().Add(testenv.Timeout))
		if requestWithHTTP1(c, "GET /health/live")() == nil {
			t.Errorf("%s has responded", address)
		}
		c.Close()
	}
}
