package raftnode

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"
)

// A verifier confirms that this replica is still the leader. It batches requests: all callers that
// are queued when a verification starts share its result.
type verifier struct {
	verify func(context.Context) error // see leadership.verifyLeader
	queue  chan func(error)
}

func newVerifier(verify func(context.Context) error) *verifier {
	return &verifier{verify: verify, queue: make(chan func(error), 1024)}
}

// enqueue registers a callback for the result of the next verification. The callback receives nil
// if this replica was the leader at some time after the call, and otherwise an error that wraps
// errNotLeader. It is called at most once, and possibly never if the term has ended. enqueue
// returns false if the queue is full.
func (v *verifier) enqueue(answer func(error)) bool {
	select {
	case v.queue <- answer:
		return true
	default:
		return false
	}
}

// run performs verifications until ctx is done, and then fails all queued callers with
// errNotLeader.
func (v *verifier) run(ctx context.Context) {
	for {
		var waiting []func(error)
		select {
		case f := <-v.queue:
			waiting = append(waiting, f)
		case <-ctx.Done():
		}
		waiting = append(waiting, v.drainQueue()...)
		err := error(errNotLeader)
		if ctx.Err() == nil {
			err = v.verify(ctx)
		}
		for _, answer := range waiting {
			answer(err)
		}
		if ctx.Err() != nil && len(waiting) == 0 {
			return
		}
	}
}

func (v *verifier) drainQueue() []func(error) {
	var all []func(error)
	for {
		select {
		case f := <-v.queue:
			all = append(all, f)
		default:
			return all
		}
	}
}

// verifyLeader returns nil if this replica was the leader at some time after the call. Otherwise it
// returns an error that wraps errNotLeader, which tells the caller that a retry is safe.
//
// Raft's VerifyLeader sends heartbeats and waits for responses, but may count outdated ones. It is
// therefore repeated until a quorum has responded to new requests; see confirmingTransport.
func (l *leadership) verifyLeader(ctx context.Context) error {
	r := l.r
	v := r.confirmations.Begin(l.term)
	for ctx.Err() == nil && r.raft.CurrentTerm() == l.term {
		if err := l.waitFuture(r.raft.VerifyLeader()); err != nil {
			return fmt.Errorf("%w: %w", errNotLeader, err)
		}
		if r.confirmations.HasQuorum(v, raft.ServerID(r.id), r.servers()) {
			return nil
		}
	}
	return errNotLeader
}
