// Package clientca loads the certificate authorities (CAs) and certificate revocation lists (CRLs)
// for client certificates, and checks verified chains against them.
package clientca

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/textfile"
)

// maxFileSize allows for CRLs with a few million entries.
const maxFileSize = 256 << 20

// Source specifies where the CAs and CRLs are and how they are applied. All paths are optional.
type Source struct {
	CAFile, CADir   string // certificates, and possibly CRLs
	CRLFile, CRLDir string
	MaxDepth        int  // maximum number of CAs in a chain, including the trusted one; negative: no limit
	AcceptExpired   bool // keep using an expired CRL instead of rejecting its CA's certificates
}

// Files returns the directories and files that Load reads. Hidden files are skipped, such as the
// bookkeeping entries in a Kubernetes volume.
func (s Source) Files() []string {
	var files []string
	for _, path := range []string{s.CAFile, s.CADir, s.CRLFile, s.CRLDir} {
		if path != "" {
			files = append(files, path)
		}
	}
	for _, dir := range []string{s.CADir, s.CRLDir} {
		inside, _ := listFiles(dir) // Load reports the error
		files = append(files, inside...)
	}
	return files
}

func listFiles(dir string) (files []string, err error) {
	if dir == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			files = append(files, file)
		}
	}
	return files, err
}

// Trust is the loaded content of a Source. It is safe for concurrent use.
type Trust struct {
	Pool *x509.CertPool
	CRLs []*CRL
	// IncompleteFile names a CA file that is empty or has a damaged block, if there is one. It may be
	// half written, so a CA that is missing does not count as removed for open connections.
	IncompleteFile string

	source   Source
	cas      []*x509.Certificate
	parents  map[string]*x509.Certificate // by the DER of each CA: the other CA that issued it, or nil
	byIssuer map[string][]*CRL
	digest   [sha256.Size]byte // of all CAs and CRLs
}

// Load reads the files. An error is a *certfile.PEMError or an *fs.PathError.
func (s Source) Load() (*Trust, error) {
	t := &Trust{Pool: x509.NewCertPool(), source: s, parents: map[string]*x509.Certificate{}, byIssuer: map[string][]*CRL{}}
	if s.CAFile != "" {
		if _, err := certfile.Pool(s.CAFile); err != nil { // explains a file in the wrong format
			return nil, err
		}
		if err := t.readFile(s.CAFile, true); err != nil {
			return nil, err
		}
	}
	for _, from := range []struct {
		path       string
		isDir, cas bool
	}{{s.CADir, true, true}, {s.CRLFile, false, false}, {s.CRLDir, true, false}} {
		if from.path != "" {
			if err := t.readPath(from.path, from.isDir, from.cas); err != nil {
				return nil, err
			}
		}
	}
	for _, ca := range t.cas {
		if i := slices.IndexFunc(t.cas, func(c *x509.Certificate) bool { return c != ca && certfile.IssuedBy(ca, c) }); i >= 0 {
			t.parents[string(ca.Raw)] = t.cas[i]
		}
	}
	for _, l := range t.CRLs {
		if err := l.findSigner(t.cas); err != nil {
			return nil, err
		}
	}
	all := slices.Clone(t.CRLs)
	t.CRLs = slices.DeleteFunc(t.CRLs, func(l *CRL) bool { return slices.ContainsFunc(all, l.isSupersededBy) })
	for _, l := range t.CRLs {
		t.byIssuer[l.Issuer] = append(t.byIssuer[l.Issuer], l)
	}
	return t, nil
}

const noCRL = "contains no certificate revocation list (CRL) in PEM or DER format"

// crlExtension matches .crl and the extensions of the links that openssl rehash creates for CRLs.
var crlExtension = regexp.MustCompile(`^\.(crl|r\d+)$`)

// readPath reads a file or a directory, which must contain a certificate if cas is true, and a CRL
// otherwise. An empty CRL directory would silently disable revocation. So would a failed download
// that leaves an empty file or an error page, so files that are named like a CRL are never ignored.
func (t *Trust) readPath(path string, isDir, cas bool) (err error) {
	files := []string{path}
	if isDir {
		if files, err = listFiles(path); err != nil {
			return err
		}
	}
	before := len(t.CRLs)
	for _, file := range files {
		crls, digest := len(t.CRLs), t.digest
		if err := t.readFile(file, cas); err != nil {
			return err
		}
		ext := strings.ToLower(filepath.Ext(file))
		isCRLFileWithoutCRL := crlExtension.MatchString(ext) && len(t.CRLs) == crls
		addedNothing := !cas && (ext == ".pem" || ext == ".der") && t.digest == digest
		if isCRLFileWithoutCRL || addedNothing {
			return &certfile.PEMError{File: file, Problem: noCRL, Advice: "download it again, or remove the file"}
		}
	}
	if cas && len(t.cas) == 0 {
		return &certfile.PEMError{File: path, Problem: "contains no certificate"}
	} else if !cas && len(t.CRLs) == before {
		return &certfile.PEMError{File: path, Problem: noCRL}
	}
	return nil
}

