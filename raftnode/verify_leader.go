package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// A verifier confirms that this replica is still the leader. It batches requests: all callers that
// are queued when a verification starts share its result.
type verifier struct {
	verify func(context.Context) error // calls Raft's VerifyLeader
	pauses *pauseDetector
	lease  time.Duration
	queue  chan func(error)
}

func newVerifier(question func(context.Context) error, p *pauseDetector, lease time.Duration) *verifier {
	return &verifier{verify: question, pauses: p, lease: lease, queue: make(chan func(error), 1024)}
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
			err = v.verifyWithoutPause(ctx)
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

// verifyWithoutPause repeats the verification until it completes without a process pause; see
// pauseDetector. After a pause it first waits for one leader lease, by which time Raft has stepped
// down unless it has heard from a quorum.
func (v *verifier) verifyWithoutPause(ctx context.Context) error {
	for {
		asked := v.pauses.now()
		// A pause shortly before the verification also matters, because stale heartbeat responses
		// may still be unread.
		if !v.pauses.pausedSince(asked.Add(-v.lease)) {
			if err := v.verify(ctx); err != nil {
				return fmt.Errorf("%w: %w", errNotLeader, err) // errNotLeader tells the caller that nothing was logged and a retry is safe
			}
			if !v.pauses.pausedSince(asked) {
				return nil
			}
		}
		if syncutil.Sleep(ctx, v.lease) != nil {
			return errNotLeader
		}
	}
}
