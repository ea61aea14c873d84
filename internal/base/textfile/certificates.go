package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
)

// PEMError explains why the contents of a certificate file or a key file cannot be used.
type PEMError struct {
	File    string
	Problem string // such as "contains an encrypted private key"
	Advice  string // may be empty
}

func (e *PEMError) Error() string {
	if e.Advice == "" {
		return e.File + ": " + e.Problem
	}
	return e.File + ": " + e.Problem + "; " + e.Advice
}

// Pair reads a certificate chain and its private key. Unlike tls.LoadX509KeyPair it tolerates what
// editors add to a file. An error is a *PEMError or an *fs.PathError, so it always names the file at
// fault.
func Pair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert.text, key.text)
	if err != nil {
		return tls.Certificate{}, diagnosePair(cert, key, err)
	}
	return pair, nil
}

// Pool reads a bundle of CA certificates. Its errors are like those of Pair.
func Pool(file string) (*x509.CertPool, error) {
	f, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if pool.AppendCertsFromPEM(f.text) {
		return pool, nil
	}
	if _, err := f.certificateBlocks(); err != nil {
		return nil, err
	}
	return nil, f.missingError(certificate)
}

// pemFile is a file that should be in PEM format.
type pemFile struct {
	name string
	raw  []byte
	// text is the content with each line trimmed, because encoding/pem silently skips indented
	// blocks.
	text []byte
}

func readPEM(name string) (*pemFile, error) {
	raw, err := Text(name)
	if err != nil {
		return nil, err
	}
	return &pemFile{name: name, raw: raw, text: []byte(strings.Join(splitLines(raw), "\n"))}, nil
}

// The expected contents of a file, as they appear in error messages.
const (
	certificate = "certificate"
	privateKey  = "private key"
)

// decodeBlocks returns the PEM blocks that can be decoded.
func (f *pemFile) decodeBlocks() (all []*pem.Block) {
	for block, rest := pem.Decode(f.text); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	return all
}

