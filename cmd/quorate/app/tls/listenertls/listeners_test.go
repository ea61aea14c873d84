package listenertls

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/test/statetest"
	"github.com/quorate/quorate/test/testcert"
)

// save writes a certificate to the directory.
func (s *certFixture) save(file string, cert testcert.Certificate) config.Certificate {
	s.t.Helper()
	certFile, keyFile, err := cert.Write(s.dir, file)
	if err != nil {
		s.t.Fatal(err)
	}
	return config.Certificate{CertFile: certFile, KeyFile: keyFile}
}

// trafficConfig returns a configuration with one TLS listener. The settings are keys of its tls section.
func (s *certFixture) trafficConfig(k config.Certificate, settings ...string) *config.Config {
	s.t.Helper()
	var set []string
	for _, setting := range append(settings, "cert_file="+k.CertFile, "key_file="+k.KeyFile) {
		set = append(set, "traffic.listeners[0].tls."+setting)
	}
	cfg, err := config.Load(config.Source{Set: set})
	if err != nil {
		s.t.Fatal(err)
	}
	return cfg
}

func (s *certFixture) trafficListener(cfg *config.Config, acme *autotls.Store) (l proxy.Listener) {
	s.t.Helper()
	if err := s.ConfigureTraffic(&l, cfg, 0, acme); err != nil {
		s.t.Fatal(err)
	}
	return l
}

func TestListenersFollowTheirTLSSection(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("a", "a.example")
	for _, c := range []struct {
		clientAuth     string
		tickets        bool
		traffic, other tls.ClientAuthType
	}{
		{"request", true, tls.RequestClientCert, tls.VerifyClientCertIfGiven},
		{"require", false, tls.RequireAndVerifyClientCert, tls.RequireAndVerifyClientCert},
	} {
		cfg := s.trafficConfig(k, "client_auth="+c.clientAuth, "client_ca_file="+k.CertFile, "client_cert_headers=ssl", fmt.Sprint("session_tickets=", c.tickets))
		l := s.trafficListener(cfg, nil)
		if l.TLS.ClientAuth != c.traffic || l.TLS.SessionTicketsDisabled == c.tickets || l.TLS.WrapSession == nil || l.ClientCertHeaders != "ssl" {
			t.Errorf("%s: %+v with %+v", c.clientAuth, l, l.TLS)
		}
		if got := baseTLS(config.TLS{ClientAuth: c.clientAuth}).ClientAuth; got != c.other {
			t.Errorf("%s: other listeners use %v, want %v", c.clientAuth, got, c.other)
		}
	}

	broken := s.writeCert("b", "b.example")
	cfg := s.trafficConfig(broken)
	s.replaceFile(broken.KeyFile, "")
	if err := s.ConfigureTraffic(new(proxy.Listener), cfg, 0, nil); !strings.HasPrefix(fmt.Sprint(err), "traffic.listeners[0].tls: ") {
		t.Errorf("with an invalid key: %v", err)
	}
}

