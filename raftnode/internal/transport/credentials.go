package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"time"

	"github.com/quorate/quorate/internal/certfile"
)

// Protocols on the cluster port, negotiated by ALPN.
const (
	protoRaft = "quorate-raft/1" // hashicorp/raft's NetworkTransport
	protoAPI  = "h2"             // RPCs between replicas
)

// Validity period of derived certificates. RFC 5280, section 4.1.2.5, specifies this notAfter for
// certificates that never expire.
var (
	notBefore = time.Unix(0, 0).UTC()
	notAfter  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	anyTime   = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // an arbitrary time at which derived certificates are valid
)

// Credentials authenticate a replica on the cluster port.
type Credentials struct {
	leaf      tls.Certificate
	roots     *x509.CertPool
	now       func() time.Time // time for validity checks; constant for derived certificates
	nameIsID  bool             // the certificate's common name is the replica ID
	untrusted error            // error for a certificate from an unknown CA
}

// NewCredentials derives a CA from each secret, and uses the first CA to issue a certificate for
// the given replica ID. The certificate never expires: anyone who has the secret is trusted, and a
// wrong clock must not change that.
func NewCredentials(id string, secrets []Secret) (*Credentials, error) {
	if id == "" || len(secrets) == 0 {
		return nil, errors.New("cluster certificate: needs a replica id and a secret")
	}
	c := &Credentials{
		roots:     x509.NewCertPool(),
		now:       func() time.Time { return anyTime },
		nameIsID:  true,
		untrusted: ErrWrongSecret,
	}
	for _, s := range secrets {
		ca, err := s.caCertificate()
		if err != nil {
			return nil, err
		}
		c.roots.AddCert(ca)
	}
	leaf, err := secrets[0].issueCertificate(id)
	if err != nil {
		return nil, err
	}
	c.leaf = leaf
	return c, nil
}

// CredentialsFor returns the credentials for an operator-provided certificate and the CA in a PEM file (the
// cluster.tls settings). Validity is checked against the system clock. Any certificate from that CA
// is accepted, so a peer's ID is taken from its Hello without verification.
func CredentialsFor(leaf tls.Certificate, caFile string) (*Credentials, error) {
	roots, err := certfile.Pool(caFile)
	if err != nil {
		return nil, fmt.Errorf("cluster CA: %w", err)
	}
	return operatorCredentials(leaf, roots), nil
}

func operatorCredentials(leaf tls.Certificate, roots *x509.CertPool) *Credentials {
	return &Credentials{leaf: leaf, roots: roots, now: time.Now, untrusted: ErrUntrusted}
}

// caCertificate returns the certificate of the CA derived from s. Ed25519 signatures are
// deterministic, so every replica generates identical bytes.
func (s Secret) caCertificate() (*x509.Certificate, error) {
	key := s.caKey()
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "quorate cluster"},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cluster CA: %w", err)
	}
	return x509.ParseCertificate(der)
}

// issueCertificate issues a certificate for a replica. Its private key never leaves the process.
func (s Secret) issueCertificate(id string) (tls.Certificate, error) {
	ca, err := s.caCertificate()
	if err != nil {
		return tls.Certificate{}, err
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cluster certificate: %w", err)
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cluster certificate: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{CommonName: id},
		NotBefore:    notBefore,
		NotAfter:     notAfter,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca, public, s.caKey())
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cluster certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cluster certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, nil
}

// tlsConfig returns the TLS configuration for both clients and servers. The standard verification
// is disabled, because it requires a host name and a correct clock; verifyPeer replaces it. Session
// resumption is disabled, so that every connection presents a certificate.
func (c *Credentials) tlsConfig(protos ...string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{c.leaf},
		NextProtos:             protos,
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true,
		VerifyConnection:       c.verifyPeer,
	}
}

func (c *Credentials) verifyPeer(state tls.ConnectionState) error {
	if len(state.PeerCertificates) == 0 {
		return fmt.Errorf("%w: no certificate", c.untrusted)
	}
	between := x509.NewCertPool()
	for _, cert := range state.PeerCertificates[1:] {
		between.AddCert(cert)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
		Roots:         c.roots,
		Intermediates: between,
		CurrentTime:   c.now(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	// A derived certificate can fail only because the secret differs. An operator-provided
	// certificate can fail for many reasons, so include the cause.
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	if err != nil && (c.nameIsID || unknown) {
		return c.untrusted
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	return nil
}

// checkIdentity checks that the peer's certificate was issued to the given replica ID. It skips the
// check for operator-provided certificates, which carry no ID.
func (c *Credentials) checkIdentity(state tls.ConnectionState, id string) error {
	if name := state.PeerCertificates[0].Subject.CommonName; c.nameIsID && name != id {
		return fmt.Errorf("%w: the certificate belongs to %s, but the peer claims to be %s", ErrWrongReplica, name, id)
	}
	return nil
}

// Trust switches to the credentials c, and closes the connections that c does not trust.
func (l *Port) Trust(c *Credentials) {
	l.creds.Store(c)
	l.peers.closeMatching(func(w *connection) bool { return c.verifyPeer(w.tlsState) != nil })
}

// Renew switches to an operator-provided certificate and CAs for new connections. Unlike Trust, it
// closes none: new files reach the replicas at different times, and a peer that is still waiting
// for its own could not reconnect.
func (l *Port) Renew(leaf tls.Certificate, roots *x509.CertPool) {
	l.creds.Store(operatorCredentials(leaf, roots))
}

// translateAlert converts the peer's "bad certificate" alert to the error that this side reports
// for an untrusted certificate. In TLS 1.3 a client receives that alert only on its first read,
// after its handshake has completed.
func (c *Credentials) translateAlert(err error) error {
	// crypto/tls does not export the type of a received alert.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && op.Err.Error() == "tls: bad certificate" {
		return c.untrusted
	}
	return err
}
