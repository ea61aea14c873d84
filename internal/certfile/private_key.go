package certfile

import (
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"strings"
)

const supportedKeyTypes = "supported types are RSA, ECDSA (P-256, P-384, P-521) and Ed25519"

// keyBlock returns the first private key block of the file, or nil.
func (f *pemFile) keyBlock() *pem.Block {
	for _, b := range f.decodeBlocks() {
		if isPrivateKey(b) {
			return b
		}
	}
	return nil
}

// privateKey returns the first private key of the file, decrypted if necessary, or ErrNoKey.
func (f *pemFile) privateKey(pw password) (crypto.Signer, error) {
	block := f.keyBlock()
	if block == nil {
		if err := f.checkDamage(); err != nil {
			return nil, err
		}
		return nil, ErrNoKey
	}
	pkcs8, legacy := block.Type == "ENCRYPTED PRIVATE KEY", strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED")
	der, err := block.Bytes, error(nil)
	switch {
	case block.Type == "OPENSSH PRIVATE KEY":
		return nil, &PEMError{f.name, "contains an OpenSSH key, not a TLS private key", "use the key with which the certificate was requested"}
	case (pkcs8 || legacy) && pw.file == "":
		return nil, pw.rejectedBy(f, "an encrypted private key")
	case pkcs8:
		der, err = newPassphrase(pw.text).decryptPKCS8(der)
	case legacy:
		//lint:ignore SA1019 The padding oracle of RFC 1423 does not apply to a local file that is read once.
		der, err = x509.DecryptPEMBlock(block, []byte(pw.text))
	}
	if err != nil && !errors.Is(err, x509.IncorrectPasswordError) {
		return nil, &PEMError{f.name, "contains a private key whose encryption is damaged or unsupported",
			"encrypt it again: " + f.command("openssl pkey -aes256 -in", "-out", "key.pem")}
	}
	if key := parseKey(der); key != nil {
		return key, nil
	}
	if (pkcs8 || legacy) && !isSequence(der) {
		return nil, pw.rejectedBy(f, "an encrypted private key")
	}
	return nil, &PEMError{f.name, "contains an invalid or unsupported private key", supportedKeyTypes}
}

// parseKey parses a private key in one of the encodings that crypto/tls accepts, or returns nil.
func parseKey(der []byte) crypto.Signer {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key
	}
	key, _ := x509.ParsePKCS8PrivateKey(der)
	signer, _ := key.(crypto.Signer)
	return signer
}

// isSequence tells a decrypted key from the result of a wrong password, whose random bytes
// practically never form an ASN.1 sequence.
func isSequence(der []byte) bool { return unmarshalDER(der, new([]asn1.RawValue)) }

// unmarshalDER reports whether der starts with a value that fits the target.
func unmarshalDER(der []byte, target any) bool {
	_, err := asn1.Unmarshal(der, target)
	return err == nil
}
