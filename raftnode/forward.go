package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// forwardedBytes is how much a follower sends to the leader in one request, not counting its last command. One request
// for each command would cost more than all the rest of the work.
const forwardedBytes = 1 << 20

// outbox takes the commands of a follower's clients to the leader.
type outbox struct {
	leader func() (leaderView, error) // errNotLeader if no other replica is known to lead
	ask    func(ctx context.Context, leader, path string, question, answer any) error
	queue  chan *forwarded
}

// forwarded waits for the leader's answer.
type forwarded struct {
	ctx      context.Context
	question proposeRequest // Budget is set when it is sent
	answer   proposeAnswer  // answer and err are set before done is closed
	err      error
	done     chan struct{}
}

// send has the leader propose cmds as one entry, written in the given schema version. The
// leader's answer carries result and index, because a snapshot may take the place of this
// replica's own copy of the entry.
func (o *outbox) send(ctx context.Context, schema uint16, cmds []fsm.Command, again bool) (fsm.Result, uint64, error) {
	entry, err := fsm.EncodeEntry(fsm.Entry{Schema: schema, Commands: cmds})
	if err != nil {
		return fsm.Result{}, 0, fmt.Errorf("%w: %w", errRefused, err)
	}
	f := &forwarded{ctx: ctx, question: proposeRequest{Again: again, Entry: entry}, done: make(chan struct{})}
	select {
	case o.queue <- f:
	default:
		return fsm.Result{}, 0, errBusy
	}
	select {
	case <-f.done:
		if f.err != nil {
			return fsm.Result{}, 0, f.err
		}
		return f.answer.Result, f.answer.Index, errorOf(f.answer.Reason)
	case <-ctx.Done():
		return fsm.Result{}, 0, ctx.Err()
	}
}

// run takes commands to the leader until ctx ends. There is no timer: what queues until an answer comes makes the next
// request.
func (o *outbox) run(ctx context.Context) {
	for {
		select {
		case first := <-o.queue:
			o.deliver(ctx, o.gather(first))
		case <-ctx.Done():
			return
		}
	}
}

// gather returns first and what has queued behind it, without those that nobody waits for
// any more.
func (o *outbox) gather(first *forwarded) (all []*forwarded) {
	size := 0
	for f := first; ; {
		if f.ctx.Err() == nil {
			f.question.Budget = budget(f.ctx)
			all = append(all, f)
			size += len(f.question.Entry)
		}
		if size >= forwardedBytes || len(all) == maxCommands {
			return all
		}
		select {
		case f = <-o.queue:
		default:
			return all
		}
	}
}

// deliver asks the present leader, for as long as it leads.
func (o *outbox) deliver(ctx context.Context, all []*forwarded) {
	if len(all) == 0 {
		return
	}
	questions := make([]proposeRequest, len(all))
	longest := int64(0)
	for i, f := range all {
		questions[i] = f.question
		longest = max(longest, f.question.Budget)
	}
	var answers []proposeAnswer
	ctx, cancel := context.WithTimeout(ctx, time.Duration(longest)*time.Millisecond)
	defer cancel()
	leader, err := o.leader()
	if err == nil {
		err = leader.during(ctx, func(ctx context.Context) error {
			return o.ask(ctx, leader.id, "/v1/proposals", questions, &answers)
		})
	}
	if refused, ok := errors.AsType[*transport.AnswerError](err); ok && refused.Status == http.StatusNotFound {
		o.deliverSingly(ctx, leader.id, all)
		return
	}
	if err == nil && len(answers) != len(all) {
		err = fmt.Errorf("leader: %d responses to %d commands", len(answers), len(all))
	}
	for i, f := range all {
		if f.err = err; err == nil {
			f.answer = answers[i]
		}
		close(f.done)
	}
}

// deliverSingly is for a leader of an older version, which takes one command at a time.
func (o *outbox) deliverSingly(ctx context.Context, leader string, all []*forwarded) {
	var group sync.WaitGroup
	for _, f := range all {
		group.Go(func() {
			defer close(f.done)
			f.err = o.ask(ctx, leader, "/v1/propose", f.question, &f.answer)
		})
	}
	group.Wait()
}
