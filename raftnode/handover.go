package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/base/syncutil"
)

// tellTime is how long a replica that stops waits for the others to hear of it.
const tellTime = 300 * time.Millisecond

// HandOver makes this replica ready to stop. It gives leadership to another voter and tells
// the others that it will be gone. After that it still serves Propose and Read, by asking the
// new leader, and does not lead again. If there is no other voter, or if all of them stop as
// well, it cannot hand over and returns nil.
func (r *Replica) HandOver(ctx context.Context) error {
	select {
	case <-r.ready:
	default:
		return nil
	}
	handing, cancel := context.WithTimeout(ctx, 2*time.Second*time.Duration(r.c.Multiplier))
	defer cancel()
	r.resigned.Store(true)
	// Replicas that stop at the same time must know this of each other. Otherwise they would hand leadership
	// round and round.
	telling, cancel := context.WithTimeout(ctx, tellTime)
	defer cancel()
	r.AskPresent(telling)
	err := r.transfer(handing, "")
	for err != nil && syncutil.Sleep(handing, 50*time.Millisecond) == nil {
		r.Ask(handing) // the chosen one may be gone: choose another one then
		err = r.transfer(handing, "")
	}
	r.stopping.Store(true)
	telling, cancel = context.WithTimeout(ctx, tellTime)
	defer cancel()
	r.Ask(telling)
	return err
}

// transfer hands leadership to the voter with the id to, or with "" to the best one, and waits
// until that one is known to lead. It does nothing if this replica does not lead, or if no other
// voter wants to.
func (r *Replica) transfer(ctx context.Context, to string) error {
	successor, others := r.successor(time.Now())
	if to != "" {
		successor, others = raft.Server{ID: raft.ServerID(to), Address: raft.ServerAddress(to)}, true
	}
	if r.raft.State() != raft.Leader || !others {
		return nil
	}
	start := time.Now()
	done := make(chan error, 1)
	r.transfers.Add(1)
	go func() {
		defer r.transfers.Add(-1)
		if successor.ID == "" {
			done <- r.raft.LeadershipTransfer().Error()
		} else {
			done <- r.raft.LeadershipTransferToServer(successor.ID, successor.Address).Error()
		}
	}()
	select {
	case err := <-done:
		if err != nil {
			return fmt.Errorf("transfer leadership: %w", err)
		}
	case <-ctx.Done():
		return fmt.Errorf("transfer leadership: %w", ctx.Err())
	}
	for {
		view := r.leader.view()
		if view.id != "" && view.id != r.id {
			r.log.Debug("leadership transferred", "to", r.roster.nameOf(view.id), "took", time.Since(start))
			return nil
		}
		select {
		case <-view.known.Done():
		case <-ctx.Done():
			return fmt.Errorf("transfer leadership: %w", ctx.Err())
		}
		if r.done.Err() != nil {
			return fmt.Errorf("transfer leadership: %w", context.Cause(r.done))
		}
	}
}

// successor returns the voter, among those that answer, whose log reaches furthest. It is zero
// if none answers. others says whether there are other voters that have not resigned. Raft itself
// would choose by its log alone, and so might choose a dead one.
func (r *Replica) successor(now time.Time) (successor raft.Server, others bool) {
	var best uint64
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter || string(s.ID) == r.id {
			continue
		}
		c, _ := r.roster.copy(string(s.ID))
		if c.report.Resigned || c.report.Stopping {
			continue
		}
		others = true
		if c.err == "" && c.reachable(now) && c.report.AppliedIndex >= best {
			successor, best = s, c.report.AppliedIndex
		}
	}
	return successor, others
}
