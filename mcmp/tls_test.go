package mcmp

import (
	"bufio"
	"crypto/tls"
	"net/netip"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

func TestClientCertificatesAndNamesAreChecked(t *testing.T) {
	ca := testcert.New("ca")
	server, worker, stranger := ca.Issue("127.0.0.1"), ca.Issue("worker1"), ca.Issue("stranger")
	forged := testcert.New("ca2").Issue("worker1")

	for _, c := range []struct {
		what   string
		auth   tls.ClientAuthType
		names  []string
		nets   []netip.Prefix
		cert   *testcert.Certificate
		status int // 0 if the connection must fail
	}{
		{what: "none", auth: tls.NoClientCert, status: 200},
		{what: "requested, none given", auth: tls.VerifyClientCertIfGiven, names: []string{"worker1"}, status: 200},
		{what: "requested, wrong name", auth: tls.VerifyClientCertIfGiven, names: []string{"worker1"}, cert: &stranger, status: 403},
		{what: "required, none given", auth: tls.RequireAndVerifyClientCert},
		{what: "required, other CA", auth: tls.RequireAndVerifyClientCert, cert: &forged},
		{what: "required", auth: tls.RequireAndVerifyClientCert, cert: &stranger, status: 200},
		{what: "required, right name", auth: tls.RequireAndVerifyClientCert, names: []string{"x", "WORKER1"}, cert: &worker, status: 200},
		{what: "required, wrong name", auth: tls.RequireAndVerifyClientCert, names: []string{"worker1"}, cert: &stranger, status: 403},
		{what: "right name, wrong network", auth: tls.RequireAndVerifyClientCert, names: []string{"worker1"}, nets: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, cert: &worker, status: 403},
	} {
		r := newTestServer(t, func(_ *testServer, cfg *Config) {
			l := &cfg.Listeners[0]
			l.TLS = &tls.Config{Certificates: []tls.Certificate{server.TLS}, ClientCAs: ca.Pool(), ClientAuth: c.auth, MinVersion: tls.VersionTLS12}
			l.ClientNames, l.Allowed = c.names, c.nets
		})
		cfg := &tls.Config{RootCAs: ca.Pool()}
		if c.cert != nil {
			cfg.Certificates = []tls.Certificate{c.cert.TLS}
		}
		nc, err := tls.Dial("tcp", r.addr, cfg)
		if err != nil {
			t.Fatalf("%s: %v", c.what, err)
		}
		nc.SetDeadline(time.Now().Add(20 * time.Second))
		l := &workerConn{Conn: nc, t: t, r: bufio.NewReader(nc)}
		l.writeRaw("VERSION / HTTP/1.1\r\nHost: 127.0.0.1:6666\r\n\r\n")
		a, err := readTestReply(l.r, "VERSION")
		if (err == nil) != (c.status != 0) || a.status != c.status {
			t.Errorf("%s: %v, %v", c.what, a, err)
		}
		nc.Close()
	}
}

// A client that does not use TLS is disconnected within the request timeout.
func TestTLSPlain(t *testing.T) {
	ca := testcert.New("lb")
	r := newTestServer(t, func(_ *testServer, c *Config) {
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{ca.TLS}}
	})
	c := r.dial(t)
	defer c.Close()
	c.writeRaw("INFO / HTTP/1.1\r\nHost: h\r\n\r\n")
	if _, err := readTestReply(c.r, "INFO"); err == nil {
		t.Error("answered in clear")
	}
	testenv.Eventually(t, "the failed handshake is logged", func() bool { return r.logs.count("type=handshake") == 1 })
}

// If only one side uses TLS, the log explains which setting to change.
func TestTLSMismatch(t *testing.T) {
	ca := testcert.New("lb")
	secure := newTestServer(t, func(_ *testServer, c *Config) {
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{ca.TLS}}
	})
	c := secure.dial(t)
	defer c.Close()
	c.writeRaw("CONFIG / HTTP/1.1\r\nHost: h\r\n\r\n")
	testenv.Eventually(t, "plain HTTP is explained", func() bool { return secure.logs.count("enable TLS on the worker") == 1 })

	plain := newTestServer(t, nil)
	if nc, err := tls.Dial("tcp", plain.addr, &tls.Config{InsecureSkipVerify: true}); err == nil {
		nc.Close()
		t.Error("a plain port speaks TLS")
	}
	testenv.Eventually(t, "TLS is explained", func() bool { return plain.logs.count("set tls in mcmp.listeners") == 1 })
}
