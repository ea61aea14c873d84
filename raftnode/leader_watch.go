package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// leaderView is who leads, as this replica knows it.
type leaderView struct {
	id    string          // "" while no leader is known
	known context.Context // ends when id changes, and when this replica stops
}

// during runs f. Its context ends when the view does.
func (v leaderView) during(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.known, cancel)()
	return f(ctx)
}

// leaderWatch keeps the view, and says when waiting for a leader is of no use.
type leaderWatch struct {
	life context.Context // of this replica

	mu    sync.Mutex
	now   leaderView
	end   context.CancelFunc // of now.known
	since time.Time          // when now.id became what it is
	lost  time.Time          // since when no leader answers; zero: one does
}

func newLeaderWatch(life context.Context, now time.Time) *leaderWatch {
	w := &leaderWatch{life: life, lost: now, since: now}
	w.now.known, w.end = context.WithCancel(life)
	return w
}

func (w *leaderWatch) view() leaderView {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// knownSince returns the leader's id, and when the view became what it is.
func (w *leaderWatch) knownSince() (id string, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now.id, w.since
}

// lostSince returns since when no leader is known; zero while one is.
func (w *leaderWatch) lostSince() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now.id != "" {
		return time.Time{}
	}
	return w.lost
}

// set makes id the leader that is known from now on. It returns the one before, and how long
// there was none.
func (w *leaderWatch) set(id string, now time.Time) (before string, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before = w.now.id
	if id == before {
		return before, 0
	}
	if !w.lost.IsZero() {
		took = now.Sub(w.lost)
	}
	w.end()
	w.now.id = id
	w.now.known, w.end = context.WithCancel(w.life)
	w.since = now
	switch {
	case id != "":
		w.lost = time.Time{}
	case w.lost.IsZero():
		w.lost = now
	}
	return before, took
}

// noAnswer notes that id did not answer, which matters if it is the leader.
func (w *leaderWatch) noAnswer(id string, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now.id == id && w.lost.IsZero() {
		w.lost = now
	}
}

// answered notes that id answered.
func (w *leaderWatch) answered(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now.id == id && id != "" {
		w.lost = time.Time{}
	}
}

// hopeless reports that no election can be running that would help. That is so when no leader
// has answered for noLeaderFor, or when none is known and too few voters are there to elect
// one. Neither counts until this process has been awake for noLeaderFor: what it knew before
// a pause says nothing about now.
func (w *leaderWatch) hopeless(now time.Time, awake time.Duration, mayElect func(time.Time) bool) bool {
	w.mu.Lock()
	id, lost := w.now.id, w.lost
	w.mu.Unlock()
	if lost.IsZero() || awake < noLeaderFor {
		return false
	}
	return now.Sub(lost) >= noLeaderFor || id == "" && !mayElect(now)
}

// otherLeader returns the leader to ask, or errNotLeader if no other replica is known to lead.
func (r *Replica) otherLeader() (leaderView, error) {
	view := r.leader.view()
	if view.id == "" || view.id == r.id {
		return view, errNotLeader
	}
	return view, nil
}

// mayElect reports whether this replica reaches a quorum of voters, as far as it knows.
func (r *Replica) mayElect(now time.Time) bool {
	voters, there := 0, 0
	for _, s := range r.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		c, _ := r.roster.copy(string(s.ID))
		if string(s.ID) == r.id || c.tried.IsZero() || c.reachable(now) {
			there++
		}
	}
	return voters > 0 && there > voters/2
}

// follow keeps the view of the leader up to date until ctx ends, and begins and ends this
// replica's own duties as the leader. Raft's channels may skip values, so a signal only makes
// it look again.
func (r *Replica) follow(ctx context.Context) {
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
	look := time.NewTicker(250 * time.Millisecond) // a signal may have been dropped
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
		r.noteLeader()
		leads, term := r.raft.State() == raft.Leader, r.raft.CurrentTerm()
		if duty != nil && (!leads || duty.term != term) {
			end()
		}
		if duty == nil && leads {
			duty = r.lead(ctx, term)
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

// noteLeader reads from raft who leads, and logs a change.
func (r *Replica) noteLeader() {
	_, id := r.raft.LeaderWithID()
	before, took := r.leader.set(string(id), time.Now())
	switch {
	case string(id) == before:
	case id == "":
		r.log.Warn("leader lost", "leader", r.roster.nameOf(before), "term", r.raft.CurrentTerm())
	default:
		r.metrics.leaderChanges.Inc()
		r.log.Info("leader elected", "leader", r.roster.nameOf(string(id)), "term", r.raft.CurrentTerm(), "took", took)
	}
}
