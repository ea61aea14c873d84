package listenertls

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"slices"
	"strings"
)

// certificateIndex selects the certificate for a handshake by the server name (SNI), at a cost that does
// not depend on the number of certificates. Its keys are lower-case subject alternative names, including
// wildcards, and defaultName. Each name has at most one certificate per key type, in configuration order.
type certificateIndex map[string][]*tls.Certificate

// defaultName is the index key of the certificates for clients that send no server name or an
// unknown one.
const defaultName = ""

// add indexes a certificate, whose Leaf field must be set. Certificates that were added earlier
// take precedence.
func (x certificateIndex) add(cert tls.Certificate) {
	names := append([]string{defaultName}, cert.Leaf.DNSNames...)
	for _, ip := range cert.Leaf.IPAddresses { // RFC 6066 forbids addresses in SNI, but some clients send them
		names = append(names, ip.String())
	}
	for _, name := range names {
		x.addName(strings.ToLower(name), &cert)
	}
}

func (x certificateIndex) addName(name string, cert *tls.Certificate) {
	if !slices.ContainsFunc(x[name], func(other *tls.Certificate) bool { return sameKeyType(other, cert) }) {
		x[name] = append(x[name], cert)
	}
}

// wildcardOf returns the wildcard that matches a name, or the name if it has only one label.
func wildcardOf(name string) string {
	if _, domain, ok := strings.Cut(name, "."); ok {
		return "*." + domain
	}
	return name
}

// covers reports whether a certificate has the name, which is in lower case, or its wildcard.
func (x certificateIndex) covers(name string) bool {
	return len(x[name]) > 0 || len(x[wildcardOf(name)]) > 0
}

// sameKeyType reports whether every client that supports the key of a also supports that of b.
func sameKeyType(a, b *tls.Certificate) bool {
	if a.Leaf.PublicKeyAlgorithm != b.Leaf.PublicKeyAlgorithm {
		return false
	}
	switch key := a.Leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		return key.Size() == b.Leaf.PublicKey.(*rsa.PublicKey).Size()
	case *ecdsa.PublicKey:
		return key.Curve == b.Leaf.PublicKey.(*ecdsa.PublicKey).Curve
	}
	return true
}

// get implements tls.Config.GetCertificate. It returns the first certificate whose key the client
// supports: for the exact name, else for the wildcard, else the default. The index must not be empty.
func (x certificateIndex) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := strings.ToLower(hello.ServerName)
	unnamed := *hello
	unnamed.ServerName = "" // the index has matched the name; SupportsCertificate only needs to check the key
	for _, key := range [...]string{name, wildcardOf(name), defaultName} {
		for _, cert := range x[key] {
			if unnamed.SupportsCertificate(cert) == nil {
				return cert, nil
			}
		}
	}
	return x[defaultName][0], nil // the client supports no certificate; return one anyway so that crypto/tls sends the proper alert
}
