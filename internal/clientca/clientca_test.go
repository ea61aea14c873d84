package clientca

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

var soon = time.Now().Add(time.Hour)

// writeFiles writes each content to a file in a new directory, and returns the first file.
func writeFiles(t testing.TB, contents ...[]byte) (first string) {
	dir := t.TempDir()
	for i, content := range contents {
		if err := os.WriteFile(filepath.Join(dir, string(rune('a'+i))), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(dir, "a")
}

func toDER(text []byte) []byte {
	block, _ := pem.Decode(text)
	return block.Bytes
}

// version1CRL returns a list without version and extensions, as openssl ca writes it by default.
func version1CRL(ca testcert.Certificate, serial *big.Int) []byte {
	algorithm := pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}}
	//lint:ignore SA1019 x509.CreateRevocationList cannot write version 1 lists
	tbs := pkix.TBSCertificateList{Signature: algorithm, Issuer: ca.TLS.Leaf.Subject.ToRDNSequence(), ThisUpdate: time.Now().UTC(), NextUpdate: soon.UTC(),
		RevokedCertificates: []pkix.RevokedCertificate{{SerialNumber: serial, RevocationTime: time.Now().UTC()}}}
	signed, _ := asn1.Marshal(tbs)
	digest := sha256.Sum256(signed)
	signature, _ := ca.TLS.PrivateKey.(crypto.Signer).Sign(rand.Reader, digest[:], crypto.SHA256)
	der, _ := asn1.Marshal(pkix.CertificateList{TBSCertList: tbs, SignatureAlgorithm: algorithm, SignatureValue: asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
	return der
}

func verify(t testing.TB, trust *Trust, leaf, intermediate testcert.Certificate) [][]*x509.Certificate {
	chains, err := leaf.TLS.Leaf.Verify(x509.VerifyOptions{Roots: trust.Pool, Intermediates: intermediate.Pool()})
	if err != nil {
		t.Fatal(err)
	}
	return chains
}

func TestCheck(t *testing.T) {
	root, namesake := testcert.New("root"), testcert.New("root")
	sub := root.IssueCA("sub")
	leaf, past := sub.Issue("alice"), time.Now().Add(-time.Minute)
	file := func(parts ...[]byte) string { return writeFiles(t, slices.Concat(parts...)) }
	dir := func(files ...[]byte) string { return filepath.Dir(writeFiles(t, files...)) }
	tampered := toDER(sub.CRL(soon))
	tampered[len(tampered)-1] ^= 1
	for name, c := range map[string]struct {
		Source
		want error
	}{
		"not listed":              {Source{CRLFile: file(root.CRL(soon, leaf.Serial()), sub.CRL(soon, sub.Serial()))}, nil},
		"revoked leaf":            {Source{CRLFile: file(root.CRL(soon), sub.CRL(soon, leaf.Serial()))}, ErrRevoked},
		"DER":                     {Source{CRLFile: file(toDER(sub.CRL(soon, leaf.Serial())))}, ErrRevoked},
		"version 1":               {Source{CRLFile: file(version1CRL(sub, leaf.Serial()))}, ErrRevoked},
		"revoked intermediate":    {Source{CRLDir: dir([]byte("README"), root.CRL(soon, sub.Serial()))}, ErrRevoked},
		"revoked trusted CA":      {Source{CADir: dir(sub.TLS.Leaf.Raw), CRLFile: file(root.CRL(soon, sub.Serial()))}, ErrRevoked},
		"CRL in the CA file":      {Source{CAFile: file(root.CertPEM(), root.CRL(soon, sub.Serial()))}, ErrRevoked},
		"CA with the same name":   {Source{CADir: dir(namesake.CertPEM()), CRLFile: file(root.CRL(soon), namesake.CRL(past))}, nil},
		"expired":                 {Source{CRLFile: file(sub.CRL(past))}, ErrUnusableCRL},
		"expired, but used":       {Source{CRLFile: file(sub.CRL(past)), AcceptExpired: true}, nil},
		"expired and revoked":     {Source{CRLFile: file(sub.CRL(past, leaf.Serial())), AcceptExpired: true}, ErrRevoked},
		"superseded":              {Source{CRLDir: dir(sub.CRL(soon), sub.CRL(past, leaf.Serial()))}, nil},
		"invalid signature":       {Source{CRLFile: file(tampered)}, ErrUnusableCRL},
		"too deep":                {Source{MaxDepth: 1}, ErrUntrusted},
		"depth up to a known sub": {Source{MaxDepth: 1, CADir: dir(sub.CertPEM())}, nil},
	} {
		if c.CAFile == "" {
			c.CAFile = file(root.CertPEM())
		}
		if c.MaxDepth == 0 {
			c.MaxDepth = 2
		}
		trust, err := c.Load()
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if err := trust.Check(verify(t, trust, leaf, sub), time.Now()); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestLoadRejectsUnusableLists(t *testing.T) {
	ca := testcert.New("ca")
	good := ca.CRL(soon)
	for want, content := range map[string][]byte{
		"not signed by the configured CA":    testcert.New("ca").CRL(soon),
		"contains no certificate revocation": ca.CertPEM(),
		"damaged":                            slices.Concat(good, good[:100]),
		"invalid certificate revocation":     toDER(good)[:150],
	} {
		file := writeFiles(t, content)
		if _, err := (Source{CAFile: writeFiles(t, ca.CertPEM()), CRLFile: file}).Load(); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), file) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Ignoring the result of a failed download would make the CA's revoked certificates valid again.
func TestDirectoryWithFailedDownload(t *testing.T) {
	ca := testcert.New("ca")
	for _, content := range []string{"", "<html>Not Found</html>", "\x30\x82"} {
		for name, want := range map[string]struct{ inCRLDir, inCADir bool }{
			"sub.crl": {true, true}, "SUB.CRL": {true, true}, "5ed36f99.r0": {true, true},
			"sub.crl.pem": {true, false}, "sub.der": {true, false}, "README": {}, "sub.crl_url": {},
		} {
			dir := filepath.Dir(writeFiles(t, ca.CertPEM(), ca.CRL(soon)))
			file := filepath.Join(dir, name)
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			for source, rejected := range map[Source]bool{{CRLDir: dir}: want.inCRLDir, {CADir: dir}: want.inCADir} {
				if _, err := source.Load(); (err != nil) != rejected || (rejected && !strings.HasPrefix(err.Error(), file+": "+noCRL)) {
					t.Errorf("%s with %q in %+v: %v", name, content, source, err)
				}
			}
		}
	}
}

// The signature covers the whole list, so verifying it in each handshake would take linear time.
func TestLargeListIsVerifiedOnce(t *testing.T) {
	root := testcert.New("root")
	sub := root.IssueCA("sub")
	var serials []*big.Int
	for i := range int64(40_000) { // more than 1 MiB
		serials = append(serials, big.NewInt(1<<40+i))
	}
	trust, err := Source{CAFile: writeFiles(t, root.CertPEM()), CRLFile: writeFiles(t, sub.CRL(soon, serials...)), MaxDepth: -1}.Load()
	if err != nil {
		t.Fatal(err)
	}
	calls, original := 0, trust.CRLs[0].verify
	trust.CRLs[0].verify = func(ca *x509.Certificate) error { calls++; return original(ca) }
	for range 3 {
		if err := trust.Check(verify(t, trust, sub.Issue("alice"), sub), time.Now()); err != nil || calls != 1 {
			t.Fatalf("%v after %d signature verifications, want 1", err, calls)
		}
	}
}

func FuzzParseCRL(f *testing.F) {
	ca := testcert.New("ca")
	f.Add(toDER(ca.CRL(soon, big.NewInt(1))))
	f.Add(version1CRL(ca, big.NewInt(1)))
	f.Add(crlWith(ca, soon, issuingPoint(scope{Point: pointAt("http://ca.example/1.crl")})))
	f.Fuzz(func(t *testing.T, der []byte) {
		l, err := parseCRL("file", der)
		if err != nil {
			return
		}
		l.scope.reasonsFor(ca.TLS.Leaf)
		if l.isSignedBy(ca.TLS.Leaf) && !bytes.Contains(der, ca.TLS.Leaf.RawSubject) {
			t.Error("a list of another issuer has a valid signature")
		}
	})
}
