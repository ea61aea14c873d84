package listenertls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/testcert"
)

// testTimeout is generous, because tests must pass on a busy host.
const testTimeout = 60 * time.Second

// certFixture is a directory of certificates and a TLS server that presents them.
type certFixture struct {
	t   *testing.T
	dir string
	log *bytes.Buffer
	*Certificates
}

func newCertFixture(t *testing.T) *certFixture {
	log := &bytes.Buffer{}
	return &certFixture{t: t, dir: t.TempDir(), log: log, Certificates: New(slog.New(slog.NewTextHandler(log, nil)))}
}

// writeCert generates a certificate in the directory.
func (s *certFixture) writeCert(file string, names ...string) config.Certificate {
	s.t.Helper()
	certFile, keyFile, err := testcert.New(names...).Write(s.dir, file)
	if err != nil {
		s.t.Fatal(err)
	}
	return config.Certificate{CertFile: certFile, KeyFile: keyFile}
}

func (s *certFixture) replaceFile(file, text string) {
	s.t.Helper()
	if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		s.t.Fatal(err)
	}
}

// serve accepts TLS connections with a listener's configuration and returns the address.
func (s *certFixture) serve(files tlsFiles, base *tls.Config) (address string) {
	s.t.Helper()
	conf, err := s.addListener("traffic.listeners[0].tls", files, base)
	if err != nil {
		s.t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", conf)
	if err != nil {
		s.t.Fatal(err)
	}
	done := make(chan struct{})
	s.t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.SetDeadline(time.Now().Add(testTimeout))
			c.Write([]byte{'.'}) // runs the handshake; a TLS 1.3 client sees a rejection only when it reads
			c.Close()
		}
	}()
	return l.Addr().String()
}

// connect performs a handshake, and returns the server's certificate and whether the session was
// resumed.
func (s *certFixture) connect(address string, c *tls.Config) (leaf *x509.Certificate, resumed bool, err error) {
	c.InsecureSkipVerify = true
	conn, err := tls.Dial("tcp", address, c)
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testTimeout))
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		return nil, false, err
	}
	state := conn.ConnectionState()
	return state.PeerCertificates[0], state.DidResume, nil
}

func (s *certFixture) wantPresented(address, name string, k config.Certificate) {
	s.t.Helper()
	text, err := os.ReadFile(k.CertFile)
	if err != nil {
		s.t.Fatal(err)
	}
	want, _ := pem.Decode(text)
	leaf, _, err := s.connect(address, &tls.Config{ServerName: name})
	if err != nil {
		s.t.Fatal(err)
	}
	if !bytes.Equal(leaf.Raw, want.Bytes) {
		s.t.Errorf("%s was shown %s, serial %x, not %s", name, leaf.Subject.CommonName, leaf.SerialNumber, filepath.Base(k.CertFile))
	}
}

func (s *certFixture) wantLog(text string, n int) {
	s.t.Helper()
	if got := strings.Count(s.log.String(), text); got != n {
		s.t.Errorf("%q is %d times in the log, want %d:\n%s", text, got, n, s.log)
	}
}

