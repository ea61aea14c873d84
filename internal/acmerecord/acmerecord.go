// Package acmerecord reads the ACME records of the state, for the certificate manager and the status.
package acmerecord

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/certfile"
)

// The challenge types.
const (
	HTTP01    = acme.ChallengeTypeHTTP01
	TLSALPN01 = acme.ChallengeTypeTLSALPN01
	DNS01     = acme.ChallengeTypeDNS01
)

// Summarize describes the chain in a record, if there is one.
func Summarize(r fsm.ACMERecord) certfile.Summary {
	if cert, err := ParseChain(r.Chain); err == nil {
		return certfile.Summarize(cert)
	}
	return certfile.Summary{}
}

// ParseChain parses a certificate chain in PEM format.
func ParseChain(chain string) (cert *tls.Certificate, err error) {
	blocks, complete := certfile.DecodePEM([]byte(chain))
	if len(blocks) == 0 || !complete {
		return nil, errors.New("the chain is not in PEM format")
	}
	cert = new(tls.Certificate)
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("the chain contains a PEM block of type %q", block.Type)
		}
		cert.Certificate = append(cert.Certificate, block.Bytes)
	}
	cert.Leaf, err = x509.ParseCertificate(cert.Certificate[0])
	return cert, err
}

// SecretID returns the ID of the secret with which a key is encrypted.
func SecretID(encrypted string) string {
	id, _, _ := strings.Cut(encrypted, ":")
	return id
}
