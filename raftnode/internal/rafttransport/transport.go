// Package rafttransport wraps the transport of hashicorp/raft. Each layer corrects one flaw of that library, without
// a change to its wire format.
package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/logstore"
)

// Transport is a Raft transport with the optional interfaces that Raft detects at run time. A
// wrapper that hides WithPreVote would turn pre-votes off.
type Transport interface {
	raft.Transport
	raft.WithClose
	raft.WithPreVote
}

// Config is what the corrections need to know about the replica.
type Config struct {
	ElectionTimeout time.Duration
	Store           *logstore.Store
	Confirmations   *Confirmations // receives the followers' responses

	CommitIndex  func() uint64
	Servers      func() []raft.Server                     // the local Raft configuration
	ReplicatesTo func(to raft.ServerID, term uint64) bool // this replica leads in the term, and to is a member
	Follows      func(term uint64) bool                   // a heartbeat of the term can bypass Raft's main loop

	// Intercept wraps the layer at which a simulation can drop messages.
	Intercept func(Transport) Transport
}

// Wrap adds all corrections to t. Closing the result also closes t.
func Wrap(t Transport, cfg Config) Transport {
	t = cfg.Intercept(redialTransport{t, cfg.ElectionTimeout})
	t = confirmingTransport{t, cfg.Confirmations}
	t = newCommitTransport(t, cfg.CommitIndex, cfg.ReplicatesTo)
	patient := &backoffTransport{Transport: t, replicatesTo: cfg.ReplicatesTo, lastHeartbeat: map[raft.ServerID]time.Time{}}
	return newVotingTransport(patient, cfg.Servers, cfg.Follows, FollowerGuard{cfg.Store})
}
