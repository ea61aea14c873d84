package clientca

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

// crlWith returns an empty list in DER with the given extension.
func crlWith(ca testcert.Certificate, end time.Time, extension pkix.Extension) []byte {
	template := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: end.Add(-2 * time.Hour), NextUpdate: end, ExtraExtensions: []pkix.Extension{extension}}
	der, _ := x509.CreateRevocationList(rand.Reader, template, ca.TLS.Leaf, ca.TLS.PrivateKey.(crypto.Signer))
	return der
}

func issuingPoint(s scope) pkix.Extension {
	value, _ := asn1.Marshal(s)
	return pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 28}, Critical: true, Value: value}
}

func pointAt(url string) asn1.RawValue {
	const uri = 6
	fullName, _ := asn1.MarshalWithParams([]asn1.RawValue{{Class: asn1.ClassContextSpecific, Tag: uri, Bytes: []byte(url)}}, "tag:0")
	return asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: fullName}
}

// checkWith loads the CAs and lists, and checks a client that also sends its issuer.
func checkWith(t *testing.T, cas []testcert.Certificate, lists [][]byte, client, issuer testcert.Certificate) (*Trust, error) {
	t.Helper()
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, ca.CertPEM()...)
	}
	trust, err := Source{CAFile: writeFiles(t, bundle), CRLDir: filepath.Dir(writeFiles(t, lists...)), MaxDepth: -1}.Load()
	if err != nil {
		t.Fatal(err)
	}
	return trust, trust.Check(verify(t, trust, client, issuer), time.Now())
}

