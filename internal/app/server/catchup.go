package server

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// aloneAfter is for how long a replica that comes back asks a leader what it has missed, before it may count
// as ready without that. An election takes about a second.
const aloneAfter = 3 * time.Second

// learning holds the routing table back until this replica has what its cluster had decided when it
// came. Meanwhile the log of what it missed goes by, with addresses and applications of long ago. Users
// are served by what it knew when it stopped, and by nobody after a start with an empty disk.
type learning struct {
	done chan struct{} // closed when the table follows the log

	mu     sync.Mutex // held while the table changes
	routed uint64     // index of the state that the table was made of
}

// over says whether the table follows the log.
func (l *learning) over() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// learn returns when ctx ends.
func (s *Server) learn(ctx context.Context) error {
	began := time.Now() // to open a large state takes long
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
				s.replica.Ask(ctx) // what the others said before the pause is old
				return !overtaken(s.replica.State().Index, s.replica.Members())
			}); err != nil {
				return err
			}
			s.overslept.Store(int64(n))
		}
	}
	return nil
}

// catchUp returns when this replica has what its cluster had decided before the call, or need not wait for that.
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

// nobodyKnowsMore says whether users gain nothing if this replica waits for what its cluster has decided:
// there is no leader that could tell, or no other replica serves them by a newer state. It may hear the leader
// and still get no answer, because a firewall lets connections pass in one direction only.
func nobodyKnowsMore(leader string, index uint64, members []raftnode.Member) bool {
	return leader == "" || !overtaken(index, members)
}

// route makes the routing table anew, unless it is that of the same state: what workers have said without a
// leader then goes on to count here. learning.mu is held.
func (s *Server) route(a raftnode.Applied) {
	if s.proxy.Table().State().Hash() == a.State.Hash() {
		s.proxy.Apply(a.Index, a.State, nil)
	} else {
		s.proxy.Reset(a.Index, a.State)
	}
	s.learning.routed = a.Index
}

// follow takes the routing table to the state after an entry, or to a state that replaces all if there are
// no results.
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

// propose commits a worker's command. It returns when this replica routes by it, or when ctx ends.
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
