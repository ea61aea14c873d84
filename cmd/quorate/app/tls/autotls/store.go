package autotls

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/acmerecord"
	"github.com/quorate/quorate/internal/certfile"
)

// A Store serves certificates and challenge responses from a replica's current state. It needs
// neither a leader nor the CA, and is safe for concurrent use.
type Store struct {
	state   func() *fsm.State
	keyring atomic.Pointer[Keyring]
	loaded  sync.Map // by host, a loadedCertificate
}

// A loadedCertificate caches the result of loading one version of a record.
type loadedCertificate struct {
	revision int
	key      string
	keyring  *Keyring
	summary  certfile.Summary // of the record, even if its key cannot be decrypted
	serving  *tls.Certificate // the last certificate that could be loaded, or nil
}

// NewStore returns a Store that gets the current state from the given function.
func NewStore(state func() *fsm.State) *Store {
	s := &Store{state: state}
	s.SetKeyring(NewKeyring())
	return s
}

// Keyring returns the current keyring.
func (s *Store) Keyring() *Keyring { return s.keyring.Load() }

// SetKeyring replaces the keyring. Call CheckKeyring first.
func (s *Store) SetKeyring(k *Keyring) { s.keyring.Store(k) }

// CheckKeyring returns an error if next lacks a secret that is still needed.
func (s *Store) CheckKeyring(next *Keyring) error {
	for _, r := range s.state().ACMERecords() {
		for _, key := range []string{r.Key, r.OrderKey} {
			if s.Keyring().Has(key) && !next.Has(key) {
				return errors.New("a removed secret still encrypts ACME private keys: keep it after the new secret and reload all replicas, " +
					"then remove it when the leader has logged \"private keys re-encrypted\"")
			}
		}
	}
	return nil
}

// Certificate returns the certificate of an item of shared.acme.hosts, or nil if there is none.
func (s *Store) Certificate(host string) *tls.Certificate {
	return s.load(s.state().ACMERecord(host)).serving
}

// IsStaging reports whether a host's certificate is from a CA's test environment, which clients do
// not trust. ACME has no field for this, so it relies on the directory URLs that public CAs use.
func (s *Store) IsStaging(host string) bool {
	directory := s.state().ACMERecord(host).Directory
	return strings.Contains(directory, "staging") || strings.Contains(directory, ".test-api.pki.goog/")
}

// Default returns the certificate of the first host that has one, or nil.
func (s *Store) Default() *tls.Certificate {
	for _, host := range s.state().Settings().ACME.Hosts {
		if cert := s.Certificate(host); cert != nil {
			return cert
		}
	}
	return nil
}

// Summary is like Summarize for a record of the current state, but caches the result.
func (s *Store) Summary(r fsm.ACMERecord) certfile.Summary { return s.load(r).summary }

func (s *Store) load(r fsm.ACMERecord) loadedCertificate {
	if r.Chain == "" {
		return loadedCertificate{}
	}
	next := loadedCertificate{revision: r.Revision, key: r.Key, keyring: s.Keyring()}
	if cached, ok := s.loaded.Load(r.Host); ok {
		last := cached.(loadedCertificate)
		if last.revision == next.revision && last.key == next.key && last.keyring == next.keyring {
			return last
		}
		next.serving = last.serving
	}
	next.summary = acmerecord.Summarize(r)
	if cert, err := loadKeyPair(next.keyring, r.Host, r.Chain, r.Key); err == nil {
		next.serving = cert
	}
	s.loaded.Store(r.Host, next)
	return next
}

// forgetRemovedHosts drops the cached keys of hosts that are no longer configured.
func (s *Store) forgetRemovedHosts() {
	for host := range s.loaded.Range {
		if s.state().ACMERecord(host.(string)).Chain == "" {
			s.loaded.Delete(host)
		}
	}
}

// ParseLeaf returns the certificate in a record, or nil if there is none.
func ParseLeaf(r fsm.ACMERecord) *x509.Certificate { return acmerecord.Summarize(r).Leaf }

// loadKeyPair combines a chain with its encrypted key, and checks that they match each other and
// the host.
func loadKeyPair(k *Keyring, host, chain, encryptedKey string) (*tls.Certificate, error) {
	cert, err := acmerecord.ParseChain(chain)
	if err != nil {
		return nil, err
	}
	key, err := k.Decrypt(host, encryptedKey)
	if err != nil {
		return nil, err
	}
	if public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool }); !ok || !public.Equal(cert.Leaf.PublicKey) {
		return nil, errors.New("the certificate does not match the private key")
	}
	cert.PrivateKey = key
	return cert, cert.Leaf.VerifyHostname(host)
}

// KeyAuthorization returns the response to the pending HTTP-01 challenge with the given token, or ""
// if there is none. It ignores the Host header, which a front-end load balancer may have changed.
func (s *Store) KeyAuthorization(token string) string {
	for _, r := range s.state().ACMERecords() {
		if pending, _, ok := strings.Cut(r.KeyAuthorization, "."); ok && pending == token && r.Challenge == acmerecord.HTTP01 {
			return r.KeyAuthorization
		}
	}
	return ""
}

// ChallengeConfig returns the configuration for a handshake that validates a pending TLS-ALPN-01
// challenge, or nil for any other handshake. The configuration requests no client certificate, so
// the caller must close the connection after the handshake.
func (s *Store) ChallengeConfig(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if !slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol}) {
		return nil, nil
	}
	r := s.state().ACMERecord(fsm.Lower(hello.ServerName))
	if r.KeyAuthorization == "" || r.Challenge != acmerecord.TLSALPN01 {
		return nil, nil
	}
	cert, err := acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: dnsIdentifier(r.Host), KeyAuthorization: r.KeyAuthorization})
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{*cert}, NextProtos: hello.SupportedProtos, SessionTicketsDisabled: true}, nil
}

func dnsIdentifier(host string) acme.Identifier { return acme.Identifier{Type: "dns", Value: host} }
