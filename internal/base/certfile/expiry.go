package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"time"
)

// A Summary describes a certificate chain. The zero value stands for no chain.
type Summary struct {
	Leaf     *x509.Certificate
	NotAfter time.Time // the earliest expiry in the chain, from which clients can reject it
}

// Summarize describes a chain whose Leaf field is set.
func Summarize(chain *tls.Certificate) Summary {
	s := Summary{Leaf: chain.Leaf, NotAfter: chain.Leaf.NotAfter}
	for _, der := range chain.Certificate[1:] {
		if issuer, err := x509.ParseCertificate(der); err == nil && issuer.NotAfter.Before(s.NotAfter) {
			s.NotAfter = issuer.NotAfter
		}
	}
	return s
}
