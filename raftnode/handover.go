package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/internal/syncutil"
)

// announceTimeout is how long a stopping replica waits for its peers to receive the announcement.
const announceTimeout = 300 * time.Millisecond

// HandOver prepares this replica for a graceful shutdown. It transfers leadership to another voter
// and announces the shutdown to its peers. Afterwards the replica still serves Propose and Read
// through the new leader, but declines leadership. If all other voters are down or also stopping,
// HandOver returns nil without a transfer.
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
// the leader, or if all other voters have resigned or are unreachable.
func (r *Replica) transferLeadership(ctx context.Context, to string) error {
	successor, mayFindOne := r.chooseSuccessor(time.Now())
	if to != "" {
		successor = raft.Server{ID: raft.ServerID(to), Address: raft.ServerAddress(to)}
	}
	switch {
	case r.raft.State() != raft.Leader:
		return nil
	case successor.ID == "" && mayFindOne:
		return errors.New("transfer leadership: no other voter that could lead has responded")
	case successor.ID == "":
		return nil
	}
	start := time.Now()
	done := make(chan error, 1)
	go func() { done <- r.raft.LeadershipTransferToServer(successor.ID, successor.Address).Error() }()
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

// chooseSuccessor returns the voter with the highest applied index among those that respond and have
// not resigned, or else the zero value. mayFindOne reports whether another attempt can succeed soon,
// because such a voter has not been contacted yet, or has only just missed a call.
//
// hashicorp/raft would choose by log position alone. It could pick a voter that is down, or one that
// has resigned and would pass leadership straight back.
func (r *Replica) chooseSuccessor(now time.Time) (successor raft.Server, mayFindOne bool) {
	var best uint64
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter || string(s.ID) == r.id {
			continue
		}
		c, _ := r.peers.snapshotOf(string(s.ID))
		if c.report.Resigned || c.report.Stopping {
			continue
		}
		mayFindOne = mayFindOne || c.firstFailure.IsZero() || c.isReachable(now)
		if c.err == "" && c.isReachable(now) && c.report.AppliedIndex >= best {
			successor, best = s, c.report.AppliedIndex
		}
	}
	return successor, mayFindOne
}

// passOnLeadership transfers the leadership of a replica that has resigned, as soon as there is a
// successor. It returns when the term ends.
func (l *leadership) passOnLeadership() {
	for {
		_ = l.r.transferLeadership(l.ctx, "")
		if syncutil.Sleep(l.ctx, reportInterval) != nil {
			return
		}
	}
}
