package mcmp

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// This file has the decisions of docs/decisions/0024-without-a-leader.md, as functions without side effects.

// A registrationState is the state of one route at one replica.
type registrationState string

const (
	stateStored    registrationState = "stored"    // the replica routes by the log
	stateLocal     registrationState = "local"     // it routes by the worker's local record
	stateRequested registrationState = "requested" // STATUS fails; a local record, if there is one, still applies
)

// statusFacts is what a replica knows when it receives a STATUS.
type statusFacts struct {
	state     registrationState
	belief    belief    // that of the sender
	isDoubted bool      // an unidentified sender has changed the route since the belief was last compared
	hasQuorum bool      // assumed, unless the registration or the belief needs a confirmation
	holder    *fsm.Node // from the log with a quorum, and otherwise from the local copy; can be nil

	seeksMajority bool // an attempt of the majoritySearch is due
	isDeferredDue bool // a request has been deferred, and the STATUS is not the first message on its connection
}

// A statusDecision is the effect of a STATUS on its sender's registration.
type statusDecision string

const (
	acceptStatus  statusDecision = "accept"
	startRequest  statusDecision = "start a request to register"
	repeatRequest statusDecision = "repeat the request to register"
)

func decideStatus(f statusFacts) statusDecision {
	canConfirm := f.belief.unconfirmed && f.hasQuorum
	mustCompare := f.isDoubted || canConfirm
	isHolder := localstate.SameInstance(f.belief.node, f.holder)
	switch {
	case mustCompare && isHolder && !f.belief.agreesWith(f.holder):
		return startRequest
	case f.seeksMajority || f.isDeferredDue:
		return startRequest
	case f.state == stateRequested:
		return repeatRequest
	}
	return acceptStatus
}

// reviewFacts is what a replica with a quorum knows about a local record that has expired or is outranked.
type reviewFacts struct {
	state         registrationState
	isOutranked   bool // another live instance has the route in the log
	isMisinformed bool // the log lacks a change that this replica has acknowledged
	hasShutDown   bool // the local record is that of a removal
}

// A reviewDecision is what becomes of such a record.
type reviewDecision string

const (
	endRecord         reviewDecision = "end the record"
	requestThroughLog reviewDecision = "request a registration at any replica"
	storeShutdown     reviewDecision = "store the shutdown, if the worker is still gone"
)

func decideReview(f reviewFacts) reviewDecision {
	switch {
	case f.isOutranked || !f.isMisinformed || f.state == stateRequested:
		return endRecord
	case f.hasShutDown: // such a worker repeats nothing
		return storeShutdown
	}
	return requestThroughLog // a load balancer may have taken the worker to another replica
}
