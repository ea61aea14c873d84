package textfile

import (
	"bytes"
	"crypto"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"software.sslmate.com/src/go-pkcs12"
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
	key, first, others, err := pkcs12.DecodeChain(f.raw, pw.text)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, nil, pw.rejectedBy(f, "a password-protected PKCS#12 keystore")
	}
	// The library has verified the MAC, but it cannot select one of several keys. It is therefore
	// given a copy of the keystore without the other keys.
	if keys, certSafes := splitKeystore(f.raw); len(keys) > 1 || len(keys) == 1 && alias != "" {
		var aliases []string
		for _, bag := range keys {
			aliases = append(aliases, bag.alias())
		}
		i := slices.IndexFunc(aliases, func(a string) bool { return alias != "" && strings.EqualFold(a, alias) })
		if advice := fmt.Sprintf("set key_alias to one of %q", aliases); alias == "" {
			return nil, nil, &PEMError{f.name, fmt.Sprintf("contains %d private keys", len(keys)), advice}
		} else if i < 0 {
			return nil, nil, &PEMError{f.name, fmt.Sprintf("contains no private key with the alias %q", alias), advice}
		}
		key, first, others, err = pkcs12.DecodeChain(packKeystore(append(certSafes, plainSafe(keys[i])), pw.text), pw.text)
	}
	if errors.Is(err, pkcs12.ErrDecryption) {
		return nil, nil, &PEMError{f.name, "contains a private key whose password differs from the keystore's", "export the keystore again with one password"}
	} else if err != nil {
		return nil, nil, &PEMError{f.name, "is not a usable PKCS#12 keystore: " + strings.TrimPrefix(err.Error(), "pkcs12: "),
			"it must contain a private key and its certificate; to convert it to PEM: " + f.command("openssl pkcs12 -legacy -in", "-out", "cert-and-key.pem")}
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, nil, &PEMError{f.name, "contains an unsupported private key", supportedKeyTypes}
	}
	certs := [][]byte{first.Raw}
	for _, c := range others {
		certs = append(certs, c.Raw)
	}
	if pair, _ := buildChain(signer, certs); pair.Leaf != nil {
		certs = pair.Certificate // omit the other entries
	}
	return signer, certs, nil
}

// decryptWithPKCS12Scheme decrypts a PKCS#8 key that uses an algorithm of RFC 7292, appendix C, as
// Java and old versions of OpenSSL write it. The library implements these only inside keystores.
func decryptWithPKCS12Scheme(der []byte, password string) ([]byte, error) {
	bag := safeBag{Type: oidShroudedKeyBag, Value: explicitTag(der)}
	//lint:ignore SA1019 ToPEM is deprecated because it mislabels the key's encoding, which parseKey detects.
	blocks, err := pkcs12.ToPEM(packKeystore([]contentInfo{plainSafe(bag), plainSafe()}, password), password)
	if errors.As(err, new(pkcs12.NotImplementedError)) || err != nil && strings.Contains(err.Error(), "not supported") {
		return nil, errUnsupportedEncryption
	} else if err != nil {
		return nil, x509.IncorrectPasswordError
	}
	return blocks[0].Bytes, nil
}

// The structures of RFC 7292, section 4.
type (
	pfx struct {
		Version  int
		AuthSafe contentInfo
		MAC      macData `asn1:"optional"`
	}
	contentInfo struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue
	}
	macData struct {
		Digest struct {
			Algorithm pkix.AlgorithmIdentifier
			Value     []byte
		}
		Salt []byte
	}
	safeBag struct {
		Type       asn1.ObjectIdentifier
		Value      asn1.RawValue
		Attributes []bagAttribute `asn1:"set,optional"`
	}
	bagAttribute struct {
		Type   asn1.ObjectIdentifier
		Values asn1.RawValue
	}
)

var (
	oidData           = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}
	oidFriendlyName   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 20}
	oidKeyBag         = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 1}
	oidShroudedKeyBag = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 2}
	oidSecretBag      = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 10, 1, 5}
	oidSHA1           = asn1.ObjectIdentifier{1, 3, 14, 3, 2, 26}
)

func (b safeBag) alias() (name string) {
	for _, a := range b.Attributes {
		if a.Type.Equal(oidFriendlyName) {
			unmarshalDER(a.Values.Bytes, &name)
		}
	}
	return name
}

// unwrap parses the content of an unencrypted ContentInfo, and reports whether it succeeded.
func (c contentInfo) unwrap(target any) bool {
	var data []byte
	return c.Type.Equal(oidData) && unmarshalDER(c.Content.Bytes, &data) && unmarshalDER(data, target)
}

// splitKeystore returns the key bags of a keystore and the safes with its remaining content. Key
// bags are encrypted individually, so they can be listed without the password.
func splitKeystore(der []byte) (keys []safeBag, rest []contentInfo) {
	var store pfx
	var safes []contentInfo
	if !unmarshalDER(der, &store) || !store.AuthSafe.unwrap(&safes) {
		return nil, nil
	}
	for _, safe := range safes {
		var bags, others []safeBag
		if !safe.unwrap(&bags) {
			rest = append(rest, safe)
		}
		for _, bag := range bags {
			if bag.Type.Equal(oidKeyBag) || bag.Type.Equal(oidShroudedKeyBag) {
				keys = append(keys, bag)
			} else if !bag.Type.Equal(oidSecretBag) {
				others = append(others, bag)
			}
		}
		if len(others) > 0 {
			rest = append(rest, plainSafe(others...))
		}
	}
	return keys, rest
}

func plainSafe(bags ...safeBag) contentInfo { return wrapData(marshalDER(bags)) }

func wrapData(data []byte) contentInfo { return contentInfo{oidData, explicitTag(marshalDER(data))} }

func explicitTag(der []byte) asn1.RawValue {
	return asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: der}
}

// marshalDER returns nil for a value that cannot be encoded, which the library then rejects.
func marshalDER(value any) []byte {
	der, _ := asn1.Marshal(value)
	return der
}

// packKeystore returns a keystore with the given safes. It exists only in memory, so its MAC, which
// the library requires, uses the simplest parameters: SHA-1, no salt and one iteration of the key
// derivation in RFC 7292, appendix B.2.
func packKeystore(safes []contentInfo, password string) []byte {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		encoded = binary.BigEndian.AppendUint16(encoded, unit)
	}
	const size, macPurpose = sha1.BlockSize, 3
	filled := bytes.Repeat(encoded, size)[:(len(encoded)+size-1)/size*size]
	key := sha1.Sum(append(bytes.Repeat([]byte{macPurpose}, size), filled...))

	content := marshalDER(safes)
	mac := hmac.New(sha1.New, key[:])
	mac.Write(content)
	store := pfx{Version: 3, AuthSafe: wrapData(content)}
	store.MAC.Digest.Algorithm.Algorithm, store.MAC.Digest.Value = oidSHA1, mac.Sum(nil)
	return marshalDER(store)
}
