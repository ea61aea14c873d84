//go:build linux

package main

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/test/testcert"
)

// certificate is a self-signed certificate that all proxies and the HTTPS workers use.
type certificate struct {
	cert, key, both string // paths of PEM files
	der             []byte
}

func newECDSA() testcert.Certificate { return testcert.New("localhost", "127.0.0.1") }

// newCertificate writes a certificate with an ECDSA P-256 key to dir.
func newCertificate(dir string) (certificate, error) {
	return writeCertificate(dir, "ecdsa", newECDSA())
}

// newRSACertificate writes a certificate with an RSA-2048 key to dir.
func newRSACertificate(dir string) (certificate, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return certificate{}, err
	}
	made := newECDSA()
	template := *made.TLS.Leaf
	template.PublicKey, template.SignatureAlgorithm = key.Public(), x509.SHA256WithRSA
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	if err != nil {
		return certificate{}, err
	}
	made.TLS.Certificate, made.TLS.PrivateKey = [][]byte{der}, key
	if made.TLS.Leaf, err = x509.ParseCertificate(der); err != nil {
		return certificate{}, err
	}
	return writeCertificate(dir, "rsa", made)
}

func writeCertificate(dir, name string, made testcert.Certificate) (certificate, error) {
	base := filepath.Join(dir, name)
	c := certificate{cert: base + "-cert.pem", key: base + "-key.pem", both: base + "-both.pem", der: made.TLS.Leaf.Raw}
	for name, text := range map[string][]byte{c.cert: made.CertPEM(), c.key: made.KeyPEM(), c.both: slices.Concat(made.CertPEM(), made.KeyPEM())} {
		// The proxies run as another user and must be able to read the key, which exists only for
		// this run.
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return c, err
		}
	}
	return c, nil
}
