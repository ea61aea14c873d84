package clientca

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"slices"
)

// A scope is the issuing distribution point of a CRL (RFC 5280, section 5.2.5), which limits the
// certificates and revocation reasons that the list covers. The zero value covers all.
type scope struct {
	Point          asn1.RawValue  `asn1:"optional,tag:0"`
	OnlyUsers      bool           `asn1:"optional,tag:1"`
	OnlyCAs        bool           `asn1:"optional,tag:2"`
	OnlyReasons    asn1.BitString `asn1:"optional,tag:3"`
	Indirect       bool           `asn1:"optional,tag:4"`
	OnlyAttributes bool           `asn1:"optional,tag:5"`
}

// A reasonSet has one bit for each of the eight revocation reasons.
type reasonSet uint8

const allReasons = ^reasonSet(0)

// reasonsFor returns the reasons for which a revocation of the certificate would be in the list.
func (s *scope) reasonsFor(cert *x509.Certificate) (reasons reasonSet) {
	isForOtherKind := s.OnlyAttributes || (s.OnlyUsers && cert.IsCA) || (s.OnlyCAs && !cert.IsCA)
	isForOtherPoint := len(s.Point.Bytes) > 0 && !s.isPointOf(cert)
	if isForOtherKind || isForOtherPoint {
		return 0
	}
	if s.OnlyReasons.BitLength == 0 {
		return allReasons
	}
	for i := range 8 {
		reasons |= reasonSet(s.OnlyReasons.At(i+1)) << i // bit 0 is unused
	}
	return reasons
}

var oidDistributionPoints = asn1.ObjectIdentifier{2, 5, 29, 31}

// isPointOf reports whether the certificate refers to the list's distribution point. The issuer's
// name is an implicit distribution point of every certificate (RFC 5280, section 6.3.3).
func (s *scope) isPointOf(cert *x509.Certificate) bool {
	const directoryName = 4
	issuer, _ := asn1.Marshal(asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: directoryName, IsCompound: true, Bytes: cert.RawIssuer})
	names := [][]byte{issuer}
	for _, e := range cert.Extensions {
		if !e.Id.Equal(oidDistributionPoints) {
			continue
		}
		var points []struct { // crypto/x509 exposes only the names that are URLs
			Name asn1.RawValue `asn1:"optional,tag:0"`
		}
		asn1.Unmarshal(e.Value, &points)
		for _, p := range points {
			names = append(names, pointNames(p.Name.Bytes)...)
		}
	}
	return slices.ContainsFunc(pointNames(s.Point.Bytes), func(name []byte) bool {
		return slices.ContainsFunc(names, func(other []byte) bool { return bytes.Equal(name, other) })
	})
}

// pointNames returns the encoded names in a DistributionPointName.
func pointNames(der []byte) (names [][]byte) {
	var full []asn1.RawValue
	if _, err := asn1.UnmarshalWithParams(der, &full, "tag:0"); err != nil {
		return [][]byte{der} // a single name, relative to the issuer
	}
	for _, name := range full {
		names = append(names, name.FullBytes)
	}
	return names
}