func TestRevocationAfterCAGetsNewKey(t *testing.T) {
	root, past := testcert.New("root"), time.Now().Add(-time.Minute)
	old, renewed := root.IssueCA("issuing"), root.IssueCA("issuing")
	client, later := old.Issue("alice"), soon.Add(time.Minute)
	all := []testcert.Certificate{root, old, renewed}
	caVersion := pkix.Extension{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 311, 21, 1}, Value: []byte{2, 1, 1}}
	for name, c := range map[string]struct {
		cas   []testcert.Certificate
		lists [][]byte
		want  error
	}{
		"revoked by the new key":            {all, [][]byte{renewed.CRL(soon, client.Serial())}, ErrRevoked},
		"not listed by the new key":         {all, [][]byte{renewed.CRL(soon)}, nil},
		"the client sends the old CA":       {[]testcert.Certificate{root, renewed}, [][]byte{renewed.CRL(soon)}, nil},
		"revoked after the old key's list":  {all, [][]byte{old.CRL(soon), renewed.CRL(later, client.Serial())}, ErrRevoked},
		"revoked only by the old key":       {all, [][]byte{old.CRL(soon, client.Serial()), renewed.CRL(later)}, ErrRevoked},
		"the old key's list has expired":    {all, [][]byte{old.CRL(past), renewed.CRL(soon)}, ErrUnusableCRL},
		"the new key's list has expired":    {all, [][]byte{old.CRL(soon), renewed.CRL(past)}, nil},
		"the only list has expired":         {all, [][]byte{renewed.CRL(past)}, ErrUnusableCRL},
		"the list is only for the new key":  {all, [][]byte{crlWith(renewed, soon, caVersion)}, ErrUnusableCRL},
		"the new key is unknown":            {all[:1], [][]byte{renewed.CRL(soon)}, ErrUnusableCRL},
		"one list for each key, no CA file": {all[:1], [][]byte{old.CRL(soon), renewed.CRL(later)}, nil},
	} {
		if _, err := checkWith(t, c.cas, c.lists, client, old); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestListOfOldKeyDoesNotCoverNewKey(t *testing.T) {
	root := testcert.New("root")
	old, renewed := root.IssueCA("issuing"), root.IssueCA("issuing")
	client := renewed.Issue("alice")
	template := *old.TLS.Leaf
	template.NotBefore = template.NotBefore.Add(-time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, &template, root.TLS.Leaf, template.PublicKey, root.TLS.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	old.TLS.Leaf.Raw = der
	if _, err := checkWith(t, []testcert.Certificate{root, old, renewed}, [][]byte{old.CRL(soon)}, client, renewed); !errors.Is(err, ErrUnusableCRL) {
		t.Errorf("%v, want %v", err, ErrUnusableCRL)
	}
}

func TestListWithExtensionsSupersedesVersion1(t *testing.T) {
	root := testcert.New("root")
	sub := root.IssueCA("sub")
	client, end := sub.Issue("alice"), soon.Add(2*time.Hour)
	lists := [][]byte{version1CRL(sub, client.Serial()), sub.CRL(end)}
	for _, cas := range [][]testcert.Certificate{{root}, {root, sub}} {
		if trust, err := checkWith(t, cas, lists, client, sub); err != nil || len(trust.CRLs) != 1 {
			t.Errorf("with %d CAs: %v, and %d lists in use", len(cas), err, len(trust.CRLs))
		}
	}
}

func TestListCoversOnlyItsScope(t *testing.T) {
	const own, other = "http://ca.example/1.crl", "http://ca.example/2.crl"
	ca, past := testcert.New("ca"), time.Now().Add(-time.Minute)
	client := ca.Issue("alice")
	template := *client.TLS.Leaf
	template.CRLDistributionPoints = []string{"ldap://ca.example/1", own}
	der, err := x509.CreateCertificate(rand.Reader, &template, ca.TLS.Leaf, template.PublicKey, ca.TLS.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	client.TLS.Leaf, _ = x509.ParseCertificate(der)
	list := func(end time.Time, s scope) [][]byte { return [][]byte{crlWith(ca, end, issuingPoint(s))} }
	compromise := scope{OnlyReasons: asn1.BitString{Bytes: []byte{0x60}, BitLength: 3}}
	otherReasons := scope{OnlyReasons: asn1.BitString{Bytes: []byte{0x1f, 0x80}, BitLength: 9}}
	for name, c := range map[string]struct {
		lists [][]byte
		want  error
	}{
		"its partition":             {list(soon, scope{Point: pointAt(own)}), nil},
		"another partition":         {list(soon, scope{Point: pointAt(other)}), ErrUnusableCRL},
		"another partition expired": {slices.Concat(list(soon, scope{Point: pointAt(own)}), list(past, scope{Point: pointAt(other)})), nil},
		"its partition expired":     {slices.Concat(list(past, scope{Point: pointAt(own)}), list(soon, scope{Point: pointAt(other)})), ErrUnusableCRL},
		"expired complete list":     {append(list(soon, scope{Point: pointAt(own)}), ca.CRL(past)), nil},
		"only end entities":         {list(soon, scope{OnlyUsers: true}), nil},
		"only CAs":                  {list(soon, scope{OnlyCAs: true}), ErrUnusableCRL},
		"some reasons":              {list(soon, compromise), ErrUnusableCRL},
		"all reasons in two lists":  {slices.Concat(list(soon, compromise), list(soon, otherReasons)), nil},
	} {
		if _, err := checkWith(t, []testcert.Certificate{ca}, c.lists, client, ca); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestRevocationByAnotherKeyIsExplained(t *testing.T) {
	own, namesake := testcert.New("ca"), testcert.New("ca")
	client := own.Issue("alice")
	for want, signer := range map[bool]testcert.Certificate{false: own, true: namesake} {
		_, err := checkWith(t, []testcert.Certificate{own, namesake}, [][]byte{signer.CRL(soon, client.Serial())}, client, own)
		if !errors.Is(err, ErrRevoked) || strings.Contains(err.Error(), "another key") != want {
			t.Errorf("signed by another key: %t: %v", want, err)
		}
	}
}

// withUniversalString returns a CA with the key of ca, whose name is one letter in a string type that Go does not decode.
func withUniversalString(t *testing.T, ca testcert.Certificate, letter byte) testcert.Certificate {
	const universalString = 28
	name := pkix.RDNSequence{{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: asn1.RawValue{Tag: universalString, Bytes: []byte{0, 0, 0, letter}}}}}
	template := *ca.TLS.Leaf
	template.RawSubject, _ = asn1.Marshal(name)
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, template.PublicKey, ca.TLS.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	ca.TLS.Certificate = [][]byte{der}
	if ca.TLS.Leaf, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return ca
}

func TestListBelongsToItsCAWhateverTheEncodingOfTheName(t *testing.T) {
	first, second := withUniversalString(t, testcert.New("a"), 'a'), withUniversalString(t, testcert.New("b"), 'b')
	revoked, other := first.Issue("alice"), second.Issue("bob")
	cas, lists := []testcert.Certificate{second, first}, [][]byte{first.CRL(soon, revoked.Serial()), second.CRL(soon)}
	if _, err := checkWith(t, cas, lists, revoked, first); !errors.Is(err, ErrRevoked) {
		t.Errorf("the revoked client gets %v", err)
	}
	if _, err := checkWith(t, cas, lists, other, second); err != nil {
		t.Errorf("the other CA's client gets %v", err)
	}
}
