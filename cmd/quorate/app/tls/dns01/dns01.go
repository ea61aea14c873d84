// Package dns01 publishes the TXT records of ACME's DNS-01 challenge (RFC 8555, section 8.4), with dynamic
// updates (RFC 2136) or the operator's command.
//
// It adds and deletes single values, so a wildcard, its apex and other ACME clients can share a name.
//
// The resolvers are queried only for zones and their name servers. Queries for the record itself go
// to those servers, because a resolver would cache its absence, and a company's CA can use the same
// resolver.
package dns01

import (
	"context"
	"fmt"
	"time"
)

// A Record is one TXT value. Its name has no final dot.
type Record struct {
	Name, Value string
}

// A Solver publishes records. It keeps no state, and needs either Server and Key, or Command.
type Solver struct {
	Server string // HOST:PORT of the name server that accepts updates
	Key    *Key

	Command        []string // a program and its first arguments
	CommandTimeout time.Duration

	Resolvers          []string // HOST:PORT; if empty, those of the system
	PropagationTimeout time.Duration
	PropagationDelay   time.Duration // if set, it replaces the check of the name servers

	// Tests replace these.
	serverAddress func(ip string) string
	pollInterval  time.Duration
}

// MaxWait returns how long the command and the propagation of one record can take.
func (s *Solver) MaxWait() time.Duration {
	return s.CommandTimeout + max(s.PropagationTimeout, s.PropagationDelay)
}

// Add adds a value. It succeeds if the value exists already.
func (s *Solver) Add(ctx context.Context, r Record) error { return s.change(ctx, actionAdd, r) }

// Delete deletes a value. It succeeds if the value does not exist.
func (s *Solver) Delete(ctx context.Context, r Record) error { return s.change(ctx, actionDelete, r) }

// An action is a change of a record, and the first argument that the command receives.
type action string

const (
	actionAdd    action = "add"
	actionDelete action = "delete"
)

func (s *Solver) change(ctx context.Context, a action, r Record) error {
	provider := s.sendUpdate
	if len(s.Command) > 0 {
		provider = s.runCommand
	}
	if err := provider(ctx, a, r); err != nil {
		return fmt.Errorf("cannot %s the TXT record %s: %w", a, r.Name, err)
	}
	return nil
}
