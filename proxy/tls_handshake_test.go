package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/test/testcert"
)

func TestHandshakeFailuresAreCountedAndLoggedOnce(t *testing.T) {
	ca, log := testcert.New("ca"), &logBuffer{}
	r, address, _ := runTLS(t, func(c *Config) {
		conf := c.Listeners[1].TLS
		conf.ClientAuth, conf.ClientCAs, conf.CurvePreferences = tls.RequireAndVerifyClientCert, ca.Pool(), []tls.CurveID{tls.CurveP256}
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	})
	with := func(conf *tls.Config) func(net.Conn) {
		conf.InsecureSkipVerify = conf.ServerName == ""
		return func(c net.Conn) { tls.Client(c, conf).Handshake() }
	}
	presenting := func(c testcert.Certificate) func(net.Conn) {
		return with(&tls.Config{GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.TLS, nil }})
	}
	clients := map[string]func(net.Conn){
		"closed":              func(net.Conn) {},
		"not_tls":             func(c net.Conn) { io.WriteString(c, "GET / HTTP/1.1\r\n\r\n") },
		"version":             with(&tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}),
		"cipher_suite":        with(&tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}),
		"curve":               with(&tls.Config{CurvePreferences: []tls.CurveID{tls.X25519}}),
		"alpn":                with(&tls.Config{NextProtos: []string{"smtp"}}),
		"client_alert":        with(&tls.Config{ServerName: "other.example", RootCAs: x509.NewCertPool()}),
		"client_cert_missing": with(&tls.Config{}),
		"client_cert_invalid": presenting(testcert.New("stranger")),
		"client_cert_expired": presenting(ca.IssueUntil(time.Now().Add(-time.Hour), "bob")),
	}
	for i, reason := range handshakeReasons {
		if clients[reason.label] == nil {
			continue
		}
		for range 3 {
			c, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			clients[reason.label](c)
			c.(*net.TCPConn).CloseWrite()
			io.Copy(io.Discard, c) // the proxy closes the connection after it has reported the failure
			c.Close()
		}
		wantLines := 1
		if reason.label == reasonClosed {
			wantLines = 0
		}
		if n, lines := r.clients.listeners[1].handshakeFailures[i].count.Load(), strings.Count(log.String(), "reason="+reason.label); n != 3 || lines != wantLines {
			t.Errorf("%s: counted %d times and logged %d times, want 3 and %d:\n%s", reason.label, n, lines, wantLines, log)
		}
	}
}

var forgedCertHeaders = []string{"Client-Cert", "client_cert", "CLIENT-CERT_CHAIN", "SSL_CLIENT_CERT", "ssl-client-cert", "Ssl_Client-Escaped_Cert",
	"SSL_CLIENT_S_DN", "Ssl-Client-Verify", "SSL_CIPHER", "ssl-cipher-usekeysize", "SSL_SESSION_ID", "ssl_secure_protocol"}

func TestClientCertificateIsPassedToHTTPWorkers(t *testing.T) {
	ca := testcert.New("ca")
	alice := ca.Issue("alice")
	item := func(c testcert.Certificate) string {
		return ":" + base64.StdEncoding.EncodeToString(c.TLS.Leaf.Raw) + ":"
	}
	for format, want := range map[string][3]string{
		"none":          {},
		"rfc9440":       {item(alice)},
		"rfc9440_chain": {item(alice), item(ca)},
		"ssl":           {2: strings.Join(strings.Fields(string(alice.CertPEM())), " ")},
	} {
		r, address, client := runTLS(t, func(c *Config) {
			l := &c.Listeners[1]
			l.TLS.ClientAuth, l.ClientCAs, l.ClientCertHeaders, c.Underscores = tls.RequestClientCert, ca.Pool, format, true
		})
		w := startWorker(t, respondWithName("w1"))
		r.register("w1", w)
		for i, who := range []testcert.Certificate{alice, testcert.New("alice")} {
			transport := client.Transport.(*http.Transport).Clone()
			transport.TLSClientConfig.Certificates, transport.DisableKeepAlives = []tls.Certificate{who.TLS}, true
			req, _ := http.NewRequest("GET", "https://"+address+"/", nil)
			for _, name := range forgedCertHeaders {
				req.Header.Set(name, "forged")
			}
			resp, err := transport.RoundTrip(req)
			if err != nil || resp.ProtoMajor != 2 {
				t.Fatal(resp, err)
			}
			resp.Body.Close()
			q := w.requests()[i]
			if got := [3]string{q.header("Client-Cert"), q.header("Client-Cert-Chain"), q.header("SSL_CLIENT_CERT")}; got != want {
				t.Errorf("%s, client %d: %q, want %q", format, i, got, want)
			}
			for _, name := range forgedCertHeaders {
				if strings.Contains(q.header(name), "forged") {
					t.Errorf("%s: the client's %s header was forwarded", format, name)
				}
			}
			want = [3]string{} // the second certificate is invalid
		}
	}
}

func TestLoadBalancerCertificateIsNotPassedForAnonymousClient(t *testing.T) {
	ca := testcert.New("ca")
	r, address, client := runTLS(t, func(c *Config) {
		l := &c.Listeners[1]
		l.TLS.ClientAuth, l.ClientCAs, l.ClientCertHeaders = tls.RequestClientCert, ca.Pool, "rfc9440"
		c.TrustedProxies, c.TrustClientCertHeaders = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, true
	})
	w := startWorker(t, respondWithName("w1"))
	r.register("w1", w)
	client.Transport.(*http.Transport).TLSClientConfig.Certificates = []tls.Certificate{ca.Issue("front-end").TLS}
	resp, err := client.Get("https://" + address + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if got := w.requests()[0].header("Client-Cert"); got != "" {
		t.Errorf("the worker received the load balancer's certificate: %s", got)
	}
}

func TestClientCertificateHeadersNeedExplicitTrust(t *testing.T) {
	for _, c := range []struct{ proxy, setting, underscores bool }{{false, true, true}, {true, false, true}, {true, true, false}} {
		r := startProxy(t, func(conf *Config) {
			conf.TrustClientCertHeaders, conf.Underscores = c.setting, c.underscores
			if c.proxy {
				conf.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
			}
		})
		w := startWorker(t, respondWithName("w1"))
		r.register("w1", w)
		fields := strings.Join(forgedCertHeaders, ": forged\r\n") + ": forged\r\n"
		r.do("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+fields+"Ssl-Offloaded: 1\r\n\r\n").want(t, 200, "w1")
		q := w.requests()[0]
		for _, name := range forgedCertHeaders {
			if forwarded := q.header(name) != ""; forwarded != (c.proxy && c.setting) || q.header("Ssl-Offloaded") == "" {
				t.Errorf("%+v: %s forwarded: %t, or an unrelated header was dropped", c, name, forwarded)
			}
			if trailer := []byte(name); http1.TrailerAllowed(&http1.Field{Name: http1.Span{End: uint32(len(trailer))}}, trailer) {
				t.Errorf("%s is allowed as a trailer", name)
			}
		}
	}
}
