package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// verifier asks raft whether this replica still leads. All who wait when a question is asked
// share its answer.
type verifier struct {
	question func(context.Context) error // raft's
	pauses   *pauses
	lease    time.Duration
	queue    chan func(error)
}

func newVerifier(question func(context.Context) error, p *pauses, lease time.Duration) *verifier {
	return &verifier{question: question, pauses: p, lease: lease, queue: make(chan func(error), 1024)}
}

// add has answer called once: with nil if this replica has led at a moment after the call,
// else with an error that is errNotLeader. Once the term has ended it may not be called at
// all. add returns false if too many wait already.
func (v *verifier) add(answer func(error)) bool {
	select {
	case v.queue <- answer:
		return true
	default:
		return false
	}
}

// run answers until ctx ends. All who wait then get errNotLeader.
func (v *verifier) run(ctx context.Context) {
	for {
		var waiting []func(error)
		select {
		case f := <-v.queue:
			waiting = append(waiting, f)
		case <-ctx.Done():
		}
		waiting = append(waiting, v.waiting()...)
		err := error(errNotLeader)
		if ctx.Err() == nil {
			err = v.ask(ctx)
		}
		for _, answer := range waiting {
			answer(err)
		}
		if ctx.Err() != nil && len(waiting) == 0 {
			return
		}
	}
}

func (v *verifier) waiting() []func(error) {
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

// ask repeats the question until this process was not stopped between question and answer.
// After a pause it waits for one lease first: by then raft has stepped down by itself if no
// quorum has spoken to it since.
func (v *verifier) ask(ctx context.Context) error {
	for {
		asked := v.pauses.now()
		// A pause shortly before the question counts, too: older answers may not have been read yet.
		if !v.pauses.since(asked.Add(-v.lease)) {
			if err := v.question(ctx); err != nil {
				return fmt.Errorf("%w: %w", errNotLeader, err) // nothing is in any log
			}
			if !v.pauses.since(asked) {
				return nil
			}
		}
		if syncutil.Sleep(ctx, v.lease) != nil {
			return errNotLeader
		}
	}
}
