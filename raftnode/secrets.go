package raftnode

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

// A Secret is the shared secret of a cluster. Anyone who has it can join the cluster.
type Secret = transport.Secret

// Credentials authenticate a replica on the cluster port.
type Credentials = transport.Credentials

// NewSecret returns a fresh random secret.
func NewSecret() Secret { return transport.NewSecret() }

// ReadSecretFile reads a secret file. It returns an error if users other than the owner can write
// the file. Package config warns if they can read it.
func ReadSecretFile(path string) (all []Secret, err error) {
	return transport.ReadSecretFile(path)
}

// NewCredentials generates a certificate for the given replica ID from the first secret. The
// credentials trust certificates derived from any of the secrets.
func NewCredentials(id string, secrets []Secret) (*Credentials, error) {
	return transport.NewCredentials(id, secrets)
}

// CredentialsFor returns the credentials for an operator-provided certificate and the CA in a PEM file.
func CredentialsFor(leaf tls.Certificate, caFile string) (*Credentials, error) {
	return transport.CredentialsFor(leaf, caFile)
}

// Secrets and certificates can be rotated without a restart. A secret is rotated in three steps,
// each of which must be complete on all replicas before the next:
//
//	old        initial state
//	old, new   add: every replica also accepts the new secret
//	new, old   swap: the replicas switch to the new secret one by one
//	new        drop: the old secret is no longer accepted

// CheckSecrets returns an error if switching to the given secrets would disconnect this replica
// from a reachable member.
func (r *Replica) CheckSecrets(next []Secret) error {
	now := r.secrets.Load()
	if now == nil || len(*now) == 0 || slices.Equal(*now, next) {
		return nil
	}
	r.Ask(context.Background()) // refresh the reports, because a peer may have just changed its secrets
	var names []string
	for _, s := range next {
		names = append(names, s.String())
	}
	for _, m := range r.Members() {
		theirs := m.Report.Secrets
		switch {
		case m.Self || !m.Reachable || len(theirs) == 0:
		case !slices.Contains(theirs, names[0]):
			return fmt.Errorf("%s does not accept the first secret: first add it as the second line of that replica's secret file", m.Name)
		case !slices.Contains(names, theirs[0]):
			return fmt.Errorf("%s uses a secret that is missing from this file: keep that secret until it is no longer the first line on that replica", m.Name)
		}
	}
	return nil
}

// UseSecrets generates a new certificate from the first secret and accepts peers that authenticate
// with any of the secrets. Connections that are no longer trusted are closed.
func (r *Replica) UseSecrets(next []Secret) error {
	now := r.secrets.Load()
	if now == nil || len(*now) == 0 || slices.Equal(*now, next) {
		return nil
	}
	creds, err := NewCredentials(r.id, next)
	if err != nil {
		return err
	}
	r.secrets.Store(&next)
	r.port.Trust(creds)
	return nil
}

// UseCredentials is like UseSecrets, for operator-provided certificates.
func (r *Replica) UseCredentials(c *Credentials) { r.port.Trust(c) }

// RenewCredentials uses an operator-provided certificate and CAs for new connections. Unlike
// UseCredentials, it keeps the open connections, even to peers that these CAs would reject.
func (r *Replica) RenewCredentials(leaf tls.Certificate, roots *x509.CertPool) {
	r.port.Renew(leaf, roots)
}
