package server

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// catchUpTimeout is how long a restarted replica tries to catch up with a leader before it can
// become ready without one. An election takes about a second.
const aloneAfter = 3 * time.Second

// catchUpState freezes the routing table until this replica has applied everything that was
// committed before it started. The missed entries pass through outdated addresses and applications,
// which must not be used for routing. Until then the replica routes with the state it had at
// shutdown, or not at all if its data directory is empty.
type learning struct {
	done chan struct{} // closed once the routing table follows the log

	mu     sync.Mutex // held while the table is updated
	routed uint64     // index of the state from which the table was built
}

// isDone reports whether the routing table follows the log.
func (l *learning) over() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// runCatchUp waits for the initial catch-up and then unfreezes the routing table. It catches up
// again after every process pause, until ctx is canceled.
func (s *Server) learn(ctx context.Context) error {
	began := time.Now() // not s.start, because loading a large state is slow
	err := s.catchUp(ctx, func() bool {
		return s.knows.Load() && time.Since(began) > aloneAfter && nobodyKnowsMore(s.replica.Status().LeaderName, s.replica.State().Index, s.replica.Members())
	})
	if err != nil {
		return err
	}
	s.learning.mu.Lock()
	s.route(s.replica.State())
	s.knows.Store(true)
	close(s.learning.done)
	s.learning.mu.Unlock()
	s.warnOfShared()
	for syncutil.Sleep(ctx, 50*time.Millisecond) == nil {
		if n := s.replica.Pauses(); n != int(s.overslept.Load()) {
			if err := s.catchUp(ctx, func() bool {
				s.replica.Ask(ctx) // peer reports from before the pause are stale
				return !overtaken(s.replica.State().Index, s.replica.Members())
			}); err != nil {
				return err
			}
			s.overslept.Store(int64(n))
		}
	}
	return nil
}

// awaitCatchUp blocks until this replica has applied everything committed before the call, or until
// enough returns true.
func (s *Server) catchUp(ctx context.Context, enough func() bool) error {
	for !s.conf.Standalone() {
		ask, cancel := context.WithTimeout(ctx, time.Second)
		_, err := s.replica.Read(ask)
		cancel()
		if err == nil || enough() {
			break
		}
		if err := syncutil.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// canSkipCatchUp reports whether waiting for the leader would not benefit clients, because there is
// no leader or no other replica serves traffic with a newer state. The second case matters with a
// one-way firewall, where this replica hears from the leader but its own requests fail.
func nobodyKnowsMore(leader string, index uint64, members []raftnode.Member) bool {
	return leader == "" || !overtaken(index, members)
}

// rebuildTable rebuilds the routing table for a state. If the state is unchanged, it keeps the
// table, which preserves the worker messages that were applied locally without a leader.
// s.catchUp.mu must be held.
func (s *Server) route(a raftnode.Applied) {
	if s.proxy.Table().State().Hash() == a.State.Hash() {
		s.proxy.Apply(a.Index, a.State, nil)
	} else {
		s.proxy.Reset(a.Index, a.State)
	}
	s.learning.routed = a.Index
}

// updateTable advances the routing table to the state after an entry. If results is nil, the state
// was replaced by a snapshot and the table is rebuilt.
func (s *Server) follow(a raftnode.Applied, results []fsm.Result) {
	l := &s.learning
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !l.over():
	case results == nil:
		s.route(a)
	case a.Index > l.routed:
		s.proxy.Apply(a.Index, a.State, results)
		l.routed = a.Index
	}
}

// propose commits a worker's command. It returns once this replica routes accordingly, or when ctx
// is canceled.
func (s *Server) propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	res, err := s.cluster.Propose(ctx, c)
	if err == nil {
		select {
		case <-s.learning.done:
		case <-ctx.Done():
		}
	}
	return res, err
}
