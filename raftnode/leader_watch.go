package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/raftnode/internal/rafttransport"
)

// A leaderView is this replica's knowledge of the current leader.
type leaderView struct {
	id    string          // "" while no leader is known
	known context.Context // canceled when the leader changes or this replica stops
}

// runWhileCurrent calls f with a context that is canceled when the view becomes outdated.
func (v leaderView) runWhileCurrent(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.known, cancel)()
	return f(ctx)
}

// A leaderWatch tracks the current leader and decides when waiting for one is pointless.
type leaderWatch struct {
	lifetime context.Context // canceled when the replica stops

	mu      sync.Mutex
	current leaderView
	cancel  context.CancelFunc // cancels current.known
	since   time.Time          // when current.id last changed
	lost    time.Time          // when contact with a leader was lost; zero while the leader responds
}

func newLeaderWatch(life context.Context, now time.Time) *leaderWatch {
	w := &leaderWatch{lifetime: life, lost: now, since: now}
	w.current.known, w.cancel = context.WithCancel(life)
	return w
}

func (w *leaderWatch) currentView() leaderView {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current
}

// knownSince returns the leader's ID and the time at which it last changed.
func (w *leaderWatch) knownSince() (id string, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current.id, w.since
}

// lostSince returns the time since which no leader is known, or zero if there is a leader.
func (w *leaderWatch) lostSince() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.current.id != "" {
		return time.Time{}
	}
	return w.lost
}

// setLeader records id as the current leader. It returns the previous leader and how long there was
// no contact with any leader.
func (w *leaderWatch) setLeader(id string, now time.Time) (before string, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before = w.current.id
	if id == before {
		return before, 0
	}
	if !w.lost.IsZero() {
		took = now.Sub(w.lost)
	}
	w.cancel()
	w.current.id = id
	w.current.known, w.cancel = context.WithCancel(w.lifetime)
	w.since = now
	switch {
	case id != "":
		w.lost = time.Time{}
	case w.lost.IsZero():
		w.lost = now
	}
	return before, took
}

// recordFailure records that an RPC to id failed. It has no effect unless id is the leader.
func (w *leaderWatch) recordFailure(id string, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.current.id == id && w.lost.IsZero() {
		w.lost = now
	}
}

// recordSuccess records that an RPC to id succeeded. It has no effect unless id is the leader.
func (w *leaderWatch) recordSuccess(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.current.id == id && id != "" {
		w.lost = time.Time{}
	}
}

// shouldFailFast reports whether waiting for an election is pointless: either no leader has
// responded for maxLeaderWait, or none is known and too few voters are reachable to elect one.
// After a process pause, it returns false until maxLeaderWait has passed, because observations from
// before the pause are stale.
func (w *leaderWatch) shouldFailFast(now time.Time, awake time.Duration, mayElect func(time.Time) bool) bool {
	w.mu.Lock()
	id, lost := w.current.id, w.lost
	w.mu.Unlock()
	if lost.IsZero() || awake < maxLeaderWait {
		return false
	}
	return now.Sub(lost) >= maxLeaderWait || (id == "" && !mayElect(now))
}

// remoteLeader returns the current leader, or errNotLeader if the leader is unknown or is this
// replica.
func (r *Replica) remoteLeader() (leaderView, error) {
	view := r.leader.currentView()
	if view.id == "" || view.id == r.id {
		return view, errNotLeader
	}
	return view, nil
}

// quorumReachable reports whether a quorum of voters may be reachable. Voters that have not been
// contacted yet are assumed to be reachable, and so is a quorum until Raft has started and knows them.
func (r *Replica) quorumReachable(now time.Time) bool {
	select {
	case <-r.ready:
	default:
		if len(r.storedServers) == 0 {
			return true
		}
	}
	return rafttransport.IsQuorum(r.servers(), func(id raft.ServerID) bool {
		c, _ := r.peers.snapshotOf(string(id))
		return string(id) == r.id || c.firstFailure.IsZero() || c.isReachable(now)
	})
}

// watchLeadership keeps the leader view up to date, and starts and stops this replica's leader
// duties, until ctx is done. Raft's notification channels can drop values, so a notification only
// triggers a fresh read of Raft's state.
func (r *Replica) watchLeadership(ctx context.Context) {
	signals := make(chan raft.Observation, 16)
	observer := raft.NewObserver(signals, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	r.raft.RegisterObserver(observer)
	defer r.raft.DeregisterObserver(observer)
	look := time.NewTicker(250 * time.Millisecond) // also poll, in case a notification was dropped
	defer look.Stop()

	var duty *leadership
	end := func() {
		if duty != nil {
			duty.stop()
			duty = nil
		}
	}
	defer end()
	for {
		r.refreshLeader()
		leads, term := r.raft.State() == raft.Leader, r.raft.CurrentTerm()
		if duty != nil && (!leads || duty.term != term) {
			end()
		}
		if duty == nil && leads {
			duty = r.startLeadership(ctx, term)
		}
		select {
		case <-ctx.Done():
			return
		case <-signals:
		case <-r.raft.LeaderCh():
		case <-look.C:
		}
	}
}

// refreshLeader reads the current leader from Raft and logs any change.
func (r *Replica) refreshLeader() {
	_, id := r.raft.LeaderWithID()
	if r.isBlocked() && !r.standalone {
		id = "" // Raft's main loop waits for the disk, so it cannot notice that its connections are closed
	}
	before, took := r.leader.setLeader(string(id), time.Now())
	switch {
	case string(id) == before:
	case id == "":
		r.log.Warn("leader lost", "leader", r.peers.nameOf(before), "term", r.raft.CurrentTerm())
	default:
		r.metrics.leaderChanges.Inc()
		r.log.Info("leader elected", "leader", r.peers.nameOf(string(id)), "term", r.raft.CurrentTerm(), "took", took)
	}
}
