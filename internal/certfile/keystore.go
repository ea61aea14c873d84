package certfile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// isPKCS12 reports whether the file starts like a PKCS#12 keystore, with version number 3 (RFC 7292,
// section 4).
func (f *pemFile) isPKCS12() bool {
	return bytes.HasPrefix(firstASN1Element(f.raw), []byte{asn1.TagInteger, 1, 3})
}

// The magic numbers of Java's own keystore formats.
const (
	magicJKS   = "\xfe\xed\xfe\xed"
	magicJCEKS = "\xce\xce\xce\xce"
)

func (f *pemFile) isJavaKeystore() bool {
	return bytes.HasPrefix(f.raw, []byte(magicJKS)) || bytes.HasPrefix(f.raw, []byte(magicJCEKS))
}

// keystoreEntry returns the private key with the given alias in a PKCS#12 keystore, and its chain.
// The alias can be empty if there is only one key.
func (f *pemFile) keystoreEntry(pw password, alias string) (crypto.Signer, [][]byte, error) {
	store, err := parsePKCS12(f.raw, pw.text)
	if err == nil && (len(store.keys) == 0 || len(store.certs) == 0) {
		err = errors.New("it must contain a private key and its certificate")
	}
	if err != nil {
		return nil, nil, f.keystoreError(pw, err)
	}
	entry, err := f.selectKey(store.keys, alias)
	if err != nil {
		return nil, nil, err
	}
	if entry.encrypted {
		if entry.der, err = store.password.decryptPKCS8(entry.der); err != nil {
			return nil, nil, f.keystoreError(pw, err)
		}
	}
	key := parseKey(entry.der)
	switch {
	case key != nil:
	case !entry.encrypted || isSequence(entry.der):
		return nil, nil, &PEMError{f.name, "contains an unsupported private key", supportedKeyTypes}
	case store.verified:
		return nil, nil, &PEMError{f.name, "contains a private key whose password differs from the keystore's", "export the keystore again with one password"}
	default:
		return nil, nil, f.keystoreError(pw, x509.IncorrectPasswordError)
	}
	certs := store.certificatesFor(entry)
	if pair, _ := buildChain(key, certs); pair.Leaf != nil {
		return key, pair.Certificate, nil // without the other entries
	} else if _, err := x509.ParseCertificate(certs[0]); err != nil {
		return nil, nil, f.keystoreError(pw, err)
	}
	return key, certs, nil
}

func (f *pemFile) keystoreError(pw password, err error) error {
	if errors.Is(err, x509.IncorrectPasswordError) {
		return pw.rejectedBy(f, "a password-protected PKCS#12 keystore")
	}
	return &PEMError{f.name, "is not a usable PKCS#12 keystore: " + err.Error(),
		"to convert it to PEM: " + f.command("openssl pkcs12 -legacy -in", "-out", "cert-and-key.pem")}
}

func (f *pemFile) selectKey(keys []keystoreItem, alias string) (keystoreItem, error) {
	var aliases []string
	for _, key := range keys {
		if (alias == "" && len(keys) == 1) || (alias != "" && strings.EqualFold(key.alias, alias)) {
			return key, nil
		}
		aliases = append(aliases, key.alias)
	}
	problem := fmt.Sprintf("contains no private key with the alias %q", alias)
	if alias == "" {
		problem = fmt.Sprintf("contains %d private keys", len(keys))
	}
	return keystoreItem{}, &PEMError{f.name, problem, fmt.Sprintf("set key_alias to one of %q", aliases)}
}

// certificatesFor returns all certificates, starting with that of the key's entry. Other entries can
// have the same key, such as the one that a renewal has replaced.
func (k *keystore) certificatesFor(key keystoreItem) (certs [][]byte) {
	own := slices.IndexFunc(k.certs, func(c keystoreItem) bool { return len(key.keyID) > 0 && bytes.Equal(c.keyID, key.keyID) })
	if own < 0 {
		own = max(0, slices.IndexFunc(k.certs, func(c keystoreItem) bool { return key.alias != "" && c.alias == key.alias }))
	}
	for _, c := range slices.Concat(k.certs[own:own+1], k.certs[:own], k.certs[own+1:]) {
		certs = append(certs, c.der)
	}
	return certs
}
