package sim

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode"
)

// rpcFaults drop individual Raft RPCs while other traffic on the same link passes.
var rpcFaults = []Fault{
	{"lose-responses", "a follower receives entries and snapshots, but its responses are lost", (*simRunner).loseResponses},
	divergentTailFault,
}

var divergentTailFault = Fault{"divergent-tail", "a deposed leader with many uncommitted entries installs a snapshot, and the next requests to it are lost", (*simRunner).divergentTail}

// rpcFilter decides whether an outgoing RPC is lost. It calls the send function to deliver the RPC,
// and returns errLost to simulate a loss.
type rpcFilter func(kind raftnode.RPCKind, to string, send func() error) error

var errLost = errors.New("the message was lost")

// sendRPC implements raftnode.Config.RaftRPCs.
func (r *Replica) sendRPC(kind raftnode.RPCKind, to string, send func() error) error {
	if filter := r.loss.Load(); filter != nil {
		return (*filter)(kind, to, send)
	}
	return send()
}

// filterRPCs applies a filter to the RPCs that some replicas send, until restore is called.
func filterRPCs(filter rpcFilter, senders ...*Replica) (restore func()) {
	for _, r := range senders {
		r.loss.Store(&filter)
	}
	return func() {
		for _, r := range senders {
			r.loss.Store(nil)
		}
	}
}

// recordIsolated records that a replica was partitioned from the other replicas from the given time
// until now.
func (sr *simRunner) recordIsolated(r *Replica, began time.Time) {
	sr.record.Add(history.Operation{Kind: history.Cut, Who: r.Name, Via: history.Replicas, Began: began, Ended: time.Now()})
}

// loseResponses drops a follower's responses, so that the follower gets further ahead than the
// leader knows. The leader then resends entries that the follower has compacted, and snapshots that
// are older than the follower's state.
func (sr *simRunner) loseResponses(ctx context.Context) (string, error) {
	r, err := sr.randomFollower()
	if err != nil {
		return "", err
	}
	defer sr.recordIsolated(r, time.Now())
	id := r.Node().ID()
	var healed, responded atomic.Bool
	defer filterRPCs(func(kind raftnode.RPCKind, to string, send func() error) error {
		err := send()
		if err == nil && to == id && (kind == raftnode.RPCAppend || kind == raftnode.RPCSnapshot) {
			if !healed.Load() {
				return errLost
			}
			responded.Store(true)
		}
		return err
	}, sr.replicas...)()
	if err := sr.randomDelay(ctx, time.Second, 5*time.Second); err != nil {
		return r.Name, err
	}
	// The leader's retry backoff has grown with every lost response, and ends only once the leader
	// receives one.
	healed.Store(true)
	return r.Name, sr.poll(ctx, stepTimeout, func() error {
		if !responded.Load() {
			return errors.New("the leader receives no response from the replica")
		}
		return sr.caughtUp()()
	})
}

// divergentTail gives the leader a tail of uncommitted entries, deposes it, and makes it install a
// snapshot that ends before that tail does. The next AppendEntries requests to the deposed leader
// are lost, and the workload resumes during the new leader's retry backoff.
func (sr *simRunner) divergentTail(ctx context.Context) (string, error) {
	old, err := sr.leader()
	if err != nil {
		return "", err
	}
	sr.quiet.Store(true)
	defer sr.quiet.Store(false)
	if err := syncutil.Sleep(ctx, 500*time.Millisecond); err != nil { // let the commands in flight complete
		return old.Name, err
	}
	defer sr.recordIsolated(old, time.Now())
	if err := sr.growUncommittedTail(ctx, old, uint64(6+sr.rng.IntN(4))); err != nil {
		return old.Name, err
	}

	// The transport sends each request twice before Raft sees a failure and increases its backoff, which is 1.28 s
	// after nine failures.
	const losses = 2 * 9
	id := old.Node().ID()
	var installed atomic.Bool
	var lost atomic.Int32
	err = sr.partitionAround(sr.clusterLinksOf(old, 0), func() error {
		if err := sr.awaitOtherLeader(ctx, old); err != nil {
			return err
		}
		sr.changeSettings(ctx, sr.replicaOtherThan(old)) // the new leader takes a snapshot only after a new command
		return syncutil.Sleep(ctx, 5*time.Second)        // Raft checks every 2 to 4 s whether a snapshot is due
	})
	defer filterRPCs(func(kind raftnode.RPCKind, to string, send func() error) error {
		if to == id && kind == raftnode.RPCAppend && installed.Load() && lost.Add(1) <= losses {
			return errLost
		}
		err := send()
		if to == id && kind == raftnode.RPCSnapshot && err == nil {
			installed.Store(true)
		}
		return err
	}, sr.replicas...)()
	if err != nil {
		return old.Name, err
	}
	// Wait until the planned requests have been lost. If the new leader retains enough entries, it
	// sends no snapshot and overwrites the tail directly; in that case, wait until the old leader
	// has caught up.
	committed := sr.replicaOtherThan(old).Node().Status().CommitIndex
	err = sr.poll(ctx, stepTimeout, func() error {
		if lost.Load() >= losses || (!installed.Load() && old.Node().Status().CommitIndex >= committed) {
			return nil
		}
		return errors.New("the replica has received neither a snapshot nor entries")
	})
	if err != nil {
		return old.Name, err
	}
	// The leader's backoff starts after the next heartbeat and up to twice its CommitTimeout.
	if err := syncutil.Sleep(ctx, 1200*time.Millisecond); err != nil {
		return old.Name, err
	}
	sr.quiet.Store(false)
	return old.Name, syncutil.Sleep(ctx, 1500*time.Millisecond)
}

// changeSettings commits a settings change through a replica, in order to add one command to the
// log.
func (sr *simRunner) changeSettings(ctx context.Context, r *Replica) {
	s := sr.randomSettings(sr.rng)
	s.MaxAliases = r.Node().State().State.Settings().MaxAliases + 1
	sr.sendOperatorCommand(ctx, r, "settings", fsm.Command{Op: fsm.OpSettings, Settings: s})
}

// growUncommittedTail makes the leader append at least n entries that no other replica receives. A
// partition alone would leave only one such entry, because a leader waits for each entry to commit
// before it appends the next. This function therefore drops all RPCs except the leader's vote
// requests. The leader wins one election after another, and starts each term with new entries.
func (sr *simRunner) growUncommittedTail(ctx context.Context, leader *Replica, n uint64) error {
	for _, r := range sr.replicas {
		defer sr.recordIsolated(r, time.Now())
		defer filterRPCs(func(kind raftnode.RPCKind, _ string, send func() error) error {
			if r == leader && kind == raftnode.RPCVote {
				return send()
			}
			return errLost
		}, r)()
	}
	want := leader.Node().Status().LastIndex + n
	return sr.poll(ctx, stepTimeout, func() error {
		if s := leader.Node().Status(); s.LastIndex < want || s.Role == "leader" {
			return errors.New("the replica's log has not grown enough")
		}
		return nil
	})
}
