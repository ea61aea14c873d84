// Package tlspolicy maps the IANA and OpenSSL names of cipher suites and key exchange groups to
// their crypto/tls identifiers.
package tlspolicy

import (
	"crypto/tls"
	"slices"
	"strings"
)

// Suite is a TLS 1.2 cipher suite.
type Suite struct {
	ID      uint16
	OpenSSL string // the name in OpenSSL
}

// Suites lists the selectable cipher suites. They are those that crypto/tls enables by default, so
// all have forward secrecy.
var Suites = []Suite{
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, "ECDHE-ECDSA-AES128-GCM-SHA256"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, "ECDHE-RSA-AES128-GCM-SHA256"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, "ECDHE-ECDSA-AES256-GCM-SHA384"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, "ECDHE-RSA-AES256-GCM-SHA384"},
	{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-ECDSA-CHACHA20-POLY1305"},
	{tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256, "ECDHE-RSA-CHACHA20-POLY1305"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, "ECDHE-ECDSA-AES128-SHA"},
	{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, "ECDHE-RSA-AES128-SHA"},
	{tls.TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA, "ECDHE-ECDSA-AES256-SHA"},
	{tls.TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA, "ECDHE-RSA-AES256-SHA"},
}

// FindSuite returns the suite with the given IANA or OpenSSL name, ignoring case.
func FindSuite(name string) (Suite, bool) {
	for _, s := range Suites {
		if strings.EqualFold(name, s.OpenSSL) || strings.EqualFold(name, tls.CipherSuiteName(s.ID)) {
			return s, true
		}
	}
	return Suite{}, false
}

// NeedsRSA reports whether the suite requires an RSA certificate. The others require ECDSA or Ed25519.
func (s Suite) NeedsRSA() bool { return strings.Contains(s.OpenSSL, "-RSA-") }

// AllowsHTTP2 reports whether HTTP/2 can use the suite (RFC 9113, section 9.2.2).
func (s Suite) AllowsHTTP2() bool { return !strings.Contains(tls.CipherSuiteName(s.ID), "_CBC_") }

// SuiteIDs returns the identifiers of the known names. It returns nil, which selects the defaults,
// for an empty list.
func SuiteIDs(names []string) (ids []uint16) {
	for _, name := range names {
		if s, ok := FindSuite(name); ok {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Curve is a key exchange group.
type Curve struct {
	ID    tls.CurveID
	Names []string // the usual name first
}

// Curves lists the selectable groups. The post-quantum hybrids require TLS 1.3.
var Curves = []Curve{
	{tls.X25519MLKEM768, []string{"X25519MLKEM768"}},
	{tls.SecP256r1MLKEM768, []string{"SecP256r1MLKEM768"}},
	{tls.SecP384r1MLKEM1024, []string{"SecP384r1MLKEM1024"}},
	{tls.X25519, []string{"X25519"}},
	{tls.CurveP256, []string{"P-256", "secp256r1", "prime256v1"}},
	{tls.CurveP384, []string{"P-384", "secp384r1"}},
	{tls.CurveP521, []string{"P-521", "secp521r1"}},
}

// FindCurve returns the group with the given NIST, IANA or OpenSSL name, ignoring case.
func FindCurve(name string) (Curve, bool) {
	for _, c := range Curves {
		if slices.ContainsFunc(c.Names, func(n string) bool { return strings.EqualFold(n, name) }) {
			return c, true
		}
	}
	return Curve{}, false
}

// NeedsTLS13 reports whether the group is unavailable in TLS 1.2.
func (c Curve) NeedsTLS13() bool { return strings.Contains(c.Names[0], "MLKEM") }

// CurveIDs is like SuiteIDs, for groups.
func CurveIDs(names []string) (ids []tls.CurveID) {
	for _, name := range names {
		if c, ok := FindCurve(name); ok {
			ids = append(ids, c.ID)
		}
	}
	return ids
}
