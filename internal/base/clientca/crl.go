package clientca

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/textfile"
)

// CRL is a certificate revocation list (RFC 5280, section 5).
type CRL struct {
	File, Issuer string
	NextUpdate   time.Time // zero if the list does not expire

	thisUpdate time.Time
	keyID      []byte // the authority key identifier, if any
	scope      []byte // the issuing distribution point, if the CA partitions its list
	serials    map[string]struct{}

	signer   *x509.Certificate             // the configured CA that signed the list, or nil
	verify   func(*x509.Certificate) error // verifies the signature
	signedBy sync.Map                      // results of verify by public key, because it hashes the whole list
}

func parseCRL(file string, der []byte) (*CRL, error) {
	//lint:ignore SA1019 ParseRevocationList rejects version 1 lists, which openssl ca writes by default.
	list, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, &textfile.PEMError{File: file, Problem: "contains an invalid certificate revocation list (CRL)", Advice: "check that the file is complete"}
	}
	tbs := &list.TBSCertList
	var issuer pkix.Name
	issuer.FillFromRDNSequence(&tbs.Issuer)
	l := &CRL{File: file, Issuer: issuer.String(), NextUpdate: tbs.NextUpdate, thisUpdate: tbs.ThisUpdate,
		serials: make(map[string]struct{}, len(tbs.RevokedCertificates))}
	//lint:ignore SA1019 See above.
	l.verify = func(ca *x509.Certificate) error { return ca.CheckCRLSignature(list) }
	for _, e := range tbs.Extensions {
		switch id := e.Id.String(); {
		case id == "2.5.29.35":
			var authority struct {
				KeyID []byte `asn1:"optional,tag:0"`
			}
			asn1.Unmarshal(e.Value, &authority)
			l.keyID = authority.KeyID
		case id == "2.5.29.28":
			l.scope = e.Value
		case id == "2.5.29.27":
			return nil, &textfile.PEMError{File: file, Problem: "contains a delta CRL, which is not supported", Advice: "use the CA's complete CRL"}
		case e.Critical:
			return nil, &textfile.PEMError{File: file, Problem: "contains a CRL with the unsupported critical extension " + id}
		}
	}
	for _, entry := range tbs.RevokedCertificates {
		for _, e := range entry.Extensions {
			if e.Critical && e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 29}) { // certificateIssuer
				return nil, &textfile.PEMError{File: file, Problem: "contains an indirect CRL, which is not supported", Advice: "use the CRL that each CA signs itself"}
			}
		}
		l.serials[entry.SerialNumber.Text(16)] = struct{}{}
	}
	tbs.RevokedCertificates = nil // the signature covers tbs.Raw
	return l, nil
}

// Expired reports whether the CA should have published a newer list by now.
func (l *CRL) Expired(now time.Time) bool { return !l.NextUpdate.IsZero() && now.After(l.NextUpdate) }

// Lifetime returns the time from the list's publication to its expiry.
func (l *CRL) Lifetime() time.Duration { return l.NextUpdate.Sub(l.thisUpdate) }

// Verified reports whether a configured CA signed the list. Otherwise the list applies only to an
// intermediate CA that clients send, and its signature is verified at the first such handshake.
func (l *CRL) Verified() bool { return l.signer != nil }

func (l *CRL) isSignedBy(ca *x509.Certificate) bool {
	key := string(ca.RawSubjectPublicKeyInfo)
	signed, known := l.signedBy.Load(key)
	if !known {
		signed = l.verify(ca) == nil
		l.signedBy.Store(key, signed)
	}
	return signed.(bool)
}

// claimsKeyOf reports whether the list may be meant for this CA, and not for one with the same name
// and another key.
func (l *CRL) claimsKeyOf(ca *x509.Certificate) bool {
	return len(l.keyID) == 0 || len(ca.SubjectKeyId) == 0 || bytes.Equal(l.keyID, ca.SubjectKeyId)
}

// findSigner verifies the signature if the list's issuer has the name of one of the CAs.
func (l *CRL) findSigner(cas []*x509.Certificate) (err error) {
	for _, ca := range cas {
		if ca.Subject.String() != l.Issuer {
			continue
		}
		if l.isSignedBy(ca) {
			l.signer = ca
			return nil
		}
		err = &textfile.PEMError{File: l.File, Problem: fmt.Sprintf("contains a CRL that is not signed by the configured CA %q", l.Issuer),
			Advice: "download the CRL again, or add the CA's new certificate"}
	}
	return err
}

// isSupersededBy reports whether other is a later edition of the same list.
func (l *CRL) isSupersededBy(other *CRL) bool {
	return other.thisUpdate.After(l.thisUpdate) && other.Issuer == l.Issuer && other.signer == l.signer &&
		bytes.Equal(other.keyID, l.keyID) && bytes.Equal(other.scope, l.scope)
}

// check returns an error if the list revokes the certificate, or cannot vouch for it. The issuer has
// the same name as the list's issuer.
func (l *CRL) check(cert, issuer *x509.Certificate, expired bool) error {
	if !l.isSignedBy(issuer) {
		if l.Verified() || !l.claimsKeyOf(issuer) {
			return nil
		}
		return fmt.Errorf("certificate %q %w: the CRL in %s has an invalid signature", cert.Subject, ErrUnusableCRL, l.File)
	}
	if _, revoked := l.serials[cert.SerialNumber.Text(16)]; revoked {
		return fmt.Errorf("certificate %q (serial number %X) %w", cert.Subject, cert.SerialNumber, ErrRevoked)
	}
	if expired {
		return fmt.Errorf("certificate %q %w: the CRL in %s has expired", cert.Subject, ErrUnusableCRL, l.File)
	}
	return nil
}
