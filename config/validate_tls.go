package config

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/tlspolicy"
)

// fileKey is a key of a tls section, with the file or directory that it refers to.
type fileKey struct{ key, file string }

// anyHasError reports whether one of the keys below path already has an error.
func (l *loader) anyHasError(path string, keys []fileKey) bool {
	return slices.ContainsFunc(keys, func(k fileKey) bool { return l.hasError(path + "." + k.key) })
}

// keyOfFile returns the key that refers to a file or its directory, or else the first key. For a
// file in a directory, it also returns the file's name as a prefix for messages.
func keyOfFile(keys []fileKey, file string) (key, prefix string) {
	if i := slices.IndexFunc(keys, func(k fileKey) bool { return k.file == file }); i >= 0 {
		return keys[i].key, ""
	}
	for _, k := range keys {
		if k.file != "" && filepath.Clean(k.file) == filepath.Dir(file) {
			return k.key, filepath.Base(file) + " "
		}
	}
	return keys[0].key, ""
}

// addFileError adds an error from a loader for the key below path whose file is at fault.
func (l *loader) addFileError(path string, keys []fileKey, err error) {
	var file, advice string
	problem := unwrapPathError(err).Error()
	if bad, ok := errors.AsType[*certfile.PEMError](err); ok {
		file = bad.File
		problem = bad.Problem
		advice = bad.Advice
	} else if bad, ok := errors.AsType[*fs.PathError](err); ok {
		file = bad.Path
	}
	key, prefix := keyOfFile(keys, file)
	if prefix == "" && errors.Is(err, syscall.EACCES) {
		l.addReadError(path+"."+key, err)
		return
	}
	l.addError(path+"."+key, prefix+problem, advice)
}

// checkPair loads the certificate whose keys are below path. It returns nil if that fails.
func (l *loader) checkPair(path string, c Certificate) *x509.Certificate {
	certPath, keyPath := path+".cert_file", path+".key_file"
	keys := []fileKey{{"cert_file", c.CertFile}, {"key_file", c.KeyFile}, {"chain_file", c.ChainFile}, {"key_password_file", c.KeyPasswordFile}}
	switch {
	case c.CertFile == "" && c.KeyFile == "":
		l.addError(certPath, "is required, together with key_file", "")
		return nil
	case c.CertFile == "":
		l.addError(keyPath, "requires cert_file", "")
		return nil
	case l.anyHasError(path, keys):
		if !l.hasError(certPath) && c.KeyFile != "" && c.KeyFile != c.CertFile {
			_, err := certfile.Pool(c.CertFile)
			l.addPEMError(certPath, err)
		}
		return nil
	}
	pair, err := c.Files().Load()
	if errors.Is(err, certfile.ErrNoKey) {
		l.addError(certPath, "requires key_file", "")
	} else if err != nil {
		l.addFileError(path, keys, err)
	} else if c.KeyFile == "" {
		keyPath = certPath
		l.checkFile(certPath, c.CertFile, "secret")
	}
	if k, ok := pair.PrivateKey.(*rsa.PrivateKey); ok && k.N.BitLen() < 1024 { // crypto/rsa refuses to sign with a key this short
		l.warn(keyPath, fmt.Sprintf("the RSA key has only %d bits, so every handshake with it fails: use at least 2048 bits", k.N.BitLen()))
	}
	if len(pair.Certificate) > 1 && !certfile.IssuedBy(pair.Leaf, pair.Leaf) {
		// Load has sorted the chain, so the issuer is second if it is present.
		if next, err := x509.ParseCertificate(pair.Certificate[1]); err == nil && !certfile.IssuedBy(pair.Leaf, next) {
			if c.ChainFile != "" {
				certPath = path + ".chain_file"
			}
			l.warn(certPath, fmt.Sprintf("lacks the certificate of the issuer %q, so clients may be unable to verify the chain", pair.Leaf.Issuer))
		}
	}
	return pair.Leaf
}

