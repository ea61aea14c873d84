package certfile

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/textfile"
)

// KeyPairFiles lists the files that make up a certificate, its chain and its private key. Only Cert
// is required.
type KeyPairFiles struct {
	Cert     string // PEM certificates in any order, or a PKCS#12 keystore
	Key      string // the private key, if Cert does not contain it
	Chain    string // additional PEM certificates for the chain
	Password string // the password of the keystore or the encrypted key, on the first line
	Alias    string // not a file: the name of the keystore entry to use
}

// ErrNoKey is returned if there is no key file and the certificate file contains no private key.
var ErrNoKey = errors.New("contains no private key, so a key file is required")

// Load reads the files. It finds the certificate that belongs to the private key and orders its
// chain. Every error names the file at fault and never includes the password. An error is a
// *PEMError or an *fs.PathError, or wraps ErrNoKey.
func (k KeyPairFiles) Load() (tls.Certificate, error) {
	certFile, err := readPEM(k.Cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	keyFile := certFile
	if k.Key != "" && k.Key != k.Cert {
		if keyFile, err = readPEM(k.Key); err != nil {
			return tls.Certificate{}, err
		}
	}
	pw, err := readPassword(k.Password)
	if err != nil {
		return tls.Certificate{}, err
	}
	if k.Alias != "" && !keyFile.isPKCS12() && !keyFile.isJavaKeystore() {
		return tls.Certificate{}, &PEMError{keyFile.name, "is not a PKCS#12 keystore, so key_alias does not apply", "remove key_alias"}
	}
	key, certs, err := readKeyAndCertificates(certFile, keyFile, pw, k.Alias)
	if err != nil {
		if k.Key == "" && errors.Is(err, ErrNoKey) {
			return tls.Certificate{}, fmt.Errorf("%s: %w", k.Cert, ErrNoKey)
		} else if errors.Is(err, ErrNoKey) {
			err = keyFile.missingError(privateKey)
		}
		return tls.Certificate{}, err
	}
	if k.Chain != "" {
		chainFile, err := readPEM(k.Chain)
		if err != nil {
			return tls.Certificate{}, err
		}
		more, err := chainFile.certificates()
		if err != nil {
			return tls.Certificate{}, err
		}
		certs = append(certs, more...)
	}
	pair, others := buildChain(key, certs)
	if pair.Leaf == nil {
		first, _ := x509.ParseCertificate(certs[0]) // already parsed when it was read
		if a := first.PublicKeyAlgorithm; a != x509.RSA && a != x509.ECDSA && a != x509.Ed25519 {
			return pair, &PEMError{k.Cert, "contains a certificate with an unsupported key type", supportedKeyTypes}
		}
		return pair, &PEMError{k.Cert, fmt.Sprintf("the %s certificate for %q does not match the private key in %s", first.PublicKeyAlgorithm, first.Subject, keyFile.name), ""}
	}
	pair.Certificate = append(pair.Certificate, others...) // some clients may need them for another path
	return pair, nil
}

// readKeyAndCertificates returns the private key in keyFile and the DER certificates in certFile,
// which can be the same file. There is at least one certificate, and the first one is valid.
func readKeyAndCertificates(certFile, keyFile *pemFile, pw password, alias string) (key crypto.Signer, certs [][]byte, err error) {
	if certFile == keyFile && certFile.isPKCS12() {
		return certFile.keystoreEntry(pw, alias)
	}
	if certFile.isPKCS12() {
		return nil, nil, &PEMError{certFile.name, "is a PKCS#12 keystore, which contains its own private key", "remove the setting for the key file"}
	}
	if certs, err = certFile.certificates(); err != nil {
		if _, other := keyFile.certificates(); other == nil && certFile.keyBlock() != nil && keyFile.keyBlock() == nil {
			err = &PEMError{certFile.name, "contains the private key, and " + keyFile.name + " contains the certificate", "the two files are swapped"}
		}
		return nil, nil, err
	}
	if keyFile.isPKCS12() { // a renewed certificate for the key in a keystore
		key, more, err := keyFile.keystoreEntry(pw, alias)
		return key, append(certs, more...), err
	}
	key, err = keyFile.privateKey(pw)
	return key, certs, err
}

// buildChain returns the first certificate that matches the key, followed by its issuers in order,
// without duplicates. The pair is empty if no certificate matches. The second result holds the
// certificates for other keys that are unrelated or that crypto/x509 cannot parse.
func buildChain(key crypto.Signer, certs [][]byte) (pair tls.Certificate, others [][]byte) {
	var parsed []*x509.Certificate
	for _, der := range certs {
		if c, err := x509.ParseCertificate(der); err != nil {
			others = append(others, der)
		} else if !slices.ContainsFunc(parsed, c.Equal) {
			parsed = append(parsed, c)
		}
	}
	public := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	matches := func(c *x509.Certificate) bool { return public.Equal(c.PublicKey) }
	first := slices.IndexFunc(parsed, matches)
	if first < 0 {
		return pair, certs
	}
	pair = tls.Certificate{PrivateKey: key, Leaf: parsed[first]}
	parsed = slices.DeleteFunc(parsed, matches)
	for queue := []*x509.Certificate{pair.Leaf}; len(queue) > 0; queue = queue[1:] {
		pair.Certificate = append(pair.Certificate, queue[0].Raw)
		parsed = slices.DeleteFunc(parsed, func(c *x509.Certificate) bool {
			issued := IssuedBy(queue[0], c) // true for several certificates if a CA is cross-signed
			if issued {
				queue = append(queue, c)
			}
			return issued
		})
	}
	for _, c := range parsed {
		others = append(others, c.Raw)
	}
	return pair, others
}

// IssuedBy reports whether the issuer's key signed the certificate. If crypto/x509 does not support
// the signature algorithm, only the names are compared.
func IssuedBy(cert, issuer *x509.Certificate) bool {
	if !bytes.Equal(cert.RawIssuer, issuer.RawSubject) && cert.Issuer.String() != issuer.Subject.String() {
		return false
	}
	err := issuer.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature)
	return err == nil || errors.Is(err, x509.ErrUnsupportedAlgorithm) || errors.As(err, new(x509.InsecureAlgorithmError))
}

// password is the content of a password file. Its zero value means that there is no such file.
type password struct{ file, text string }

// readPassword reads the first line of a file. Spaces are part of the password, as in OpenSSL.
func readPassword(file string) (password, error) {
	if file == "" {
		return password{}, nil
	}
	text, err := textfile.Text(file)
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return password{file, string(bytes.TrimSuffix(line, []byte("\r")))}, err
}

// rejectedBy returns the error for a file that the password does not decrypt.
func (p password) rejectedBy(f *pemFile, content string) error {
	if p.file == "" {
		return &PEMError{f.name, "contains " + content + ", but no password is configured", "write the password to a file and set key_password_file (on the command line: --key-password-file)"}
	}
	return &PEMError{p.file, "does not contain the password of " + f.name, "the first line must be the password, without quotes or extra spaces"}
}
