package listenertls

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math/big"
	"net"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
	"github.com/quorate/quorate/test/testenv"
)

// handshakeInMemory returns the client's view of a handshake.
func handshakeInMemory(tb testing.TB, server, client *tls.Config) tls.ConnectionState {
	tb.Helper()
	a, b := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer a.Close()
		tls.Server(a, server).Handshake() // ignore the error; the client's handshake reports it too
	}()
	client.InsecureSkipVerify = true
	conn := tls.Client(b, client)
	err := conn.Handshake()
	b.Close()
	<-done
	if err != nil {
		tb.Fatalf("handshake for %q: %v", client.ServerName, err)
	}
	return conn.ConnectionState()
}

func TestExactCertificateBeforeWildcard(t *testing.T) {
	s := newCertFixture(t)
	wild, exact, later := s.writeCert("wild", "*.shop.example"), s.writeCert("exact", "Pay.shop.example"), s.writeCert("later", "pay.shop.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{wild, exact, later}}, &tls.Config{})
	s.wantPresented(address, "pay.shop.example", exact)
	s.wantPresented(address, "PAY.shop.example", exact)
	s.wantPresented(address, "www.shop.example", wild)
}

func TestCertificateByKeyType(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"shop.example", "*.shop.example"}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	index := certificateIndex{}
	index.add(testcert.New("shop.example", "pay.shop.example").TLS)
	index.add(tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf})
	for _, name := range []string{"shop.example", "pay.shop.example", "unknown.example", ""} {
		for suite, want := range map[uint16]x509.PublicKeyAlgorithm{
			tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256:   x509.RSA,
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: x509.ECDSA,
		} {
			state := handshakeInMemory(t, &tls.Config{GetCertificate: index.get},
				&tls.Config{ServerName: name, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}})
			if got := state.PeerCertificates[0].PublicKeyAlgorithm; got != want {
				t.Errorf("%q: got the %v certificate, want %v", name, got, want)
			}
		}
	}
}

// manyCertificates returns a listener with certificates for host0.example to host<n-1>.example.
func manyCertificates(tb testing.TB, n int) (*Certificates, *tls.Config) {
	tb.Helper()
	dir, ca := tb.TempDir(), testcert.New("ca")
	var files tlsFiles
	for i := range n {
		name := fmt.Sprintf("host%d.example", i)
		cert, key, err := ca.Issue(name, "www."+name).Write(dir, name)
		if err != nil {
			tb.Fatal(err)
		}
		files.pairs = append(files.pairs, config.Certificate{CertFile: cert, KeyFile: key})
	}
	c := New(slog.New(slog.DiscardHandler))
	server, err := c.addListener("traffic.listeners[0].tls", files, &tls.Config{SessionTicketsDisabled: true})
	if err != nil {
		tb.Fatal(err)
	}
	return c, server
}

// A handshake must not try every certificate. Each attempt allocates, so the test uses allocations
// as a measure of the number tried.
func TestCertificateLookupDoesNotScan(t *testing.T) {
	testenv.SkipIfShort(t)
	const n = 300
	_, server := manyCertificates(t, n)
	allocations := func(name string) float64 {
		return testing.AllocsPerRun(5, func() { handshakeInMemory(t, server, &tls.Config{ServerName: name}) })
	}
	first := allocations("host0.example")
	for _, name := range []string{fmt.Sprintf("host%d.example", n-1), "unknown.example"} {
		if got := allocations(name); got > first+n/2 {
			t.Errorf("%s: %.0f allocations, compared with %.0f for the first certificate", name, got, first)
		}
	}
}

func TestALPNOffersHTTP10(t *testing.T) {
	s := newCertFixture(t)
	pair := s.writeCert("admin", "localhost")
	conf := &config.Config{Admin: config.Admin{TLS: config.AdminTLS{CertFile: pair.CertFile, KeyFile: pair.KeyFile}}}
	server, err := s.Listener(conf, "admin.tls", config.TLS{MinVersion: "1.2"}, "h2", "http/1.1")
	if err != nil {
		t.Fatal(err)
	}
	for want, offered := range map[string][]string{"http/1.0": {"http/1.0"}, "http/1.1": {"http/1.0", "http/1.1"}, "h2": {"http/1.0", "h2"}} {
		if got := handshakeInMemory(t, server, &tls.Config{NextProtos: offered}).NegotiatedProtocol; got != want {
			t.Errorf("offered %v: negotiated %q, want %q", offered, got, want)
		}
	}
}

func BenchmarkTwoThousandCertificates(b *testing.B) {
	c, server := manyCertificates(b, 2000)
	for _, x := range [][2]string{{"first", "host0.example"}, {"last", "host1999.example"}} {
		b.Run("handshake-"+x[0], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				handshakeInMemory(b, server, &tls.Config{ServerName: x[1]})
			}
		})
	}
	b.Run("file-watch", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			c.Reload(true)
		}
	})
}
