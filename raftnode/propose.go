package raftnode

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/syncutil"
)

// defaultTimeout limits a command whose context has no deadline. It equals the time allowed for an
// MCMP message.
const defaultTimeout = 5 * time.Second

// maxLeaderWait is how long a replica waits for an election. After that, proposals fail
// immediately: a worker sends each message to the replicas sequentially, so one slow replica would
// delay its STOP-APP to all the others. The wait starts again after a process pause.
//
// It exceeds the 3 s in which followers notice the loss of a leader, and leaves a second of the time
// allowed for an MCMP message. Config.Multiplier therefore does not scale it.
const maxLeaderWait = 4 * time.Second

// Propose commits cmd and returns its result and log index once that index is applied on this
// replica. It assigns an ID to a command that has none. A command that changes nothing is not
// written to the log; the returned index is then that of the state against which it was checked.
//
// Propose waits for a running election and retries with the same ID until ctx is done, or for 5
// seconds if ctx has no deadline. It returns ErrNoLeader or ErrUnwritable if waiting is pointless,
// and otherwise ErrExpired, ErrStopped or the leader's reason for refusing the command. If the
// command may still commit, the error also wraps ErrUnknown. If it may still be in transit to the
// leader, Propose first waits until the leader would refuse it, for at most half of the remaining time.
// A caller that relies on this order must not cancel ctx.
func (r *Replica) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, uint64, error) {
	// A STATUS that matches the local state needs no leader; see
	// docs/decisions/0006-status-without-entry.md.
	if cmd.Op == fsm.OpStatus && !r.pending.containsAny(routesOf(cmd)) {
		now := r.fsm.State()
		if res, idle := fsm.Idle(now.State, cmd); idle && res.Code == fsm.OK {
			return res, now.Index, nil
		}
	}
	now := r.fsm.State()
	if why := now.State.NotYet(&cmd); why != "" {
		return fsm.Result{Code: fsm.Mem, Mess: why}, now.Index, nil
	}
	res, index, err := r.propose(ctx, []fsm.Command{cmd})
	if err != nil {
		what := strings.TrimSpace(fmt.Sprint(cmd.Op, " ", cmd.Route))
		return fsm.Result{}, 0, fmt.Errorf("propose %s: %w", what, err)
	}
	return res, index, nil
}

// ReadLatest is like Read. Without a quorum, it returns the local state and an upper bound on its age.
func (r *Replica) ReadLatest(ctx context.Context) (state *fsm.State, age time.Duration) {
	state, err := r.Read(ctx)
	if err == nil {
		return state, 0
	}
	age = time.Second // a leader is known but did not respond in time
	if lost := r.Status().LostSince; !lost.IsZero() {
		age = max(age, time.Since(lost))
	}
	return r.State().State, age
}

// ErrGuardFailed means that ProposeAll changed nothing, because the guard of its first command did not hold.
var ErrGuardFailed = errors.New(fsm.GuardFailed)

// ProposeAll is like Propose, but commits cmds atomically in one entry, so that no intermediate
// state is visible. It does not report which commands the state machine rejected.
func (r *Replica) ProposeAll(ctx context.Context, cmds []fsm.Command) (index uint64, err error) {
	for i := range cmds {
		if why := r.fsm.State().State.NotYet(&cmds[i]); why != "" {
			return 0, fmt.Errorf("%w: %s", errRefused, why)
		}
	}
	res, index, err := r.propose(ctx, slices.Clone(cmds))
	if err != nil {
		return 0, fmt.Errorf("propose %d commands: %w", len(cmds), err)
	} else if res.Mess == fsm.GuardFailed {
		return 0, ErrGuardFailed
	}
	return index, nil
}

// propose assigns IDs to cmds, commits them in one entry and waits until it is applied locally. It
// returns the result of the first command.
func (r *Replica) propose(ctx context.Context, cmds []fsm.Command) (res fsm.Result, index uint64, err error) {
	if err := r.ballast.ErrIfFull(); err != nil {
		return res, 0, err
	}
	for i := range cmds {
		if cmds[i].ID == (fsm.CommandID{}) {
			rand.Read(cmds[i].ID[:])
		}
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	routes := routesOf(cmds...)
	r.pending.add(routes)
	defer r.pending.remove(routes)
	var inTransitUntil time.Time // until when the leader may accept an attempt that got no response
	err = r.retryOnLeader(ctx, func(ctx context.Context, again bool) (err error) {
		if l := r.leading.Load(); l != nil {
			a := l.awaitResult(l.enqueueProposal(ctx, cmds, again))
			res, index = a.res, a.index
			return a.err
		}
		arriveBy := arrivalDeadline(ctx)
		res, index, err = r.forward(ctx, cmds, again, arriveBy)
		if err != nil && outcomeOf(err) == outcomeUnknown {
			inTransitUntil = arriveBy
		}
		return err
	})
	if err != nil {
		// The caller may continue on another replica, and its next command must not overtake this one.
		syncutil.Sleep(ctx, time.Until(inTransitUntil))
		return res, index, err
	}
	return res, index, r.waitApplied(ctx, index)
}

// arrivalDeadline returns the time by which a proposal that is forwarded now must reach the leader.
// It leaves half of the remaining time for the commit and the response, or for another attempt.
func arrivalDeadline(ctx context.Context) time.Time {
	return time.Now().Add(time.Duration(remainingMillis(ctx)) * time.Millisecond / 2)
}

// Read performs a linearizable read: the returned state contains every write that any replica
// acknowledged before the call. It returns the same errors as Propose, but ErrUnknown has no
// significance for a read.
func (r *Replica) Read(ctx context.Context) (*fsm.State, error) {
	if planted.LaggingInfo.On() {
		return r.fsm.State().State, nil
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	var index uint64
	err := r.retryOnLeader(ctx, func(ctx context.Context, _ bool) error {
		var err error
		index, err = r.readOnce(ctx)
		return err
	})
	if err == nil {
		err = r.waitApplied(ctx, index)
	}
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return r.fsm.Committed().State, nil // not State(), which may be the boot state and contain uncommitted entries
}

func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, defaultTimeout)
}

