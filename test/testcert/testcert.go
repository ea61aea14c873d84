// Package testcert generates TLS certificates for tests and benchmarks. By default they are valid
// for one day.
package testcert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Certificate is a certificate and its key.
type Certificate struct {
	TLS tls.Certificate // Leaf is always set
}

// New generates a self-signed certificate that can act as a CA. The arguments are host names and IP
// addresses; the first is also the common name.
func New(names ...string) Certificate {
	return NewBetween(time.Now().Add(-24*time.Hour), time.Now().Add(24*time.Hour), names...)
}

// NewBetween is like New, but the certificate is valid from start to end.
func NewBetween(start, end time.Time, names ...string) Certificate {
	return create(nil, true, start, end, names)
}

// Issue generates a leaf certificate signed by ca.
func (ca Certificate) Issue(names ...string) Certificate {
	return ca.IssueUntil(time.Now().Add(24*time.Hour), names...)
}

// IssueUntil is like Issue, but the certificate expires at the given time.
func (ca Certificate) IssueUntil(end time.Time, names ...string) Certificate {
	return ca.IssueBetween(time.Now().Add(-24*time.Hour), end, names...)
}

// IssueBetween is like Issue, but the certificate is valid from start to end.
func (ca Certificate) IssueBetween(start, end time.Time, names ...string) Certificate {
	return create(&ca, false, start, end, names)
}

// IssueCA generates an intermediate CA signed by ca.
func (ca Certificate) IssueCA(name string) Certificate {
	return create(&ca, true, time.Now().Add(-24*time.Hour), time.Now().Add(24*time.Hour), []string{name})
}

// create generates a certificate signed by ca, or a self-signed one if ca is nil. It panics on
// error, because only an invalid template can cause one.
func create(ca *Certificate, isCA bool, start, end time.Time, names []string) Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		panic(err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: names[0]},
		NotBefore: start, NotAfter: end,
		IsCA: isCA, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	parent, signer := template, any(key)
	if ca != nil {
		parent, signer = ca.TLS.Leaf, ca.TLS.PrivateKey
	}
	if isCA {
		template.KeyUsage |= x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		panic(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		panic(err)
	}
	return Certificate{tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}}
}

// Pool returns a certificate pool that contains only c.
func (c Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(c.TLS.Leaf)
	return pool
}

// CertPEM returns the PEM-encoded certificate.
func (c Certificate) CertPEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.TLS.Leaf.Raw})
}

// KeyPEM returns the PEM-encoded PKCS #8 private key.
func (c Certificate) KeyPEM() []byte {
	der, err := x509.MarshalPKCS8PrivateKey(c.TLS.PrivateKey)
	if err != nil {
		panic(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// Write writes DIR/NAME.pem and DIR/NAME-key.pem. Each file is replaced atomically, so that a
// process that reloads it never reads a partial file.
func (c Certificate) Write(dir, name string) (certFile, keyFile string, err error) {
	certFile, keyFile = filepath.Join(dir, name+".pem"), filepath.Join(dir, name+"-key.pem")
	if err := writeAtomically(certFile, c.CertPEM()); err != nil {
		return "", "", err
	}
	return certFile, keyFile, writeAtomically(keyFile, c.KeyPEM())
}

func writeAtomically(file string, text []byte) error {
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
