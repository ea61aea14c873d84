package autotls

import (
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/acmerecord"
)

// A Keyring encrypts private keys for the Raft log. It has one AES-256-GCM key per secret, derived
// with HKDF. An encrypted key has the form "ID:BASE64", where ID identifies the secret. The host
// name is authenticated, so a key is usable only in the record for which it was encrypted.
type Keyring struct {
	ids   []string
	aeads map[string]cipher.AEAD
}

var errUnknownSecret = errors.New("the private key is encrypted with a secret that this replica does not have")

// NewKeyring returns a keyring for the given secrets, in order of preference.
func NewKeyring(secrets ...[32]byte) *Keyring {
	k := &Keyring{aeads: map[string]cipher.AEAD{}}
	for _, secret := range secrets {
		// None of these calls can fail with the given lengths.
		id, _ := hkdf.Key(sha256.New, secret[:], nil, "quorate acme key id v1", 8)
		key, _ := hkdf.Key(sha256.New, secret[:], nil, "quorate acme key encryption v1", 32)
		block, _ := aes.NewCipher(key)
		k.ids = append(k.ids, hex.EncodeToString(id))
		k.aeads[hex.EncodeToString(id)], _ = cipher.NewGCMWithRandomNonce(block)
	}
	return k
}

// IDs identifies the secrets without revealing them.
func (k *Keyring) IDs() []string { return k.ids }

// Has reports whether the keyring has the secret of an encrypted key.
func (k *Keyring) Has(encrypted string) bool { return k.aeads[acmerecord.SecretID(encrypted)] != nil }

// commonID returns the ID of the first secret that all peers also have, or "" if there is none.
func (k *Keyring) commonID(peers []Peer) string {
	for _, id := range k.ids {
		if !slices.ContainsFunc(peers, func(p Peer) bool { return len(p.SecretIDs) > 0 && !slices.Contains(p.SecretIDs, id) }) {
			return id
		}
	}
	return ""
}

// generate returns a new ECDSA P-256 key, encrypted with the secret that has the given ID.
func (k *Keyring) generate(id, host string) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	return k.encrypt(id, host, key)
}

func (k *Keyring) encrypt(id, host string, key crypto.Signer) (string, error) {
	aead := k.aeads[id]
	if aead == nil {
		return "", errors.New("the replicas have no secret in common to encrypt the private key: set the same cluster.secret_file or acme.key_file on all of them")
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	return id + ":" + base64.RawStdEncoding.EncodeToString(aead.Seal(nil, nil, der, []byte(host))), nil
}

// Decrypt returns the private key from the record of a host.
func (k *Keyring) Decrypt(host, encrypted string) (crypto.Signer, error) {
	id, text, _ := strings.Cut(encrypted, ":")
	if k.aeads[id] == nil {
		return nil, errUnknownSecret
	}
	ciphertext, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return nil, err
	}
	der, err := k.aeads[id].Open(nil, nil, ciphertext, []byte(host))
	if err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	signer, _ := key.(crypto.Signer)
	return signer, err
}
