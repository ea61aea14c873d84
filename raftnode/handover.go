package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/syncutil"
)

// announceTimeout is how long a stopping replica waits for its peers to receive the announcement.
const announceTimeout = 300 * time.Millisecond

// HandOver prepares this replica for a graceful shutdown. It transfers leadership to another voter
// and announces the shutdown to its peers. Afterwards the replica still serves Propose and Read
// through the new leader, but declines leadership. If there is no other voter, or all of them are
// also stopping, HandOver returns nil without a transfer.
func (r *Replica) HandOver(ctx context.Context) error {
	select {
	case <-r.ready:
	default:
		return nil
	}
	handing, cancel := context.WithTimeout(ctx, 2*r.raftTimeout())
	defer cancel()
	r.resigned.Store(true)
	// Replicas that stop simultaneously must know about each other, or they would pass leadership
	// back and forth.
	telling, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	r.AskPresent(telling)
	err := r.transferLeadership(handing, "")
	for err != nil && syncutil.Sleep(handing, 50*time.Millisecond) == nil {
		r.Ask(handing) // refresh reachability, in case the chosen successor is down
		err = r.transferLeadership(handing, "")
	}
	r.stopping.Store(true)
	telling, cancel = context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	r.Ask(telling)
	return err
}

// transferLeadership transfers leadership to the voter with the given ID, or to the best successor
// if the ID is empty, and waits until a new leader is known. It does nothing if this replica is not
// the leader or all other voters have resigned.
func (r *Replica) transferLeadership(ctx context.Context, to string) error {
	successor, others := r.chooseSuccessor(time.Now())
	if to != "" {
		successor = raft.Server{ID: raft.ServerID(to), Address: raft.ServerAddress(to)}
		others = true
	}
	if r.raft.State() != raft.Leader || !others {
		return nil
	}
	start := time.Now()
	done := make(chan error, 1)
	go func() {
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
		view := r.leader.currentView()
		if view.id != "" && view.id != r.id {
			r.log.Debug("leadership transferred", "to", r.peers.nameOf(view.id), "took", time.Since(start))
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

// chooseSuccessor returns the reachable voter with the highest applied index, or the zero value if
// none is reachable. others reports whether any other voter has not resigned.
//
// hashicorp/raft would choose by log position alone, and could pick a voter that is down.
func (r *Replica) chooseSuccessor(now time.Time) (successor raft.Server, others bool) {
	var best uint64
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter || string(s.ID) == r.id {
			continue
		}
		c, _ := r.peers.snapshotOf(string(s.ID))
		if c.report.Resigned || c.report.Stopping {
			continue
		}
		others = true
		if c.err == "" && c.isReachable(now) && c.report.AppliedIndex >= best {
			successor, best = s, c.report.AppliedIndex
		}
	}
	return successor, others
}
