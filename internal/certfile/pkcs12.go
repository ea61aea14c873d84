package certfile

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
)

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
	encryptedData struct {
		Version int
		Info    struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Content   asn1.RawValue
		}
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
	certBag struct {
		Type asn1.ObjectIdentifier
		DER  []byte `asn1:"tag:0,explicit"`
	}
)

const (
	oidData           = "1.2.840.113549.1.7.1"
	oidEncryptedData  = "1.2.840.113549.1.7.6"
	oidFriendlyName   = "1.2.840.113549.1.9.20"
	oidLocalKeyID     = "1.2.840.113549.1.9.21"
	oidKeyBag         = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertBag        = "1.2.840.113549.1.12.10.1.3"
)

// A keystoreItem is a private key or a certificate, with the attributes that link the two.
type keystoreItem struct {
	der       []byte
	encrypted bool // the key is an EncryptedPrivateKeyInfo
	alias     string
	keyID     []byte
}

// A keystore is the content of a PKCS#12 file.
type keystore struct {
	keys, certs []keystoreItem
	password    passphrase
	verified    bool // a MAC or an encrypted safe has confirmed the password
}

var errPublicKeyMode = errors.New("it is protected by a public key instead of a password")

// parsePKCS12 verifies and decrypts a keystore in BER, except for its private keys. The error for a
// wrong password is x509.IncorrectPasswordError.
func parsePKCS12(ber []byte, password string) (*keystore, error) {
	var file pfx
	var content []byte
	var safes []contentInfo
	if !unmarshalBER(ber, &file) {
		return nil, errDamaged
	} else if file.AuthSafe.Type.String() != oidData {
		return nil, errPublicKeyMode
	} else if !unmarshalDER(file.AuthSafe.Content.Bytes, &content) || !unmarshalBER(content, &safes) {
		return nil, errDamaged
	}
	k := &keystore{password: newPassphrase(password)}
	if file.MAC.Digest.Algorithm.Algorithm != nil {
		var err error
		if k.verified, err = k.password.verifyMAC(file.MAC, content); !k.verified && password == "" {
			k.password.bmp = nil // some programs encode the empty password without a terminator
			k.verified, err = k.password.verifyMAC(file.MAC, content)
		}
		if err != nil {
			return nil, err
		} else if !k.verified {
			return nil, x509.IncorrectPasswordError
		}
	}
	for _, safe := range safes {
		bags, err := k.openSafe(safe)
		if err != nil {
			return nil, err
		}
		for _, bag := range bags {
			k.addBag(bag)
		}
	}
	return k, nil
}

func (k *keystore) openSafe(safe contentInfo) (bags []safeBag, err error) {
	var plain []byte
	var encrypted encryptedData
	switch safe.Type.String() {
	case oidData:
		unmarshalDER(safe.Content.Bytes, &plain)
	case oidEncryptedData:
		if !unmarshalDER(safe.Content.Bytes, &encrypted) {
			return nil, errDamaged
		}
		if plain, err = k.password.decrypt(encrypted.Info.Algorithm, joinPieces(encrypted.Info.Content)); err != nil {
			return nil, err
		}
	default:
		return nil, errPublicKeyMode
	}
	wasEncrypted := safe.Type.String() == oidEncryptedData
	if unmarshalBER(plain, &bags) {
		k.verified = k.verified || wasEncrypted
		return bags, nil
	} else if wasEncrypted && !k.verified {
		return nil, x509.IncorrectPasswordError
	}
	return nil, errDamaged
}

// addBag adds a key or an X.509 certificate, and ignores other content, such as Java's secret keys.
func (k *keystore) addBag(bag safeBag) {
	item := keystoreItem{der: bag.Value.Bytes}
	for _, a := range bag.Attributes {
		switch a.Type.String() {
		case oidFriendlyName:
			unmarshalDER(a.Values.Bytes, &item.alias)
		case oidLocalKeyID:
			unmarshalDER(a.Values.Bytes, &item.keyID)
		}
	}
	var cert certBag
	switch kind := bag.Type.String(); {
	case kind == oidKeyBag || kind == oidShroudedKeyBag:
		item.encrypted = kind == oidShroudedKeyBag
		k.keys = append(k.keys, item)
	case kind == oidCertBag && unmarshalDER(item.der, &cert):
		item.der = cert.DER
		k.certs = append(k.certs, item)
	}
}
