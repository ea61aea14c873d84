package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// This file implements quorate recover, for a cluster that has permanently lost its quorum. One
// surviving replica, opened but not running, becomes a single-node cluster with a new cluster ID.
// The change is atomic because it consists of one snapshot, which contains everything in the
// replica's log and lists the replica as the only member.

// A Survivor describes the replica from which a recovery would start.
type Survivor struct {
	Name   string
	Index  uint64
	At     time.Time // timestamp of the newest entry, assigned by its leader
	Others []string  // names of the members that would be dropped
}

// Survey probes the other members until ctx is done. It returns a *Refusal if one of them is
// reachable or there is nothing to recover. The Replica must be open and must not have been run.
func (r *Replica) Survey(ctx context.Context) (Survivor, error) {
	last, err := r.store.Configuration()
	if err != nil {
		return Survivor{}, fmt.Errorf("read the membership: %w", err)
	}
	a := r.State()
	s := Survivor{Name: r.cfg.Name, Index: a.Index, At: time.UnixMilli(a.State.Time())}
	var ids []string
	for _, m := range last.Servers {
		if id := string(m.ID); id != r.id {
			ids, s.Others = append(ids, id), append(s.Others, r.peers.nameOf(id))
		}
	}
	slices.Sort(s.Others)
	switch {
	case len(last.Servers) == 0 || a.State.ClusterID() == "":
		return s, &Refusal{Why: r.cfg.Name + " never belonged to a cluster", Help: "Start it, or run quorate init"}
	case len(ids) == 0:
		return s, &Refusal{Why: r.cfg.Name + " is a single-replica cluster and needs no recovery", Help: "Start it"}
	}
	return s, r.checkAllUnreachable(ctx, ids)
}

// checkAllUnreachable dials the given replicas repeatedly until ctx is done. It returns a *Refusal
// as soon as one responds.
func (r *Replica) checkAllUnreachable(ctx context.Context, ids []string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var asked sync.WaitGroup
	for _, id := range ids {
		asked.Go(func() {
			for syncutil.Sleep(ctx, 200*time.Millisecond) == nil {
				if err := r.port.Greet(ctx, id); err == nil || transport.Refusal(err) != nil {
					cancel(&Refusal{
						Why:  fmt.Sprintf("%s is reachable (%s)", r.peers.nameOf(id), r.peers.addressOf(id)),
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

// Recover turns this replica into a single-node cluster and returns the new cluster ID. Entries
// that only the other replicas had are lost; those replicas can rejoin with an empty data
// directory. The Replica must be open and must not have been run, and it must be reopened before
// Run.
func (r *Replica) Recover() (clusterID string, err error) {
	id := uuid.New().String()
	state := r.State().State
	form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromOperator, Replica: r.cfg.Name, ClusterID: id}
	now := Applied{At: time.Now()}
	now.State, _, err = fsm.Apply(state, fsm.Entry{Schema: state.Schema(), Time: time.Now().UnixMilli(), Commands: []fsm.Command{form}})
	if err == nil {
		err = r.dataDir.UpdateIdentity(func(is *datadir.Identity) error {
			is.ClusterID, is.Promise = "", nil // clear the ID so that the next start reads it from the state, whether or not Restart succeeds
			return nil
		})
	}
	if err == nil {
		err = r.store.Restart(r.id, func(index, term uint64) raft.FSMSnapshot {
			now.Index, now.Term = index, term
			return fsmSnapshot{now}
		})
	}
	if err != nil {
		return "", fmt.Errorf("recover: %w", err)
	}
	return id, nil
}
