package clientca

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/certfile"
)

// CRL is a certificate revocation list (RFC 5280, section 5).
type CRL struct {
	File, Issuer string
	NextUpdate   time.Time // zero if the list does not expire

	thisUpdate time.Time
	keyID      []byte // the authority key identifier, if any
	scope      scope
	rawScope   []byte
	perKey     bool // the CA publishes a separate list for each of its keys
	serials    map[string]struct{}

	signer   *x509.Certificate             // the configured CA that signed the list, or nil
	verify   func(*x509.Certificate) error // verifies the signature
	signedBy sync.Map                      // results of verify by public key, because it hashes the whole list
}

func parseCRL(file string, der []byte) (*CRL, error) {
	//lint:ignore SA1019 ParseRevocationList rejects version 1 lists, which openssl ca writes by default.
	list, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, &certfile.PEMError{File: file, Problem: "contains an invalid certificate revocation list (CRL)", Advice: "check that the file is complete"}
	}
	tbs := &list.TBSCertList
	var start struct {
		Version           int `asn1:"optional"`
		Signature, Issuer asn1.RawValue
	}
	asn1.Unmarshal(tbs.Raw, &start) // cannot fail, because it has just been parsed
	l := &CRL{File: file, Issuer: certfile.FormatName(start.Issuer.FullBytes), NextUpdate: tbs.NextUpdate, thisUpdate: tbs.ThisUpdate,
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
			if _, err := asn1.Unmarshal(e.Value, &l.scope); err != nil {
				return nil, &certfile.PEMError{File: file, Problem: "contains a CRL with an invalid issuing distribution point"}
			}
			l.rawScope = e.Value
		case id == "1.3.6.1.4.1.311.21.1": // the CA version of Active Directory Certificate Services
			l.perKey = true
		case id == "2.5.29.27":
			return nil, &certfile.PEMError{File: file, Problem: "contains a delta CRL, which is not supported", Advice: "use the CA's complete CRL"}
		case e.Critical:
			return nil, &certfile.PEMError{File: file, Problem: "contains a CRL with the unsupported critical extension " + id}
		}
	}
	for _, entry := range tbs.RevokedCertificates {
		for _, e := range entry.Extensions {
			if e.Critical && e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 29}) { // certificateIssuer
				return nil, &certfile.PEMError{File: file, Problem: "contains an indirect CRL, which is not supported", Advice: "use the CRL that each CA signs itself"}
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

// findSigner verifies the signature if the list's issuer has the name of one of the CAs.
func (l *CRL) findSigner(cas []*x509.Certificate) (err error) {
	for _, ca := range cas {
		if certfile.FormatName(ca.RawSubject) != l.Issuer {
			continue
		}
		if l.isSignedBy(ca) {
			l.signer = ca
			return nil
		}
		err = &certfile.PEMError{File: l.File, Problem: fmt.Sprintf("contains a CRL that is not signed by the configured CA %q", l.Issuer),
			Advice: "download the CRL again, or add the CA's new certificate"}
	}
	return err
}

// isSupersededBy reports whether other is a later edition of the same list. A list of another key
// never is, because it may omit the certificates of this key. If the signer is unknown, only the
// optional key identifiers can tell the keys apart; a wrong guess leaves a key without a list, so
// its certificates are rejected.
func (l *CRL) isSupersededBy(other *CRL) bool {
	sameKey := other.signer == l.signer && (l.Verified() || len(l.keyID) == 0 || len(other.keyID) == 0 || bytes.Equal(other.keyID, l.keyID))
	return sameKey && other.thisUpdate.After(l.thisUpdate) && other.Issuer == l.Issuer && bytes.Equal(other.rawScope, l.rawScope)
}

// checkRevocation returns nil if the issuer has no lists, or if none of them revokes the certificate
// and the current ones cover it.
//
// A CA is identified by its name, and keeps its serial numbers unique when it gets a new key. Some
// CAs then sign one list for all certificates with the new key, and others keep one list per key.
// A revocation therefore counts in any list, but only the lists of the CA's later keys vouch for a
// certificate, and only if the key that issued it has none.
func (t *Trust) checkRevocation(cert, issuer *x509.Certificate, now time.Time) error {
	lists := t.byIssuer[certfile.FormatName(issuer.RawSubject)]
	if len(lists) == 0 {
		return nil
	}
	serial, hasOwnList := cert.SerialNumber.Text(16), false
	for _, l := range lists {
		_, revoked := l.serials[serial]
		if revoked && !l.isSignedBy(issuer) {
			return fmt.Errorf("certificate %q (serial number %X) %w by the CRL in %s, which another key of %q has signed; "+
				"if that is a different CA, issue the certificate again with an unused serial number", cert.Subject, cert.SerialNumber, ErrRevoked, l.File, l.Issuer)
		}
		if revoked {
			return fmt.Errorf("certificate %q (serial number %X) %w", cert.Subject, cert.SerialNumber, ErrRevoked)
		}
		hasOwnList = hasOwnList || l.isSignedBy(issuer)
	}
	var covered reasonSet
	var problem string
	for _, l := range lists {
		switch reasons := l.scope.reasonsFor(cert); {
		case reasons == 0:
		case !l.isSignedBy(issuer) && (hasOwnList || l.perKey || !l.Verified() || l.signer.NotBefore.Before(issuer.NotBefore)):
			if !hasOwnList {
				problem = "the CRL in " + l.File + " is not signed by the key that issued it; add that key's CRL, or the CA certificate that signs this one"
			}
		case l.Expired(now) && !t.source.AcceptExpired:
			problem = "the CRL in " + l.File + " has expired"
		default:
			covered |= reasons
		}
	}
	if covered == allReasons {
		return nil
	}
	if problem == "" {
		problem = fmt.Sprintf("no CRL of %q covers it; add the lists of its distribution points %q", lists[0].Issuer, cert.CRLDistributionPoints)
	}
	return fmt.Errorf("certificate %q %w: %s", cert.Subject, ErrUnusableCRL, problem)
}
