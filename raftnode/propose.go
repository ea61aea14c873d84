package raftnode

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
)

// defaultBudget is how long a command may take if its context has no deadline. It is the
// time that a worker's message has.
const defaultBudget = 5 * time.Second

// noLeaderFor is how long a replica waits for an election. If it has known no leader for
// longer, it answers at once: workers send each message to all replicas, one after the
// other, so a slow replica delays their STOPs to the rest. Time during which this process
// was stopped does not count.
const noLeaderFor = 3 * time.Second

// Propose has cmd committed and applied. It returns what the command did and at which index,
// once that index is applied on this replica, too. A command without an id gets one. A
// command that changes nothing makes no entry: the index is then that of the state which
// shows this.
//
// Propose waits for the end of an election and tries again with the same id, until ctx ends
// or for 5 s if ctx has no deadline. It returns ErrNoLeader or ErrUnwritable if waiting is of
// no use, ErrExpired, ErrStopped, or why the leader refused the command. If the command may
// still commit, the error is ErrUnknown as well.
func (r *Replica) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, uint64, error) {
	// A STATUS that says what this replica's own state already says needs no leader.
	if cmd.Op == fsm.OpStatus && !r.busy.any(routesOf(cmd)) {
		now := r.machine.State()
		if res, idle := fsm.Idle(now.State, cmd); idle && res.Code == fsm.OK {
			return res, now.Index, nil
		}
	}
	now := r.machine.State()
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

// ProposeAll is Propose for commands that make one entry: nobody sees the state between two
// of them. It does not say which of them were refused.
func (r *Replica) ProposeAll(ctx context.Context, cmds []fsm.Command) (index uint64, err error) {
	for i := range cmds {
		if why := r.machine.State().State.NotYet(&cmds[i]); why != "" {
			return 0, fmt.Errorf("%w: %s", errRefused, why)
		}
	}
	if _, index, err = r.propose(ctx, slices.Clone(cmds)); err != nil {
		return 0, fmt.Errorf("propose %d commands: %w", len(cmds), err)
	}
	return index, nil
}

// propose gives cmds their ids, and has them committed in one entry and applied here. It
// returns the result of the first.
func (r *Replica) propose(ctx context.Context, cmds []fsm.Command) (res fsm.Result, index uint64, err error) {
	if err := r.ballast.err(); err != nil {
		return res, 0, err
	}
	for i := range cmds {
		if cmds[i].ID == (fsm.CommandID{}) {
			rand.Read(cmds[i].ID[:])
		}
	}
	ctx, cancel := withBudget(ctx)
	defer cancel()
	routes := routesOf(cmds...)
	r.busy.add(routes)
	defer r.busy.done(routes)
	err = r.retry(ctx, func(ctx context.Context, again bool) error {
		var err error
		res, index, err = r.proposeOnce(ctx, cmds, again)
		return err
	})
	if err == nil {
		err = r.applied(ctx, index)
	}
	return res, index, err
}

// Read returns a state that holds everything that was acknowledged anywhere before the call.
// Its errors are those of Propose. ErrUnknown means nothing here.
func (r *Replica) Read(ctx context.Context) (*fsm.State, error) {
	if planted.LaggingInfo.On() {
		return r.machine.State().State, nil
	}
	ctx, cancel := withBudget(ctx)
	defer cancel()
	var index uint64
	err := r.retry(ctx, func(ctx context.Context, _ bool) error {
		var err error
		index, err = r.readOnce(ctx)
		return err
	})
	if err == nil {
		err = r.applied(ctx, index)
	}
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return r.machine.Committed().State, nil // the boot state may hold more, which may never commit
}

func withBudget(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, defaultBudget)
}

// retry calls attempt until it gives an answer, for as long as there is hope for one. The
// context of an attempt ends when the leader changes, and when the replica stops. again says that an earlier attempt may
// have left the command in a log.
func (r *Replica) retry(ctx context.Context, attempt func(ctx context.Context, again bool) error) error {
	again := false
	wait := 2 * time.Millisecond
	for {
		if err := r.store.Unwritten(); err != nil {
			return giveUp(again, err) // what is committed would not be applied here
		}
		if r.IsRemoved() {
			return giveUp(again, ErrNoLeader)
		}
		view := r.leader.view()
		err := view.during(ctx, func(ctx context.Context) error { return attempt(ctx, again) })
		if err == nil {
			return nil
		}
		switch outcomeOf(err) {
		case final:
			return giveUp(again, err)
		case unknown:
			again = true
		}
		if r.done.Err() != nil {
			return giveUp(again, ErrStopped)
		}
		if r.leader.hopeless(time.Now(), r.pauses.awake(), r.mayElect) {
			return giveUp(again, ErrNoLeader)
		}
		if ctx.Err() != nil {
			if view.id == "" {
				return giveUp(again, ErrNoLeader)
			}
			return giveUp(again, ErrExpired)
		}
		// A new leader is known at once. Under the same leader, its queue may soon have room
		// again, or its Barrier may have passed.
		t := time.NewTimer(wait)
		select {
		case <-view.known.Done(): // also when the replica stops
		case <-t.C:
		case <-ctx.Done():
		}
		t.Stop()
		wait = min(2*wait, 50*time.Millisecond)
	}
}

func giveUp(again bool, err error) error {
	if again {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	return err
}

// proposeOnce asks the present leader, which may be this replica.
func (r *Replica) proposeOnce(ctx context.Context, cmds []fsm.Command, again bool) (fsm.Result, uint64, error) {
	if l := r.leading.Load(); l != nil {
		a := l.await(l.submit(ctx, cmds, again))
		return a.res, a.index, a.err
	}
	if _, err := r.otherLeader(); err != nil {
		return fsm.Result{}, 0, err
	}
	// In the cluster's schema version: the leader's program may be older than this one.
	return r.outbox.send(ctx, r.State().State.Schema(), cmds, again)
}

// readOnce asks the present leader for an index that holds everything acknowledged.
func (r *Replica) readOnce(ctx context.Context) (uint64, error) {
	if l := r.leading.Load(); l != nil {
		return l.readIndex(ctx)
	}
	leader, err := r.otherLeader()
	if err != nil {
		if planted.DeposedLeader.On() {
			return r.machine.Committed().Index, nil
		}
		return 0, err
	}
	var a proposeAnswer
	if err := r.askLeader(ctx, leader.id, "/v1/read", proposeRequest{Budget: budget(ctx)}, &a); err != nil {
		return 0, err
	}
	return a.Index, errorOf(a.Reason)
}

// applied waits until this replica has applied index, by the entry itself or by a snapshot.
func (r *Replica) applied(ctx context.Context, index uint64) error {
	if err := r.machine.WaitIndex(ctx, index); err != nil {
		if r.done.Err() != nil {
			return ErrStopped
		}
		return fmt.Errorf("%w: committed at %d, not applied here in time: %w", ErrUnknown, index, err)
	}
	return nil
}

// routesOf returns the workers that commands are about. "" stands for a command about none.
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