func isPrivateKey(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

// checkDamage reports blocks that package pem skips because it cannot decode them.
func (f *pemFile) checkDamage() error {
	if bytes.Count(f.text, []byte("-BEGIN ")) > len(f.decodeBlocks()) {
		return &PEMError{f.name, "contains a damaged PEM block", "check that the file is complete, and that each BEGIN and END marker is on its own line"}
	}
	return nil
}

// certificateBlocks returns the certificate blocks of the file. The first one must be valid.
func (f *pemFile) certificateBlocks() ([]*pem.Block, error) {
	if err := f.checkDamage(); err != nil {
		return nil, err
	}
	chain := slices.DeleteFunc(f.decodeBlocks(), func(b *pem.Block) bool { return b.Type != "CERTIFICATE" })
	if len(chain) == 0 {
		return nil, f.missingError(certificate)
	}
	if _, err := x509.ParseCertificate(chain[0].Bytes); err != nil {
		return nil, &PEMError{f.name, "contains an invalid or unsupported certificate: " + err.Error(), ""}
	}
	return chain, nil
}

// checkKey returns an error if the file has no private key, or if the key's PEM block shows that it
// is unusable.
func (f *pemFile) checkKey() error {
	blocks := f.decodeBlocks()
	i := slices.IndexFunc(blocks, isPrivateKey)
	switch {
	case i < 0:
		if err := f.checkDamage(); err != nil {
			return err
		}
		return f.missingError(privateKey)
	case blocks[i].Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(blocks[i].Headers["Proc-Type"], "ENCRYPTED"):
		return &PEMError{f.name, "contains an encrypted private key, and quorate cannot prompt for a passphrase",
			"decrypt it: openssl pkey -in FILE -out key.pem"}
	case blocks[i].Type == "OPENSSH PRIVATE KEY":
		return &PEMError{f.name, "contains an OpenSSH key, not a TLS private key", "use the key with which the certificate was requested"}
	}
	if !isDERKey(blocks[i].Bytes) {
		return &PEMError{f.name, "contains an invalid or unsupported private key", "supported types are RSA, ECDSA (P-256, P-384, P-521) and Ed25519"}
	}
	return nil
}

// diagnosePair explains why crypto/tls rejected a certificate and its key. The cause argument is
// the error from crypto/tls.
func diagnosePair(cert, key *pemFile, cause error) error {
	chain, err := cert.certificateBlocks()
	if err != nil {
		keys := slices.ContainsFunc(cert.decodeBlocks(), isPrivateKey)
		if _, other := key.certificateBlocks(); keys && other == nil && key.checkKey() != nil {
			return &PEMError{cert.name, "contains the private key, and " + key.name + " contains the certificate", "the two files are swapped"}
		}
		return err
	}
	if err := key.checkKey(); err != nil {
		return err
	}
	for i, block := range chain[1:] {
		if _, err := tls.X509KeyPair(pem.EncodeToMemory(block), key.text); err == nil {
			return &PEMError{cert.name, fmt.Sprintf("the chain is in the wrong order: the private key belongs to certificate %d of %d", i+2, len(chain)),
				"put that certificate first, followed by its issuers"}
		}
	}
	leaf, _ := x509.ParseCertificate(chain[0].Bytes) // certificateBlocks has already parsed it
	switch leaf.PublicKeyAlgorithm {
	case x509.RSA, x509.ECDSA, x509.Ed25519:
		return &PEMError{cert.name, fmt.Sprintf("the %s certificate for %q does not match the private key in %s", leaf.PublicKeyAlgorithm, leaf.Subject, key.name), ""}
	}
	return &PEMError{cert.name, "contains a certificate with an unsupported key type: " + cause.Error(), ""}
}

// missingError returns the error for a file that lacks the wanted certificate or private key. It
// describes what the file contains instead.
func (f *pemFile) missingError(wanted string) error {
	found, advice := f.identifyFormat(wanted)
	if found == "" {
		return &PEMError{f.name, "contains no PEM " + wanted, ""}
	}
	return &PEMError{f.name, "contains " + found + " instead of a PEM " + wanted, advice}
}

// identifyFormat recognizes file formats that are commonly supplied by mistake, and returns a
// description and advice. The description is "" for an unrecognized format.
func (f *pemFile) identifyFormat(wanted string) (found, advice string) {
	if blocks := f.decodeBlocks(); len(blocks) > 0 {
		switch b := blocks[0]; {
		case isPrivateKey(b):
			return "a private key", ""
		case b.Type == "CERTIFICATE":
			return "a certificate", ""
		case strings.HasSuffix(b.Type, "CERTIFICATE REQUEST"):
			return "a certificate signing request (CSR)", ""
		case strings.HasSuffix(b.Type, "PUBLIC KEY"):
			return "a public key", ""
		case b.Type == "PKCS7" && wanted == certificate:
			return "a PKCS#7 bundle", "convert it: openssl pkcs7 -print_certs -in FILE -out cert.pem"
		case b.Type == "TRUSTED CERTIFICATE" && wanted == certificate:
			return "a certificate with OpenSSL trust settings", "convert it: openssl x509 -in FILE -out cert.pem"
		default:
			return fmt.Sprintf("a block of type %.40q", b.Type), ""
		}
	}
	extract := "openssl pkcs12 -in FILE -clcerts -nokeys -out cert.pem (-cacerts for the CA certificates)"
	if wanted == privateKey {
		extract = "openssl pkcs12 -in FILE -nocerts -nodes -out key.pem"
	}
	if _, err := x509.ParseCertificate(f.raw); err == nil {
		return "a DER certificate", "convert it: openssl x509 -inform der -in FILE -out cert.pem"
	}
	first := firstASN1Element(f.raw)
	switch {
	case isDERKey(f.raw):
		return "a DER private key", "convert it: openssl pkey -inform der -in FILE -out key.pem"
	case bytes.HasPrefix(first, []byte{asn1.TagInteger, 1, 3}): // PKCS#12 starts with version number 3 (RFC 7292, section 4)
		return "a PKCS#12 keystore", "extract the " + wanted + ": " + extract
	case bytes.HasPrefix(first, []byte("\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02")): // id-signedData, RFC 5652 section 5.1
		return "a PKCS#7 bundle in DER", "convert it: openssl pkcs7 -inform der -print_certs -in FILE -out cert.pem"
	case bytes.HasPrefix(f.raw, []byte("\xfe\xed\xfe\xed")), bytes.HasPrefix(f.raw, []byte("\xce\xce\xce\xce")): // magic numbers of the JKS and JCEKS formats
		return "a Java keystore", "convert it to PKCS#12 with keytool -importkeystore, then extract the " + wanted + ": " + extract
	case first != nil:
		return "binary DER data", "convert it to PEM with openssl"
	}
	return "", ""
}

// isDERKey reports whether der is a private key in one of the encodings that crypto/tls accepts.
func isDERKey(der []byte) bool {
	_, pkcs1 := x509.ParsePKCS1PrivateKey(der)
	_, pkcs8 := x509.ParsePKCS8PrivateKey(der)
	_, sec1 := x509.ParseECPrivateKey(der)
	return pkcs1 == nil || pkcs8 == nil || sec1 == nil
}

// firstASN1Element returns the data after the header of a long or indefinite-length SEQUENCE, or nil.
// Package asn1 cannot be used, because keystores are often in BER.
func firstASN1Element(data []byte) []byte {
	if len(data) < 2 || data[0] != 0x30 || data[1] < 0x80 || data[1] > 0x84 {
		return nil
	}
	return data[min(len(data), 2+int(data[1]&0x7f)):]
}
