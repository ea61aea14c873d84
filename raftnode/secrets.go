package raftnode

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Secret makes a cluster: who knows it is a member.
type Secret = transport.Secret

// Credentials prove a replica's membership on the cluster port.
type Credentials = transport.Credentials

// NewSecret returns a fresh random secret.
func NewSecret() Secret { return transport.NewSecret() }

// ParseSecrets reads the text of a secret file: one secret a line, empty lines and lines
// that begin with # do not count. The first secret is used, all are accepted. An error names
// the line and never quotes it.
func ParseSecrets(text string) ([]Secret, error) { return transport.ParseSecrets(text) }

// ReadSecretFile reads a secret file. It refuses one that others than its owner may write;
// one that others may read gives a warning.
func ReadSecretFile(path string) (all []Secret, warning string, err error) {
	return transport.ReadSecretFile(path)
}

// NewCredentials makes a certificate for the replica id by the first secret, and accepts
// what any of the secrets has proved.
func NewCredentials(id string, secrets []Secret) (*Credentials, error) {
	return transport.NewCredentials(id, secrets)
}

// LoadCredentials reads an operator's own certificate, key and authority (PEM).
func LoadCredentials(certFile, keyFile, caFile string) (*Credentials, error) {
	return transport.LoadCredentials(certFile, keyFile, caFile)
}

// Secrets and certificates can change while the replicas run. A secret is changed in three
// rounds, each on all replicas before the next:
//
//	old        all use the old one
//	old, new   add: all accept the new one as well
//	new, old   swap: one replica after the other uses the new one
//	new        drop: nobody accepts the old one any more

// CheckSecrets returns an error if next cannot take the place of the present secrets without
// cutting this replica off from one that answers.
func (r *Replica) CheckSecrets(next []Secret) error {
	now := r.secrets.Load()
	if now == nil || len(*now) == 0 || slices.Equal(*now, next) {
		return nil
	}
	r.Ask(context.Background()) // another replica may have changed its secrets a moment ago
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

// UseSecrets makes a new certificate by the first secret, and accepts replicas that prove any
// of them. Connections that none of them proves end.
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

// UseCredentials is UseSecrets for an operator's own certificates.
func (r *Replica) UseCredentials(c *Credentials) { r.port.Trust(c) }
