package raftnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/logstore"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Errors returned by Propose and Read. For a worker they all mean "retry later"; the distinction
// helps operators find the cause.
var (
	// ErrNoLeader means that no leader is known or reachable and that no election is likely to
	// succeed. The command was not accepted.
	ErrNoLeader = errors.New("no leader")

	// ErrUnknown means that the command may still commit. Retrying with the same ID is safe.
	ErrUnknown = errors.New("outcome unknown")

	// ErrExpired means that the deadline passed before the command was accepted.
	ErrExpired = errors.New("deadline exceeded")

	// ErrStopped means that this replica is shutting down or has stopped.
	ErrStopped = errors.New("replica stopped")
)

// Errors returned by Open, Run and Init.
var (
	// ErrLostLog means that replica.json belongs to a cluster but the Raft log is empty. A replica
	// that has lost its votes must not vote again under the same ID, so it has to start with an
	// empty directory.
	ErrLostLog = errors.New("the Raft log is missing, but replica.json belongs to a cluster")

	// ErrLostIdentity means that the Raft log exists but replica.json is missing. If the replica
	// took a new ID, its old ID would remain in the log as a voter that never responds.
	ErrLostIdentity = errors.New("replica.json is missing, but the Raft log exists")

	// ErrNotAlone means that a standalone replica found the log of a multi-replica cluster.
	ErrNotAlone = errors.New("the Raft log belongs to a cluster with multiple replicas")

	// ErrFormed is returned by Init if this replica already belongs to a cluster.
	ErrFormed = errors.New("already belongs to a cluster")

	// ErrClusterThere is returned by Init if another live replica belongs to a cluster.
	ErrClusterThere = errors.New("a cluster already exists")
)

// Reasons for refusing a connection between two replicas. Both sides get the same error.
var (
	ErrRemoved     = transport.ErrRemoved
	ErrNameTaken   = transport.ErrNameTaken
	ErrUnreachable = transport.ErrUnreachable
)

// Errors of the Raft log store.
var (
	ErrDamaged    = logstore.ErrDamaged
	ErrUnwritable = logstore.ErrUnwritable
)

// Errors of a single attempt to propose or read. They never leave this package: the caller retries
// or returns one of the exported errors.
var (
	errNotLeader = errors.New("not the leader")
	errTransfer  = errors.New("leadership transfer in progress")
	errBusy      = errors.New("queue full")
	errLate      = errors.New("the proposal reached the leader too late")
)

// An outcome classifies the effect of a failed attempt.
type outcome uint8

const (
	outcomeNotAccepted outcome = iota // the command was not appended to any replica's log
	outcomeUnknown                    // the command may have been appended, and may still commit
	outcomeFinal                      // a retry would fail in the same way
)

// outcomeOf classifies the error of an attempt, which can come from Raft, from the connection to
// the leader, or from the leader's response.
func outcomeOf(err error) outcome {
	switch {
	case errors.Is(err, errNotLeader), errors.Is(err, errTransfer), errors.Is(err, errBusy), errors.Is(err, errLate),
		errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return outcomeNotAccepted
	case errors.Is(err, ErrExpired), errors.Is(err, ErrStopped), errors.Is(err, fsm.ErrSchema),
		errors.Is(err, errRefused):
		return outcomeFinal
	}
	// All other errors leave the outcome unknown: ErrLeadershipLost, a disk error on the leader, a
	// broken connection or a timeout.
	return outcomeUnknown
}

// errRefused means that the leader will never accept the command in this form.
var errRefused = errors.New("refused by the leader")

// Wire encodings of the leader's errors. Any other reason means that the outcome is unknown.
const (
	reasonNotLeader = "not leader"
	reasonTransfer  = "transfer"
	reasonBusy      = "busy"
	reasonLate      = "late"
	reasonExpired   = "expired"
	reasonRefused   = "refused: "
)

// encodeReason converts err to the Reason of a proposeResponse.
func encodeReason(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errNotLeader), errors.Is(err, raft.ErrNotLeader):
		return reasonNotLeader
	case errors.Is(err, errTransfer), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return reasonTransfer
	case errors.Is(err, errBusy), errors.Is(err, raft.ErrEnqueueTimeout):
		return reasonBusy
	case errors.Is(err, errLate):
		return reasonLate
	case errors.Is(err, ErrExpired), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return reasonExpired
	case errors.Is(err, errRefused):
		return reasonRefused + err.Error()
	}
	return err.Error()
}

// decodeReason is the inverse of encodeReason.
func decodeReason(reason string) error {
	switch reason {
	case "":
		return nil
	case reasonNotLeader:
		return errNotLeader
	case reasonTransfer:
		return errTransfer
	case reasonBusy:
		return errBusy
	case reasonLate:
		return errLate
	case reasonExpired:
		return ErrExpired
	}
	if len(reason) > len(reasonRefused) && reason[:len(reasonRefused)] == reasonRefused {
		return fmt.Errorf("%w: %s", errRefused, reason[len(reasonRefused):])
	}
	return fmt.Errorf("leader: %s", reason)
}
