package clientca

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testcert"
)

type fakeConn struct{ closes int }

func (c *fakeConn) Close() error {
	c.closes++
	return nil
}

// loadTrust loads a CA directory with the given files.
func loadTrust(t *testing.T, files ...[]byte) *Trust {
	t.Helper()
	trust, err := Source{CADir: filepath.Dir(writeFiles(t, files...)), MaxDepth: -1}.Load()
	if err != nil {
		t.Fatal(err)
	}
	return trust
}

// stateOf returns the result of a handshake in which a client has sent all of chain but its root.
func stateOf(chain ...testcert.Certificate) *tls.ConnectionState {
	var certs []*x509.Certificate
	for _, c := range chain {
		certs = append(certs, c.TLS.Leaf)
	}
	return &tls.ConnectionState{PeerCertificates: certs[:len(certs)-1], VerifiedChains: [][]*x509.Certificate{certs}}
}

// renew returns another certificate with the name and key of a root CA.
func renew(t *testing.T, ca testcert.Certificate) []byte {
	template := *ca.TLS.Leaf
	template.SerialNumber = big.NewInt(2)
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, template.PublicKey, ca.TLS.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func TestOnlyWithdrawnTrustClosesAConnection(t *testing.T) {
	past := time.Now().Add(-time.Hour)
	root, other := testcert.New("root"), testcert.New("other")
	middle := root.IssueCA("middle")
	leaf := middle.Issue("alice")
	valid, expired := stateOf(leaf, middle, root), stateOf(middle.IssueUntil(past, "bob"), middle, root)
	cas := root.CertPEM()
	type files = [][]byte
	for name, c := range map[string]struct {
		client *tls.ConnectionState
		files  files
		want   error
	}{
		"removed CA":                    {valid, files{other.CertPEM()}, ErrUntrusted},
		"removed CA of an expired one":  {expired, files{other.CertPEM()}, ErrUntrusted},
		"CA with the same name":         {valid, files{testcert.New("root").CertPEM()}, ErrUntrusted},
		"revoked":                       {valid, files{cas, middle.CRL(soon, leaf.Serial())}, ErrRevoked},
		"revoked by an expired CRL":     {valid, files{cas, middle.CRL(past, leaf.Serial())}, ErrRevoked},
		"revoked intermediate":          {valid, files{cas, root.CRL(soon, middle.Serial())}, ErrRevoked},
		"revoked above an expired CRL":  {valid, files{cas, middle.CRL(past), root.CRL(soon, middle.Serial())}, ErrRevoked},
		"revoked under a renewed CA":    {valid, files{renew(t, root), middle.CRL(soon, leaf.Serial())}, ErrRevoked},
		"revoked beside an empty file":  {valid, files{cas, nil, middle.CRL(soon, leaf.Serial())}, ErrRevoked},
		"added CA":                      {valid, files{cas, other.CertPEM()}, nil},
		"renewed CA":                    {valid, files{renew(t, root)}, nil},
		"intermediate replaces root":    {valid, files{middle.CertPEM()}, nil},
		"another client is revoked":     {valid, files{cas, middle.CRL(soon, big.NewInt(7))}, nil},
		"expired CRL":                   {valid, files{cas, middle.CRL(past)}, nil},
		"expired certificate":           {expired, files{cas, middle.CRL(soon)}, nil},
		"renewed CA of an expired one":  {expired, files{renew(t, root)}, nil},
		"empty file":                    {valid, files{other.CertPEM(), nil}, nil},
		"file that ends within a begin": {valid, files{slices.Concat(other.CertPEM(), cas[:7])}, nil},
	} {
		var conns Conns
		conn, late := new(fakeConn), new(fakeConn)
		conns.SetTrust(loadTrust(t, cas))
		if err := conns.Add(conn, c.client); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		closed := conns.SetTrust(loadTrust(t, c.files...))
		stays := c.want == nil
		if !errors.Is(errors.Join(closed...), c.want) || conn.closes != len(closed) || conns.Contains(conn) != stays {
			t.Errorf("%s: closed %d times because of %v, want %v", name, conn.closes, closed, c.want)
		}
		if err := conns.Add(late, c.client); !errors.Is(err, c.want) || conns.Contains(late) != stays {
			t.Errorf("%s during the handshake: got %v, want %v", name, err, c.want)
		}
	}
}

func TestCAIsRemovedOnlyOnceItsFileIsComplete(t *testing.T) {
	ca, other := testcert.New("ca"), testcert.New("other").CertPEM()
	var conns Conns
	load := func(content []byte) []error {
		trust, err := Source{CAFile: writeFiles(t, content), MaxDepth: -1}.Load()
		if err != nil {
			t.Fatal(err)
		}
		return conns.SetTrust(trust)
	}
	bundle := slices.Concat(other, ca.CertPEM())
	load(bundle)
	open, ended := new(fakeConn), new(fakeConn)
	for _, conn := range []*fakeConn{open, ended} {
		if err := conns.Add(conn, stateOf(ca.Issue("alice"), ca)); err != nil {
			t.Fatal(err)
		}
	}
	conns.Remove(ended)
	for size := len(other) + 1; size <= len(bundle); size++ {
		if closed := load(bundle[:size]); len(closed) > 0 {
			t.Fatalf("after %q: %v", bundle[len(other):size], closed)
		}
	}
	load(bundle[:len(other)+100])
	if closed := load(other); len(closed) != 1 || open.closes != 1 || ended.closes != 0 {
		t.Errorf("closed %d and %d times because of %v", open.closes, ended.closes, closed)
	}
}