func TestClientMustBeListedAndNotRevoked(t *testing.T) {
	s, ca := newCertFixture(t), testcert.New("ca")
	k, crl := s.save("ca", ca), filepath.Join(s.dir, "crl.pem")
	revoked, commonName := ca.Issue("alice"), ca.Issue("alice")
	commonName.TLS.Leaf.DNSNames = nil
	s.replaceFile(crl, string(ca.CRL(time.Now().Add(time.Hour), revoked.Serial())))
	l := s.trafficListener(s.trafficConfig(k, "client_auth=require", "client_ca_file="+k.CertFile, "client_crl_file="+crl, "client_names=alice"), nil)
	current, err := l.TLS.GetConfigForClient(new(tls.ClientHelloInfo))
	if err != nil {
		t.Fatal(err)
	}
	optional := s.trafficListener(s.trafficConfig(k, "client_auth=request", "client_ca_file="+k.CertFile, "client_crl_file="+crl), nil)
	if !optional.ClientCAs().Equal(ca.Pool()) {
		t.Error("the listener trusts other CAs")
	}
	if err := current.VerifyConnection(tls.ConnectionState{}); err != nil {
		t.Errorf("without a certificate: %v", err)
	}
	for name, c := range map[string]struct {
		cert     testcert.Certificate
		accepted bool
	}{
		"common name":      {commonName, true},
		"alternative name": {ca.Issue("bob", "alice"), true},
		"unlisted":         {ca.Issue("bob"), false},
		"revoked":          {revoked, false},
	} {
		chain := []*x509.Certificate{c.cert.TLS.Leaf, ca.TLS.Leaf}
		state := tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
		if err := optional.CheckClient(state); (err != nil) != (name == "revoked") {
			t.Errorf("%s, without client_names: %v", name, err)
		}
		if err := current.VerifyConnection(state); (err == nil) != c.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// acmeStore returns a store with a certificate for its first name. The key is encrypted as in the Raft log.
func acmeStore(t *testing.T, cert testcert.Certificate, directory string) *autotls.Store {
	t.Helper()
	var secret [32]byte
	keyring, host := autotls.NewKeyring(secret), cert.TLS.Leaf.DNSNames[0]
	// None of these calls can fail with the given arguments.
	key, _ := hkdf.Key(sha256.New, secret[:], nil, "quorate acme key encryption v1", 32)
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	der, _ := x509.MarshalPKCS8PrivateKey(cert.TLS.PrivateKey)
	encrypted := keyring.IDs()[0] + ":" + base64.RawStdEncoding.EncodeToString(aead.Seal(nil, nil, der, []byte(host)))

	settings := fsm.DefaultSettings()
	settings.ACME = fsm.ACMESettings{Hosts: []string{host}, AcceptTerms: true}
	record := fsm.ACMERecord{Host: host, Key: encrypted, Chain: string(cert.CertPEM()), Directory: directory}
	state := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings}, record.WriteCommand(""))
	store := autotls.NewStore(func() *fsm.State { return state })
	store.SetKeyring(keyring)
	return store
}

func TestChoiceBetweenACMEAndFiles(t *testing.T) {
	const host, staging = "a.example", "https://staging.ca.test/"
	ca, past := testcert.New("ca"), time.Now().Add(-time.Hour)
	automatic, file, foreign, expired := new(ca.Issue(host)), new(ca.Issue(host)), new(ca.Issue("b.example")), new(ca.IssueUntil(past, host))
	wildcard, wildcardFile := new(ca.Issue("*.example")), new(ca.Issue("*.example"))
	for name, c := range map[string]struct {
		acme, file, want *testcert.Certificate
		directory        string
		onlyRSA          bool
	}{
		"wildcard":               {acme: wildcard, file: foreign, want: wildcard},
		"wildcard, exact file":   {acme: wildcard, file: file, want: file},
		"wildcard, expired file": {acme: wildcard, file: expired, want: wildcard},
		"wildcard, also a file":  {acme: wildcard, file: wildcardFile, want: wildcard},
		"staging wildcard":       {acme: wildcard, file: wildcardFile, want: wildcardFile, directory: staging},
		"both are valid":         {acme: automatic, file: file, want: automatic},
		"not issued":             {acme: foreign, file: file, want: file},
		"not issued, no file":    {acme: foreign, want: foreign},
		"expired":                {acme: expired, file: file, want: file},
		"expired, no file":       {acme: expired, want: expired},
		"unsupported key":        {acme: automatic, file: file, want: file, onlyRSA: true},
		"staging":                {acme: automatic, file: file, want: file, directory: staging},
		"staging, no file":       {acme: automatic, want: automatic, directory: staging},
		"staging, expired file":  {acme: automatic, file: expired, want: automatic, directory: staging},
		"staging, foreign file":  {acme: automatic, file: foreign, want: automatic, directory: staging},
	} {
		s := newCertFixture(t)
		section := &config.TrafficTLS{ACME: true}
		if c.file != nil {
			section.Certificates = []config.Certificate{s.save("file", *c.file)}
		}
		cfg := &config.Config{Traffic: config.Traffic{Listeners: []config.TrafficListener{{TLS: section}}}}
		hello := &tls.ClientHelloInfo{ServerName: strings.ToUpper(host), SupportedVersions: []uint16{tls.VersionTLS13}}
		if c.onlyRSA {
			hello.SignatureSchemes = []tls.SignatureScheme{tls.PSSWithSHA256}
		}
		current, err := s.trafficListener(cfg, acmeStore(t, *c.acme, c.directory)).TLS.GetConfigForClient(hello)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := current.GetCertificate(hello); got == nil || !got.Leaf.Equal(c.want.TLS.Leaf) {
			t.Errorf("%s: the wrong certificate was selected (%v)", name, err)
		}
	}
}
