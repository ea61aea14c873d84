package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// quorate recover is for a cluster whose quorum is lost. One replica that survived becomes a
// cluster of its own, with another id. It is opened but does not run. One snapshot makes the
// change: it has everything that was in the replica's log, and the replica as the only member.

// Survivor is what a recovery would begin with.
type Survivor struct {
	Name   string
	Index  uint64
	At     time.Time // time of the newest entry, by its leader's clock
	Others []string  // names of the members that would be left behind
}

// Survey looks for other members that live, until ctx ends. The error is a *Refusal if one
// does, or if there is nothing to recover. Survey is for a Replica that is open and was not run.
func (r *Replica) Survey(ctx context.Context) (Survivor, error) {
	last, err := r.store.Configuration()
	if err != nil {
		return Survivor{}, fmt.Errorf("read the membership: %w", err)
	}
	a := r.State()
	s := Survivor{Name: r.c.Name, Index: a.Index, At: time.UnixMilli(a.State.Time())}
	var ids []string
	for _, m := range last.Servers {
		if id := string(m.ID); id != r.id {
			ids, s.Others = append(ids, id), append(s.Others, r.roster.nameOf(id))
		}
	}
	slices.Sort(s.Others)
	switch {
	case len(last.Servers) == 0 || a.State.ClusterID() == "":
		return s, &Refusal{Why: r.c.Name + " never belonged to a cluster", Help: "Start it, or run quorate init"}
	case len(ids) == 0:
		return s, &Refusal{Why: r.c.Name + " is a single-replica cluster and needs no recovery", Help: "Start it"}
	}
	return s, r.noneAnswers(ctx, ids)
}

// noneAnswers returns nil when ctx has ended and none of ids has answered.
func (r *Replica) noneAnswers(ctx context.Context, ids []string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var asked sync.WaitGroup
	for _, id := range ids {
		asked.Go(func() {
			for syncutil.Sleep(ctx, 200*time.Millisecond) == nil {
				if err := r.port.Greet(ctx, id); err == nil || transport.Refusal(err) != nil {
					cancel(&Refusal{
						Why:  fmt.Sprintf("%s is reachable (%s)", r.roster.nameOf(id), r.roster.addressOf(id)),
						Help: "Restart this replica, which may restore quorum. If it does not, stop all other replicas before you recover",
					})
				}
			}
		})
	}
	asked.Wait()
	if refusal, ok := errors.AsType[*Refusal](context.Cause(ctx)); ok {
		return refusal
	}
	return nil
}

// Recover makes this replica a cluster of its own, and returns the new cluster's id. What only
// the other replicas had is lost. They can join with an empty data directory. Recover is for a
// Replica that is open and was not run. It must be opened again before it runs.
func (r *Replica) Recover() (clusterID string, err error) {
	id := uuid.NewString()
	state := r.State().State
	form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromOperator, Replica: r.c.Name, ClusterID: id}
	now := Applied{At: time.Now()}
	now.State, _, err = fsm.Apply(state, fsm.Entry{Schema: state.Schema(), Time: time.Now().UnixMilli(), Commands: []fsm.Command{form}})
	if err == nil {
		err = r.home.change(func(is *identity) error {
			is.ClusterID, is.Promise = "", nil // the next start learns the id from the state, even if the step below fails
			return nil
		})
	}
	if err == nil {
		err = r.store.Restart(r.id, func(index, term uint64) raft.FSMSnapshot {
			now.Index, now.Term = index, term
			return machineSnapshot{now}
		})
	}
	if err != nil {
		return "", fmt.Errorf("recover: %w", err)
	}
	return id, nil
}