// acmeLeaf stands for the certificates of shared.acme.hosts in the checks of cipher suites and curves.
var acmeLeaf = &x509.Certificate{PublicKeyAlgorithm: x509.ECDSA, PublicKey: &ecdsa.PublicKey{Curve: elliptic.P256()}}

// describeSubject returns the owner of a certificate for a message.
func describeSubject(c *x509.Certificate) string {
	if c == acmeLeaf {
		return "each ACME host"
	}
	return strconv.Quote(c.Subject.String())
}

// rejectKeyPairOptions adds an error for each option that is set in a section without a certificate.
func (l *loader) rejectKeyPairOptions(path string, o KeyPairOptions) {
	for _, k := range []fileKey{{"chain_file", o.ChainFile}, {"key_password_file", o.KeyPasswordFile}, {"key_alias", o.KeyAlias}} {
		if k.file != "" {
			l.addError(path+"."+k.key, "requires cert_file", "")
		}
	}
}

func (l *loader) checkTrafficTLS(path string, x TrafficListener) {
	t := x.TLS
	var leaves []*x509.Certificate
	hasPair := t.CertFile != "" || t.KeyFile != ""
	needsPair := len(t.Certificates) == 0 && !t.ACME
	if hasPair || needsPair {
		leaves = append(leaves, l.checkPair(path, t.Pair()))
	} else {
		l.rejectKeyPairOptions(path, t.KeyPairOptions)
	}
	for i, c := range t.Certificates {
		leaves = append(leaves, l.checkPair(indexPath(path+".certificates", i), c))
	}
	if t.ACME {
		leaves = append(leaves, acmeLeaf)
	}
	l.checkListenerTLS(path, &t.TLS, slices.Contains(x.ALPN(), "h2"), leaves...)
	if t.ClientCertHeaders != "none" && t.ClientAuth == "none" && !x.IsTCP() {
		l.addError(path+".client_cert_headers", "requires client_auth to be require or request", "")
	}
}

// checkClientAuth checks client_auth below path, and loads the CAs and CRLs.
func (l *loader) checkClientAuth(path, clientAuth, caFile string, v ClientVerification) {
	keys := []fileKey{{"client_ca_file", caFile}, {"client_ca_dir", v.ClientCADir}, {"client_crl_file", v.ClientCRLFile}, {"client_crl_dir", v.ClientCRLDir}}
	switch {
	case clientAuth == "none":
		l.rejectClientKeys(path, caFile, v, "requires client_auth to be require or request")
	case clientAuth != "require" && clientAuth != "request":
	case caFile == "" && v.ClientCADir == "":
		l.addError(path+".client_auth", "requires client_ca_file", "")
	case !l.anyHasError(path, keys):
		trust, err := v.Source(caFile).Load()
		if err != nil {
			l.addFileError(path, keys, err)
			return
		}
		for _, crl := range trust.CRLs {
			key, prefix := keyOfFile(keys, crl.File)
			if crl.Expired(time.Now()) {
				effect := "all certificates of this CA are rejected"
				if v.ClientCRLAllowExpired {
					effect = "recent revocations are unknown"
				}
				l.warn(path+"."+key, fmt.Sprintf("%scontains a CRL of %q that expired on %s, so %s", prefix, crl.Issuer, crl.NextUpdate.UTC().Format(time.RFC3339), effect))
			}
			if !crl.Verified() {
				l.warn(path+"."+key, fmt.Sprintf("%scontains a CRL of %q, which is not a configured CA; the list applies only if clients send that CA as an intermediate", prefix, crl.Issuer))
			}
		}
	}
}

// rejectClientKeys adds an error for each key below path that configures client verification.
func (l *loader) rejectClientKeys(path, caFile string, v ClientVerification, rule string) {
	reject := func(key string, set bool) {
		if set {
			l.addError(path+"."+key, rule, "")
		}
	}
	reject("client_ca_file", caFile != "")
	reject("client_ca_dir", v.ClientCADir != "")
	reject("client_crl_file", v.ClientCRLFile != "")
	reject("client_crl_dir", v.ClientCRLDir != "")
	reject("client_verify_depth", v.ClientVerifyDepth.Given)
}