// retryOnLeader calls the attempt function, with exponential backoff, until it succeeds or further
// retries are pointless. The context of an attempt is canceled when the leader changes or the
// replica stops. The boolean passed to the function is true if an earlier attempt may have left the
// command in a log.
func (r *Replica) retryOnLeader(ctx context.Context, attempt func(ctx context.Context, again bool) error) error {
	again := false
	wait := 2 * time.Millisecond
	for {
		if err := r.errIfUnwritable(); err != nil {
			return wrapUnknown(again, err) // fail early: even if the command committed, this replica could not store and apply it
		}
		if r.IsRemoved() {
			return wrapUnknown(again, ErrNoLeader)
		}
		view := r.leader.currentView()
		err := view.runWhileCurrent(ctx, func(ctx context.Context) error { return attempt(ctx, again) })
		if err == nil {
			return nil
		}
		switch outcomeOf(err) {
		case outcomeFinal:
			return wrapUnknown(again, err)
		case outcomeUnknown:
			again = true
		}
		if r.done.Err() != nil {
			return wrapUnknown(again, ErrStopped)
		}
		if r.leader.shouldFailFast(time.Now(), r.pauses.awakeFor(), r.quorumReachable) {
			return wrapUnknown(again, ErrNoLeader)
		}
		if ctx.Err() != nil {
			if view.id == "" {
				return wrapUnknown(again, ErrNoLeader)
			}
			return wrapUnknown(again, ErrExpired)
		}
		// A leader change ends the wait immediately. Otherwise back off: the leader's queue may
		// drain, or its barrier may complete.
		t := time.NewTimer(wait)
		select {
		case <-view.known.Done(): // the leader changed, or this replica is stopping
		case <-t.C:
		case <-ctx.Done():
		}
		t.Stop()
		wait = min(2*wait, 50*time.Millisecond)
	}
}

func wrapUnknown(again bool, err error) error {
	if again {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return err
}

// forward makes one attempt to have a remote leader commit cmds in one entry.
func (r *Replica) forward(ctx context.Context, cmds []fsm.Command, again bool, arriveBy time.Time) (fsm.Result, uint64, error) {
	leader, err := r.remoteLeader()
	if err != nil {
		return fsm.Result{}, 0, err
	}
	// Encode in the cluster's schema version, because the leader may run an older binary.
	entry, err := fsm.EncodeEntry(fsm.Entry{Schema: r.State().State.Schema(), Commands: cmds})
	if err != nil {
		return fsm.Result{}, 0, fmt.Errorf("%w: %w", errRefused, err)
	}
	return r.forwarder.submit(ctx, proposeRequest{Again: again, Entry: entry, ArriveBy: r.peers.clockAt(leader.id, arriveBy)})
}

// readOnce makes one attempt to obtain a read index from the current leader.
func (r *Replica) readOnce(ctx context.Context) (uint64, error) {
	if l := r.leading.Load(); l != nil {
		return l.readIndex(ctx)
	}
	leader, err := r.remoteLeader()
	if err != nil {
		if planted.DeposedLeader.On() {
			return r.fsm.Committed().Index, nil
		}
		return 0, err
	}
	var a proposeResponse
	if err := r.callLeader(ctx, leader.id, "/v1/read", proposeRequest{Budget: remainingMillis(ctx)}, &a); err != nil {
		return 0, err
	}
	return a.Index, decodeReason(a.Reason)
}

// waitApplied waits until this replica has applied index, through the entry itself or a snapshot.
func (r *Replica) waitApplied(ctx context.Context, index uint64) error {
	if err := r.fsm.WaitIndex(ctx, index); err != nil {
		if r.done.Err() != nil {
			return ErrStopped
		}
		return fmt.Errorf("%w: the change was committed at index %d, but this replica did not apply it in time: %w", ErrUnknown, index, err)
	}
	return nil
}

// routesOf returns the workers that cmds refer to. A command without a worker contributes "".
func routesOf(cmds ...fsm.Command) []string {
	routes := make([]string, 0, len(cmds))
	for i := range cmds {
		routes = append(routes, string(cmds[i].Route))
		for _, g := range cmds[i].Gone {
			routes = append(routes, string(g))
		}
	}
	return routes
}