// readFile adds the CRLs in a file, and its certificates if cas is true. It ignores other content.
func (t *Trust) readFile(file string, cas bool) error {
	data, err := textfile.Read(file, maxFileSize)
	if err != nil {
		return err
	}
	add := func(der []byte, isCRL bool) error {
		t.digest = sha256.Sum256(append(t.digest[:], der...))
		if isCRL {
			l, err := parseCRL(file, der)
			t.CRLs = append(t.CRLs, l)
			return err
		}
		// Like x509.CertPool, skip the certificates of a bundle that cannot be parsed.
		if ca, err := x509.ParseCertificate(der); cas && err == nil && !slices.ContainsFunc(t.cas, ca.Equal) {
			t.cas, t.parents[string(der)] = append(t.cas, ca), nil
			t.Pool.AddCert(ca)
		}
		return nil
	}
	if isSignedDER(data) {
		_, err := x509.ParseCertificate(data)
		return add(data, err != nil)
	}
	blocks, complete := certfile.DecodePEM(data)
	if !complete && (file != t.source.CAFile || strings.Contains(string(data), "X509 CRL")) {
		return &certfile.PEMError{File: file, Problem: "contains a damaged PEM block", Advice: "check that the file is complete"}
	}
	if cas && (!complete || endsBeforeBlock(data)) {
		t.IncompleteFile = file
	}
	for _, b := range blocks {
		if isCRL := b.Type == "X509 CRL"; isCRL || b.Type == "CERTIFICATE" {
			if err := add(b.Bytes, isCRL); err != nil {
				return err
			}
		}
	}
	return nil
}

// isSignedDER reports whether data starts like a certificate or a CRL in DER: with a sequence of at
// least 128 bytes whose first element is also a sequence. Keys and keystores start with an integer.
func isSignedDER(data []byte) bool {
	const sequence = 0x30
	return len(data) > 6 && data[0] == sequence && data[1] > 0x80 && data[1] <= 0x84 && data[2+data[1]&0x7f] == sequence
}

// Equal reports whether both have the same CAs, CRLs and IncompleteFile. The argument can be nil.
func (t *Trust) Equal(other *Trust) bool {
	return other != nil && t.digest == other.digest && t.IncompleteFile == other.IncompleteFile
}

// The reasons for which Check rejects a certificate.
var (
	ErrRevoked     = errors.New("is revoked")
	ErrUnusableCRL = errors.New("cannot be checked for revocation")
	ErrUntrusted   = errors.New("is not trusted")
)

// Check returns nil if one of the verified chains of a client certificate ends in a current CA, is
// within the depth limit and has no revoked certificate. Its cost does not depend on the size of
// the CRLs.
func (t *Trust) Check(chains [][]*x509.Certificate, now time.Time) (err error) {
	for _, chain := range chains {
		if err = t.checkChain(chain, now); err == nil {
			break
		}
	}
	return err
}

func (t *Trust) checkChain(chain []*x509.Certificate, now time.Time) error {
	// The chains of a resumed session were verified earlier, possibly by another replica.
	parent, trusted := t.parents[string(chain[len(chain)-1].Raw)]
	if !trusted {
		return fmt.Errorf("certificate %q %w: its CA has been removed", chain[0].Subject, ErrUntrusted)
	}
	if limit := t.source.MaxDepth; limit >= 0 && len(chain)-1 > limit {
		return fmt.Errorf("certificate %q %w: its chain has depth %d, but client_verify_depth is %d", chain[0].Subject, ErrUntrusted, len(chain)-1, limit)
	}
	if len(t.CRLs) == 0 {
		return nil
	}
	// A chain ends at the first trusted CA, which can be an intermediate CA that its root has revoked.
	for ; parent != nil && !slices.ContainsFunc(chain, parent.Equal); parent = t.parents[string(parent.Raw)] {
		chain = append(slices.Clip(chain), parent)
	}
	var unusable error // reported last, so that it cannot hide a revocation further up
	for i, issuer := range chain[1:] {
		if bytes.Equal(chain[i].RawSubjectPublicKeyInfo, issuer.RawSubjectPublicKeyInfo) && chain[i].IsCA {
			continue // two editions of one root certificate
		}
		err := t.checkRevocation(chain[i], issuer, now)
		if errors.Is(err, ErrRevoked) {
			return err
		}
		unusable = cmp.Or(unusable, err)
	}
	return unusable
}