// checkListenerTLS checks the keys that MCMP and traffic listeners have in common, except for the
// certificates. Those that could be loaded are passed as leaves; the others are nil.
func (l *loader) checkListenerTLS(path string, t *TLS, http2 bool, leaves ...*x509.Certificate) {
	l.checkClientAuth(path, t.ClientAuth, t.ClientCAFile, t.ClientVerification)
	if len(t.ClientNames) > 0 && t.ClientAuth != "require" {
		l.addError(path+".client_names", "requires client_auth to be require", "")
	}
	leaves = slices.DeleteFunc(leaves, func(c *x509.Certificate) bool { return c == nil })
	l.checkCipherSuites(path+".cipher_suites", t, http2, leaves)
	l.checkCurves(path+".curves", t, leaves)
}

func (l *loader) checkCipherSuites(path string, t *TLS, http2 bool, leaves []*x509.Certificate) {
	var suites []tlspolicy.Suite
	for i, name := range t.CipherSuites {
		if s, ok := tlspolicy.FindSuite(name); ok {
			suites = append(suites, s)
		} else if upper := strings.ToUpper(name); strings.HasPrefix(upper, "TLS_AES_") || strings.HasPrefix(upper, "TLS_CHACHA20_") {
			l.addError(indexPath(path, i), "is a TLS 1.3 cipher suite, and those are not configurable", "remove it; to allow only TLS 1.3, set min_version: \"1.3\"")
		} else {
			var known []string
			for _, s := range tlspolicy.Suites {
				known = append(known, s.OpenSSL)
			}
			l.addError(indexPath(path, i), "is not a supported cipher suite", "list one suite per item, by its IANA or OpenSSL name: "+textfmt.Alternatives(known))
		}
	}
	switch {
	case len(suites) == 0 || l.hasError(path):
	case t.MinVersion == "1.3":
		l.warn(path, "has no effect, because min_version is 1.3")
	case http2 && !slices.ContainsFunc(suites, tlspolicy.Suite.AllowsHTTP2):
		l.addError(path, "lists no cipher suite that HTTP/2 allows", "add a GCM or CHACHA20 suite, or set the listener's protocols to [http/1.1]")
	default:
		for _, c := range leaves {
			fits := func(s tlspolicy.Suite) bool {
				return s.NeedsRSA() == (c.PublicKeyAlgorithm == x509.RSA) && (!http2 || s.AllowsHTTP2())
			}
			if !slices.ContainsFunc(suites, fits) {
				l.warn(path, fmt.Sprintf("lists no usable suite for the %s certificate of %s, so TLS 1.2 clients cannot use it", c.PublicKeyAlgorithm, describeSubject(c)))
			}
		}
	}
}

func (l *loader) checkCurves(path string, t *TLS, leaves []*x509.Certificate) {
	var classic []string // the groups that TLS 1.2 can use
	for i, name := range t.Curves {
		if c, ok := tlspolicy.FindCurve(name); !ok {
			var known []string
			for _, c := range tlspolicy.Curves {
				known = append(known, c.Names[0])
			}
			l.addError(indexPath(path, i), "must be "+textfmt.Alternatives(known), "")
		} else if !c.NeedsTLS13() {
			classic = append(classic, c.Names[0])
		}
	}
	if len(t.Curves) == 0 || l.hasError(path) || t.MinVersion == "1.3" {
		return
	}
	if len(classic) == 0 {
		l.addError(path, "lists only groups that require TLS 1.3", "add X25519 or P-256, or set min_version: \"1.3\"")
		return
	}
	for _, c := range leaves {
		if key, ok := c.PublicKey.(*ecdsa.PublicKey); ok && !slices.Contains(classic, key.Params().Name) {
			l.warn(path, fmt.Sprintf("lacks %s, the curve of the certificate of %s, so TLS 1.2 clients may receive another certificate", key.Params().Name, describeSubject(c)))
		}
	}
}
