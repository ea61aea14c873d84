package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/fsm"
)

// maxForwardBytes is the size at which a follower stops adding commands to a batch for the leader.
// Commands are batched because one request per command would cost more than all other processing
// combined.
const maxForwardBytes = 1 << 20

// A forwarder sends the commands proposed on a follower to the leader, in batches.
type forwarder struct {
	leader func() (leaderView, error) // returns errNotLeader if no remote leader is known
	call   func(ctx context.Context, leader, path string, question, answer any) error
	queue  chan *forwardedProposal
}

// A forwardedProposal is a proposal that is waiting for the leader's response.
type forwardedProposal struct {
	ctx      context.Context
	request  proposeRequest  // Budget is filled in when the batch is built
	response proposeResponse // the response and err fields are valid once the done channel is closed
	err      error
	done     chan struct{}
}

// submit sends a proposal to the leader with the next batch.
// The result and the index come from the leader's response, because this replica may receive a
// snapshot instead of the entry and never compute the result itself.
func (o *forwarder) submit(ctx context.Context, q proposeRequest) (fsm.Result, uint64, error) {
	f := &forwardedProposal{ctx: ctx, request: q, done: make(chan struct{})}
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
		return f.response.Result, f.response.Index, decodeReason(f.response.Reason)
	case <-ctx.Done():
		return fsm.Result{}, 0, ctx.Err()
	}
}

// run sends batches to the leader until ctx is done. There is no batching timer: proposals that
// queue up during one request form the next batch.
func (o *forwarder) run(ctx context.Context) {
	for {
		select {
		case first := <-o.queue:
			o.sendBatch(ctx, o.collectBatch(first))
		case <-ctx.Done():
			return
		}
	}
}

// collectBatch returns the given proposal and those queued after it, omitting any whose caller has
// stopped waiting.
func (o *forwarder) collectBatch(first *forwardedProposal) (all []*forwardedProposal) {
	size := 0
	for f := first; ; {
		if f.ctx.Err() == nil {
			f.request.Budget = remainingMillis(f.ctx)
			all = append(all, f)
			size += len(f.request.Entry)
		}
		if size >= maxForwardBytes || len(all) == maxCommands {
			return all
		}
		select {
		case f = <-o.queue:
		default:
			return all
		}
	}
}

// sendBatch sends the proposals to the current leader. The request is canceled if the leader
// changes.
func (o *forwarder) sendBatch(ctx context.Context, all []*forwardedProposal) {
	if len(all) == 0 {
		return
	}
	questions := make([]proposeRequest, len(all))
	longest := int64(0)
	for i, f := range all {
		questions[i] = f.request
		longest = max(longest, f.request.Budget)
	}
	var answers []proposeResponse
	ctx, cancel := context.WithTimeout(ctx, time.Duration(longest)*time.Millisecond)
	defer cancel()
	leader, err := o.leader()
	if err == nil {
		err = leader.runWhileCurrent(ctx, func(ctx context.Context) error {
			return o.call(ctx, leader.id, "/v1/proposals", questions, &answers)
		})
	}
	if err == nil && len(answers) != len(all) {
		err = fmt.Errorf("leader: %d responses to %d commands", len(answers), len(all))
	}
	for i, f := range all {
		if f.err = err; err == nil {
			f.response = answers[i]
		}
		close(f.done)
	}
}
