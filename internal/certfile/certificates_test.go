package certfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/testcert"
)

func write(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func pemBlock(kind string, headers map[string]string) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: []byte("opaque")}))
}

func TestPairErrorsNameTheCause(t *testing.T) {
	ca := testcert.New("ca")
	leaf := ca.Issue("shop.example")
	cert, key := string(leaf.CertPEM()), string(leaf.KeyPEM())
	derKey, err := x509.MarshalPKCS8PrivateKey(leaf.TLS.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	const pkcs12 = "\x30\x82\x09\x51\x02\x01\x03\x30"
	legacy := map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}
	for name, c := range map[string]struct{ cert, key, file, want string }{
		"encrypted PKCS#8":    {cert, pemBlock("ENCRYPTED PRIVATE KEY", nil), "key", "encrypted private key"},
		"encrypted PKCS#1":    {cert, pemBlock("RSA PRIVATE KEY", legacy), "key", "encrypted private key"},
		"swapped":             {key, cert, "cert", "swapped"},
		"key twice":           {key, key, "cert", "a private key instead of a PEM certificate"},
		"certificate twice":   {cert, cert, "key", "a certificate instead of a PEM private key"},
		"other key":           {cert, string(ca.KeyPEM()), "cert", `"CN=shop.example" does not match the private key`},
		"DER certificate":     {string(leaf.TLS.Leaf.Raw), key, "cert", "openssl x509 -inform der"},
		"DER key":             {cert, string(derKey), "key", "openssl pkey -inform der"},
		"damaged PKCS#12":     {cert, pkcs12, "key", "not a usable PKCS#12 keystore"},
		"PKCS#12 in BER":      {"\x30\x80\x02\x01\x03\x30", key, "cert", "PKCS#12"},
		"PKCS#7":              {pemBlock("PKCS7", nil), key, "cert", "-print_certs"},
		"PKCS#7 in DER":       {"\x30\x82\x01\x00\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02", key, "cert", "pkcs7 -inform der"},
		"JKS":                 {"\xfe\xed\xfe\xed\x00\x00\x00\x02", key, "cert", "Java keystore"},
		"CSR":                 {pemBlock("NEW CERTIFICATE REQUEST", nil), key, "cert", "signing request"},
		"public key":          {cert, pemBlock("PUBLIC KEY", nil), "key", "a public key"},
		"SSH key":             {cert, pemBlock("OPENSSH PRIVATE KEY", nil), "key", "OpenSSH"},
		"invalid key":         {cert, pemBlock("PRIVATE KEY", nil), "key", "invalid or unsupported private key"},
		"invalid certificate": {pemBlock("CERTIFICATE", nil), key, "cert", "invalid or unsupported certificate"},
		"truncated key":       {cert, key[:100], "key", "damaged"},
		"one line":            {strings.ReplaceAll(cert, "\n", " "), key, "cert", "damaged"},
		"joined markers":      {strings.TrimSpace(cert) + string(ca.CertPEM()), key, "cert", "damaged"},
		"empty":               {"", key, "cert", "contains no PEM certificate"},
	} {
		files := map[string]string{"cert": write(t, "cert", c.cert), "key": write(t, "key", c.key)}
		_, err := KeyPairFiles{Cert: files["cert"], Key: files["key"]}.Load()
		if e, ok := errors.AsType[*PEMError](err); !ok || e.File != files[c.file] || !strings.Contains(e.Error(), c.want) {
			t.Errorf("%s: %v, want %q about the %s file", name, err, c.want, c.file)
		}
	}
	if _, err := Pool(write(t, "ca", pkcs12)); err == nil || !strings.Contains(err.Error(), "PKCS#12") {
		t.Errorf("keystore as a CA bundle: %v", err)
	}
}

// Appliances issue certificates with negative serial numbers, which crypto/x509 rejects by default, in
// files and in handshakes alike. The godebug line of go.mod allows them.
func TestNegativeSerialNumber(t *testing.T) {
	c := testcert.New("appliance")
	der := bytes.Clone(c.TLS.Leaf.Raw)
	const version3 = "\xa0\x03\x02\x01\x02" // DER version field; the serial number's tag, length and value follow it
	der[bytes.Index(der, []byte(version3))+len(version3)+2] = 0x80
	pair, err := KeyPairFiles{Cert: write(t, "cert", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))), Key: write(t, "key", string(c.KeyPEM()))}.Load()
	if err != nil || pair.Leaf.SerialNumber.Sign() >= 0 {
		t.Fatalf("no certificate with a negative serial number: %v", err)
	}
}

func FuzzPair(f *testing.F) {
	c := testcert.New("one")
	f.Add(c.CertPEM(), c.KeyPEM())
	f.Add(c.KeyPEM(), c.CertPEM())
	f.Add([]byte("\x30\x84"), c.TLS.Leaf.Raw)
	f.Fuzz(func(t *testing.T, cert, key []byte) {
		pair, err := KeyPairFiles{Cert: write(t, "cert", string(cert)), Key: write(t, "key", string(key))}.Load()
		_, explained := errors.AsType[*PEMError](err)
		_, unreadable := errors.AsType[*os.PathError](err)
		if !explained && !unreadable && (err != nil || pair.Leaf == nil) {
			t.Errorf("neither a pair nor an error that names a file: %v", err)
		}
	})
}

func TestCheckCompleteFindsATruncatedBundle(t *testing.T) {
	cert := string(testcert.New("ca").CertPEM())
	if err := CheckComplete(write(t, "ca", cert+cert)); err != nil {
		t.Errorf("complete bundle: %v", err)
	}
	if err := CheckComplete(write(t, "ca", cert+cert[:100])); err == nil || !strings.Contains(err.Error(), "damaged PEM block") {
		t.Errorf("truncated bundle: %v", err)
	}
	if err := CheckComplete(filepath.Join(t.TempDir(), "ca")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
}
