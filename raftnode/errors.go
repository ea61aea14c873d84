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

// Errors of Propose and Read. To a worker each of them means that it should ask again later. They
// differ in what a person should look for.
var (
	// ErrNoLeader: no leader is known or reachable, and no election is running that could
	// choose one. The command was not taken.
	ErrNoLeader = errors.New("no leader")

	// ErrUnknown: the command may still commit. Asking again with the same id is harmless.
	ErrUnknown = errors.New("outcome unknown")

	// ErrExpired: the time was up before the command was taken.
	ErrExpired = errors.New("deadline exceeded")

	// ErrStopped: this replica is stopping or has stopped.
	ErrStopped = errors.New("replica stopped")
)

// Errors of Open, Run and Init.
var (
	// ErrLostLog: replica.json names a cluster, but the log beside it is empty. A replica that
	// has forgotten its votes must not vote. It has to start with an empty directory.
	ErrLostLog = errors.New("the Raft log is missing, but replica.json belongs to a cluster")

	// ErrLostIdentity: the log is there, but replica.json is missing. With a new id, the old id
	// in the log would remain a voter that never answers again.
	ErrLostIdentity = errors.New("replica.json is missing, but the Raft log exists")

	// ErrNotAlone: a standalone replica found the log of a cluster of several.
	ErrNotAlone = errors.New("the Raft log belongs to a cluster with multiple replicas")

	// ErrFormed: Init found that this replica belongs to a cluster already.
	ErrFormed = errors.New("already belongs to a cluster")

	// ErrClusterThere: Init found another live replica that belongs to a cluster.
	ErrClusterThere = errors.New("a cluster already exists")
)

// Why two replicas refuse each other. Both get the same error.
var (
	ErrWrongSecret  = transport.ErrWrongSecret
	ErrUntrusted    = transport.ErrUntrusted
	ErrWrongCluster = transport.ErrWrongCluster
	ErrWrongReplica = transport.ErrWrongReplica
	ErrSelf         = transport.ErrSelf
	ErrDuplicateID  = transport.ErrDuplicateID
	ErrRemoved      = transport.ErrRemoved
	ErrNameTaken    = transport.ErrNameTaken
	ErrUnreachable  = transport.ErrUnreachable
)

// What is wrong with the log.
var (
	ErrDamaged    = logstore.ErrDamaged
	ErrUnwritable = logstore.ErrUnwritable
)

// Why one attempt to propose or to read got no answer. These errors never leave this package: the
// caller tries again or returns one of the errors above.
var (
	errNotLeader = errors.New("not the leader")
	errTransfer  = errors.New("leadership transfer in progress")
	errBusy      = errors.New("queue full")
)

// outcome says what a failed attempt has left behind.
type outcome uint8

const (
	notTaken outcome = iota // nothing of it is in any log
	unknown                 // it may be in a log
	final                   // trying again gives the same
)

// outcomeOf is the one place that interprets the errors of attempts: those of raft, of the
// connection to the leader, and those that the leader sent.
func outcomeOf(err error) outcome {
	switch {
	case errors.Is(err, errNotLeader), errors.Is(err, errTransfer), errors.Is(err, errBusy),
		errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress),
		errors.Is(err, raft.ErrEnqueueTimeout):
		return notTaken
	case errors.Is(err, ErrExpired), errors.Is(err, ErrStopped), errors.Is(err, fsm.ErrSchema),
		errors.Is(err, errRefused):
		return final
	}
	// ErrLeadershipLost, a disk error of the leader, a broken connection, a time-out.
	return unknown
}

// errRefused: the leader can never take the command as it is.
var errRefused = errors.New("refused by the leader")

// Reasons as the leader sends them. With any other reason the outcome is unknown.
const (
	saysNotLeader = "not leader"
	saysTransfer  = "transfer"
	saysBusy      = "busy"
	saysExpired   = "expired"
	saysRefused   = "refused: "
)

// reasonOf puts err into the leader's answer.
func reasonOf(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, errNotLeader), errors.Is(err, raft.ErrNotLeader):
		return saysNotLeader
	case errors.Is(err, errTransfer), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return saysTransfer
	case errors.Is(err, errBusy), errors.Is(err, raft.ErrEnqueueTimeout):
		return saysBusy
	case errors.Is(err, ErrExpired), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return saysExpired
	case errors.Is(err, errRefused):
		return saysRefused + err.Error()
	}
	return err.Error()
}

// errorOf returns the error that reasonOf was given.
func errorOf(reason string) error {
	switch reason {
	case "":
		return nil
	case saysNotLeader:
		return errNotLeader
	case saysTransfer:
		return errTransfer
	case saysBusy:
		return errBusy
	case saysExpired:
		return ErrExpired
	}
	if len(reason) > len(saysRefused) && reason[:len(saysRefused)] == saysRefused {
		return fmt.Errorf("%w: %s", errRefused, reason[len(saysRefused):])
	}
	return fmt.Errorf("leader: %s", reason)
}
