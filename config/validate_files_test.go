package config

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"strings"
	"testing"
)

func TestWarningAboutShortRSAKey(t *testing.T) {
	chdirToFixtures(t)
	t.Setenv("GODEBUG", "rsa1024min=0") // without this setting, Go refuses to generate a 512-bit key
	key, err := rsa.GenerateKey(rand.Reader, 512)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	writeTestFile(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), 0o644)
	writeTestFile(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})), 0o600)
	c := mustLoad(t, Source{Set: []string{"admin.tls.cert_file=cert.pem", "admin.tls.key_file=key.pem"}})
	if !strings.Contains(fmt.Sprint(c.Warnings), "512 bits") {
		t.Errorf("warnings %q", c.Warnings)
	}
}

func TestKeyErrorIsReportedForKeyFile(t *testing.T) {
	chdirToFixtures(t)
	writeTestFile(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("opaque")})), 0o600)
	for _, section := range []string{"admin.tls", "upstream.tls", "cluster.tls", "mcmp.listeners[0].tls", "traffic.listeners[0].tls.certificates[0]"} {
		_, err := Load(Source{Set: []string{section + ".cert_file=cert.pem", section + ".key_file=key.pem", "cluster.tls.ca_file=cert.pem"}})
		if want := section + ".key_file: key.pem: contains an encrypted private key"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