func TestCertificateBySNI(t *testing.T) {
	s := newCertFixture(t)
	first, wild := s.writeCert("first", "first.example"), s.writeCert("wild", "*.wild.example", "other.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{first, wild}}, &tls.Config{})
	for name, want := range map[string]config.Certificate{
		"first.example": first, "a.wild.example": wild, "OTHER.example": wild,
		"wild.example": first, "unknown": first, "": first,
	} {
		s.wantPresented(address, name, want)
	}
}

func TestCertificateReloaded(t *testing.T) {
	s := newCertFixture(t)
	k, other := s.writeCert("a", "a.example"), s.writeCert("b", "b.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{k, other}}, &tls.Config{})

	s.Reload(true)
	s.wantLog("certificate reloaded", 0)
	s.writeCert("a", "a.example")
	s.Reload(true) // the first check does not load the file, which may still be incomplete
	s.wantLog("certificate reloaded", 0)
	s.Reload(true)
	s.wantLog("certificate reloaded", 1)
	s.wantLog("file="+k.CertFile+" not_after=", 1)
	s.wantPresented(address, "a.example", k)
	s.wantPresented(address, "b.example", other)
	s.Reload(true)
	s.wantLog("certificate reloaded", 1)

	s.writeCert("a", "a.example")
	s.Reload(false) // SIGHUP reloads immediately
	s.wantLog("certificate reloaded", 2)
	s.wantPresented(address, "a.example", k)

	// Replacing the file with identical contents does not log a reload.
	text, err := os.ReadFile(k.CertFile)
	if err != nil {
		t.Fatal(err)
	}
	s.replaceFile(k.CertFile, string(text))
	s.Reload(false)
	s.wantLog("certificate reloaded", 2)
}

func TestInvalidFileKeepsOldCertificate(t *testing.T) {
	s := newCertFixture(t)
	k, other := s.writeCert("a", "a.example"), s.writeCert("b", "b.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{k, other}}, &tls.Config{})
	good, err := os.ReadFile(k.CertFile)
	if err != nil {
		t.Fatal(err)
	}
	kept := config.Certificate{CertFile: filepath.Join(s.dir, "kept.pem")}
	s.replaceFile(kept.CertFile, string(good))
	stranger := string(testcert.New("a.example").CertPEM())
	for i, broken := range []string{"no certificate", "", stranger} {
		s.replaceFile(k.CertFile, broken)
		s.writeCert("b", "b.example") // other certificates are still reloaded
		for range 3 {
			s.Reload(true)
		}
		s.wantLog("level=ERROR msg=\"certificate not reloaded\" file="+k.CertFile, i+1)
		s.wantLog("certificate reloaded", i+1)
		s.wantPresented(address, "a.example", kept)
		s.wantPresented(address, "b.example", other)
	}
	if err := os.Remove(k.CertFile); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		s.Reload(true)
	}
	s.wantLog("certificate not reloaded", 4)
	s.wantPresented(address, "a.example", kept)
	s.writeCert("a", "a.example")
	s.Reload(false)
	s.wantPresented(address, "a.example", k)
}

// Sessions are resumed after a certificate renewal, with TLS 1.2 and 1.3.
func TestCertificateReloadKeepsSessions(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("a", "a.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{k}}, &tls.Config{MinVersion: tls.VersionTLS12})
	for _, v := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		client := &tls.Config{ServerName: "a.example", MaxVersion: v, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		for i := range 3 {
			_, resumed, err := s.connect(address, client)
			if err != nil || resumed != (i > 0) {
				t.Errorf("TLS %x, connection %d: resumed %v, %v", v, i, resumed, err)
			}
			s.writeCert("a", "a.example")
			s.Reload(false)
		}
	}
	s.wantLog("certificate reloaded", 6)
}

// A client certificate that the new CAs did not sign is rejected, even when resuming a session.
func TestClientCAsAreReloaded(t *testing.T) {
	s := newCertFixture(t)
	k, old, young := s.writeCert("a", "a.example"), s.writeCert("old", "old client"), s.writeCert("young", "young client")
	ca := filepath.Join(s.dir, "ca.pem")
	vouchFor := func(k config.Certificate) {
		text, err := os.ReadFile(k.CertFile)
		if err != nil {
			t.Fatal(err)
		}
		s.replaceFile(ca, string(text))
	}
	client := func(k config.Certificate, version uint16) *tls.Config {
		cert, err := tls.LoadX509KeyPair(k.CertFile, k.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		return &tls.Config{ServerName: "a.example", MaxVersion: version, Certificates: []tls.Certificate{cert}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	}
	vouchFor(old)
	address := s.serve(tlsFiles{pairs: []config.Certificate{k}, clients: config.ClientVerification{}.Source(ca)}, &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS12})
	var olds, youngs []*tls.Config
	for _, v := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		olds, youngs = append(olds, client(old, v)), append(youngs, client(young, v))
	}
	try := func(clients []*tls.Config, in bool) {
		t.Helper()
		for _, c := range clients {
			if _, _, err := s.connect(address, c); (err == nil) != in {
				t.Errorf("TLS %x: %v, want in: %v", c.MaxVersion, err, in)
			}
		}
	}
	try(olds, true)
	try(youngs, false)
	for _, c := range olds {
		if _, resumed, err := s.connect(address, c); err != nil || !resumed {
			t.Errorf("TLS %x: resumed %v, %v", c.MaxVersion, resumed, err)
		}
	}
	vouchFor(young)
	s.Reload(false)
	s.wantLog("msg=\"certificate reloaded\" file="+ca, 1)
	try(olds, false)
	try(youngs, true)
}

// A reload can switch to other files and drops the unused ones. If a file is unreadable, nothing
// changes.
func TestCertificateFilesChanged(t *testing.T) {
	s := newCertFixture(t)
	a, b := s.writeCert("a", "a.example"), s.writeCert("b", "b.example")
	address := s.serve(tlsFiles{pairs: []config.Certificate{a}}, &tls.Config{})
	s.wantPresented(address, "b.example", a)
	const key = "traffic.listeners[0].tls"
	missing := config.Certificate{CertFile: filepath.Join(s.dir, "missing.pem"), KeyFile: b.KeyFile}
	err := s.setFiles(map[string]tlsFiles{key: {pairs: []config.Certificate{b, missing}}})
	if err == nil || !strings.Contains(err.Error(), "missing.pem") || !strings.Contains(err.Error(), key) {
		t.Errorf("missing file: %v", err)
	}
	s.wantPresented(address, "b.example", a)
	if err := s.setFiles(map[string]tlsFiles{key: {pairs: []config.Certificate{b}}, "traffic.listeners[1].tls": {}}); err != nil {
		t.Fatal(err)
	}
	s.wantPresented(address, "a.example", b)
	if got := s.expiryMetrics(); len(got) != 1 || got[b.CertFile] == 0 {
		t.Errorf("expiry of %v, want %s alone", got, b.CertFile)
	}
}

func TestCertificateExpiry(t *testing.T) {
	s := newCertFixture(t)
	a, fixed := s.writeCert("a", "a.example"), s.writeCert("fixed", "fixed")
	s.watchCluster(fixed, "")
	s.serve(tlsFiles{pairs: []config.Certificate{a}}, &tls.Config{})
	got := s.expiryMetrics()
	for _, k := range []config.Certificate{a, fixed} {
		cert, err := tls.LoadX509KeyPair(k.CertFile, k.KeyFile)
		if err != nil {
			t.Fatal(err)
		}
		if want := float64(cert.Leaf.NotAfter.Unix()); got[k.CertFile] != want || len(got) != 2 {
			t.Errorf("%s: %v, want %v", k.CertFile, got, want)
		}
	}
}

// expiryMetrics returns the values of the expiry metric, by file.
func (s *certFixture) expiryMetrics() map[string]float64 {
	s.t.Helper()
	return s.gauges("quorate_certificate_expiry_timestamp_seconds")
}

// gauges returns the values of one of the certificates' metrics, by file.
func (s *certFixture) gauges(name string) map[string]float64 {
	s.t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(s.Certificates)
	families, err := registry.Gather()
	if err != nil {
		s.t.Fatal(err)
	}
	all := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "quorate_certificate_expiry_timestamp_seconds" && f.GetName() != "quorate_certificate_lifetime_seconds" {
			s.t.Errorf("metric %s", f.GetName())
		}
		if f.GetName() != name {
			continue
		}
		for _, m := range f.Metric {
			all[m.Label[0].GetValue()] = m.GetGauge().GetValue()
		}
	}
	return all
}

func TestReloadFailureLastsUntilCorrected(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("a", "a.example")
	sharing := k
	sharing.ChainFile = k.CertFile
	s.serve(tlsFiles{pairs: []config.Certificate{k, sharing}}, &tls.Config{})
	s.replaceFile(k.CertFile, "")
	for range 2 {
		s.Reload(false)
		if list := s.ReloadFailures(); len(list) != 1 || !strings.HasPrefix(list[0].Failure.Error(), k.CertFile) || list[0].FailingSince.IsZero() {
			t.Fatalf("failures: %+v", list)
		}
	}
	s.writeCert("a", "a.example")
	s.Reload(false)
	if list := s.ReloadFailures(); len(list) != 0 {
		t.Errorf("failures after the correction: %+v", list)
	}
}

func TestChainExpiresWithItsIntermediate(t *testing.T) {
	issuer := testcert.New("root").IssueCA("issuer")
	leaf := issuer.IssueBetween(time.Now(), time.Now().Add(2*day), "a.example")
	certFile, keyFile, err := leaf.Write(t.TempDir(), "a")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(certFile, append(leaf.CertPEM(), issuer.CertPEM()...), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newCertFixture(t)
	s.serve(tlsFiles{pairs: []config.Certificate{{CertFile: certFile, KeyFile: keyFile}}}, &tls.Config{})
	end := issuer.TLS.Leaf.NotAfter
	if got := s.expiryMetrics()[certFile]; got != float64(end.Unix()) {
		t.Errorf("the metric is %v, want %d", got, end.Unix())
	}
	if got := s.gauges("quorate_certificate_lifetime_seconds"); len(got) > 0 {
		t.Errorf("the leaf's lifetime would delay the alerts: %v", got)
	}
	if got := s.ExpiringSince(time.Now())[certFile]; !got.Equal(end.Add(-14 * day)) {
		t.Errorf("expiring since %s, want two weeks before %s", got, end)
	}
	if got := s.DescribeFiles(end.Add(time.Second))[0]; got.State != "expired" || !got.NotAfter.Equal(end) {
		t.Errorf("%+v", got)
	}
}
