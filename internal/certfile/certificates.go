// Package certfile reads certificates, private keys and PKCS#12 keystores. If a file has the wrong
// content or format, the error explains how to convert it.
package certfile

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/textfmt"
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

// Pool reads a bundle of CA certificates. An error is a *PEMError or an *fs.PathError.
func Pool(file string) (*x509.CertPool, error) {
	f, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if pool.AppendCertsFromPEM(f.text) {
		return pool, nil
	}
	if _, err := f.certificates(); err != nil {
		return nil, err
	}
	return nil, f.missingError(certificate)
}

// CheckComplete returns an error if a file has a damaged PEM block, which Pool would skip.
func CheckComplete(file string) error {
	f, err := readPEM(file)
	if err != nil {
		return err
	}
	return f.checkDamage()
}

// DecodePEM returns the PEM blocks in text, and reports whether all blocks could be decoded. Unlike
// package pem, it tolerates what editors add to a file.
func DecodePEM(text []byte) (blocks []*pem.Block, complete bool) {
	f := newPEMFile("", text)
	blocks = f.decodeBlocks()
	return blocks, bytes.Count(f.text, []byte("-BEGIN ")) <= len(blocks)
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
	raw, err := textfile.Read(name, textfile.MaxSize) // it can be a binary keystore
	if err != nil {
		return nil, err
	}
	return newPEMFile(name, raw), nil
}

func newPEMFile(name string, raw []byte) *pemFile {
	return &pemFile{name: name, raw: raw, text: []byte(strings.Join(textfile.SplitLines(textfile.Decode(raw)), "\n"))}
}

// command returns a shell command that consists of the given words, the file's name and further
// arguments.
func (f *pemFile) command(words string, more ...string) string {
	return textfmt.Command(slices.Concat(strings.Fields(words), []string{f.name}, more)...).String()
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
	if _, complete := DecodePEM(f.raw); !complete {
		return &PEMError{f.name, "contains a damaged PEM block", "check that the file is complete, and that each BEGIN and END marker is on its own line"}
	}
	return nil
}

// certificates returns the DER certificates of the file. The first one must be valid.
func (f *pemFile) certificates() (certs [][]byte, err error) {
	if err := f.checkDamage(); err != nil {
		return nil, err
	}
	for _, b := range f.decodeBlocks() {
		if b.Type == "CERTIFICATE" {
			certs = append(certs, b.Bytes)
		}
	}
	if len(certs) == 0 {
		return nil, f.missingError(certificate)
	}
	if _, err := x509.ParseCertificate(certs[0]); err != nil {
		return nil, &PEMError{f.name, "contains an invalid or unsupported certificate: " + err.Error(), ""}
	}
	return certs, nil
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
			return "a PKCS#7 bundle", "convert it: " + f.command("openssl pkcs7 -print_certs -in", "-out", "cert.pem")
		case b.Type == "TRUSTED CERTIFICATE" && wanted == certificate:
			return "a certificate with OpenSSL trust settings", "convert it: " + f.command("openssl x509 -in", "-out", "cert.pem")
		default:
			return fmt.Sprintf("a block of type %.40q", b.Type), ""
		}
	}
	if _, err := x509.ParseCertificate(f.raw); err == nil {
		return "a DER certificate", "convert it: " + f.command("openssl x509 -inform der -in", "-out", "cert.pem")
	}
	first := firstASN1Element(f.raw)
	switch {
	case parseKey(f.raw) != nil:
		return "a DER private key", "convert it: " + f.command("openssl pkey -inform der -in", "-out", "key.pem")
	case f.isPKCS12():
		return "a PKCS#12 keystore", "extract the certificates: " + f.command("openssl pkcs12 -legacy -nokeys -in", "-out", "ca.pem")
	case bytes.HasPrefix(first, []byte("\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02")): // id-signedData, RFC 5652 section 5.1
		return "a PKCS#7 bundle in DER", "convert it: " + f.command("openssl pkcs7 -inform der -print_certs -in", "-out", "cert.pem")
	case f.isJavaKeystore():
		format, converted := "JKS", strings.TrimSuffix(f.name, filepath.Ext(f.name))+".p12"
		if bytes.HasPrefix(f.raw, []byte(magicJCEKS)) {
			format = "JCEKS"
		}
		if converted == f.name {
			converted += ".p12"
		}
		return "a Java keystore (" + format + ")", "convert it to PKCS#12: " +
			f.command("keytool -importkeystore -srckeystore", "-srcstoretype", format, "-destkeystore", converted, "-deststoretype", "PKCS12")
	case first != nil:
		return "binary DER data", "convert it to PEM with openssl"
	}
	return "", ""
}

// firstASN1Element returns the data after the header of a long or indefinite-length SEQUENCE, or nil.
// Package asn1 cannot be used, because keystores are often in BER.
func firstASN1Element(data []byte) []byte {
	if len(data) < 2 || data[0] != 0x30 || data[1] < 0x80 || data[1] > 0x84 {
		return nil
	}
	return data[min(len(data), 2+int(data[1]&0x7f)):]
}
