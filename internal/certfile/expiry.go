package certfile

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"
)

// MaxExpiryWarning is the longest time before its expiry for which a chain counts as expiring.
const MaxExpiryWarning = 14 * 24 * time.Hour

// A Summary describes a certificate chain. The zero value stands for no chain.
type Summary struct {
	Leaf     *x509.Certificate
	NotAfter time.Time // the earliest expiry in the chain, from which clients can reject it

	// Lifetime is the validity period of the leaf. It is 0 if an issuer expires first, because the
	// leaf's regular renewal then comes too late.
	Lifetime time.Duration
}

// Summarize describes a chain whose Leaf field is set.
func Summarize(chain *tls.Certificate) Summary {
	leaf := chain.Leaf
	s := Summary{Leaf: leaf, NotAfter: leaf.NotAfter, Lifetime: leaf.NotAfter.Sub(leaf.NotBefore)}
	for _, der := range chain.Certificate[1:] {
		if issuer, err := x509.ParseCertificate(der); err == nil && issuer.NotAfter.Before(s.NotAfter) {
			s.NotAfter = issuer.NotAfter
			s.Lifetime = 0
		}
	}
	return s
}

// ExpiringFrom returns the time after which the chain's renewal is overdue. That is the last quarter
// of its lifetime, because ACME clients and cert-manager renew after two thirds, but at most
// MaxExpiryWarning. The alert QuorateCertificateEnds uses the same rule.
func (s Summary) ExpiringFrom() time.Time {
	warning := MaxExpiryWarning
	if s.Lifetime > 0 {
		warning = min(warning, s.Lifetime/4)
	}
	return s.NotAfter.Add(-warning)
}

// IsExpiring reports whether the chain's renewal is overdue, which includes an expired chain.
func (s Summary) IsExpiring(now time.Time) bool { return now.After(s.ExpiringFrom()) }

// CheckValid returns an error if clients reject the chain at the given time, because of its dates.
func (s Summary) CheckValid(now time.Time) error {
	switch {
	case now.Before(s.Leaf.NotBefore):
		return fmt.Errorf("is not valid until %s", s.Leaf.NotBefore.UTC().Format(time.RFC3339))
	case now.After(s.NotAfter):
		return fmt.Errorf("expired at %s", s.NotAfter.UTC().Format(time.RFC3339))
	}
	return nil
}
