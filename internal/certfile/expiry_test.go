package certfile

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

func TestChainIsExpiringInTheLastQuarterOfItsLifetime(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct{ leaf, issuer, notAfter, expiring time.Duration }{
		"short lifetime":       {8 * day, 400 * day, 8 * day, 6 * day},
		"long lifetime":        {90 * day, 400 * day, 90 * day, 76 * day},
		"same expiry":          {8 * day, 8 * day, 8 * day, 6 * day},
		"issuer expires first": {40 * day, 20 * day, 20 * day, 6 * day},
	} {
		ca := testcert.NewBetween(start, start.Add(c.issuer), "ca")
		leaf := ca.IssueBetween(start, start.Add(c.leaf), "shop.example").TLS.Leaf
		s := Summarize(&tls.Certificate{Leaf: leaf, Certificate: [][]byte{leaf.Raw, []byte("damaged"), ca.TLS.Leaf.Raw}})
		if got := s.NotAfter.Sub(start); got != c.notAfter {
			t.Errorf("%s: expires after %s, want %s", name, got, c.notAfter)
		}
		limit := start.Add(c.expiring)
		if s.IsExpiring(limit) || !s.IsExpiring(limit.Add(time.Second)) {
			t.Errorf("%s: expiring from %s, want %s", name, s.ExpiringFrom(), limit)
		}
	}
}
