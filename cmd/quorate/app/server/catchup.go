package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/wiring"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// catchUpTimeout is how long a restarted replica tries to catch up with a leader before it can
// become ready without one. An election takes about two seconds.
const catchUpTimeout = 3 * time.Second

// catchUpState freezes the routing table until this replica has applied everything that was
// committed before it started. The missed entries pass through outdated addresses and applications,
// which must not be used for routing. Until then the replica routes with the state it had at
// shutdown, or not at all if its data directory is empty or older than fsm.MinSchema.
type catchUpState struct {
	done     chan struct{} // closed once the routing table follows the log
	checking atomic.Bool   // the first application health checks after the catch-up are running
	learning atomic.Bool   // another replica has provisional workers, which have yet to register again

	mu     sync.Mutex // held while the table is updated
	routed uint64     // index of the state from which the table was built
}

// isDone reports whether the routing table follows the log.
func (l *catchUpState) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// runCatchUp waits for the initial catch-up and then unfreezes the routing table. It catches up
// again after every process pause, until ctx is canceled.
func (s *Server) runCatchUp(ctx context.Context) error {
	began := time.Now() // measure from now, not from s.start, because loading a large state may have used up the timeout
	err := s.awaitCatchUp(ctx, func() bool {
		return s.hasState.Load() && time.Since(began) > catchUpTimeout && canSkipCatchUp(s.replica.Status().LeaderName, s.replica.State().Index, s.replica.Members())
	})
	if err != nil {
		return err
	}
	if err := s.awaitMinSchema(ctx); err != nil {
		return err
	}
	s.catchUp.learning.Store(!s.cfg.Standalone() && s.lacksProvisionalWorkers(ctx))
	caughtUp := time.Now()
	s.catchUp.mu.Lock()
	s.rebuildTable(s.replica.State())
	s.hasState.Store(true)
	s.catchUp.checking.Store(true)
	close(s.catchUp.done)
	s.catchUp.mu.Unlock()
	s.deadWorkers.Update()
	s.warnIgnoredSharedKeys()
	s.awaitFirstChecks(ctx)
	for syncutil.Sleep(ctx, 250*time.Millisecond) == nil {
		if s.catchUp.learning.Load() {
			s.catchUp.learning.Store(time.Since(caughtUp) < learningTimeout && wiring.LacksWorkersOf(s.replica.Peers()))
		}
		if n := s.replica.Pauses(); n != int(s.handledPauses.Load()) {
			if err := s.awaitCatchUp(ctx, func() bool {
				s.replica.Ask(ctx) // peer reports from before the pause are stale
				return !peerHasNewerState(s.replica.State().Index, s.replica.Members())
			}); err != nil {
				return err
			}
			s.handledPauses.Store(int64(n))
		}
	}
	return nil
}

// learningTimeout is how long a restarted replica waits for the provisional workers of the others. They
// register again within two status intervals, unless a silent replica delays them.
const learningTimeout = time.Minute

// lacksProvisionalWorkers asks the other replicas whether they serve workers whose sessions this one would move.
func (s *Server) lacksProvisionalWorkers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()
	s.replica.AskPresent(ctx)
	return wiring.LacksWorkersOf(s.replica.Peers())
}

// firstChecksTimeout is how long a replica that has caught up waits for the first results of the
// application health checks before it becomes ready without them.
const firstChecksTimeout = 10 * time.Second

// awaitFirstChecks keeps this replica from becoming ready until it knows which applications are broken.
func (s *Server) awaitFirstChecks(ctx context.Context) {
	defer s.catchUp.checking.Store(false)
	ctx, cancel := context.WithTimeout(ctx, firstChecksTimeout)
	defer cancel()
	for awaitsChecks(s.proxy.Table()) && syncutil.Sleep(ctx, 50*time.Millisecond) == nil {
	}
}

func awaitsChecks(t *route.Table) bool {
	for d := range t.Deployments() {
		if d.Context.AwaitsCheck() && !d.Node.AwaitsStatus.Load() {
			return true
		}
	}
	return false
}

// awaitCatchUp blocks until this replica has applied everything committed before the call, or until
// the "enough" callback returns true.
func (s *Server) awaitCatchUp(ctx context.Context, enough func() bool) error {
	for !s.cfg.Standalone() {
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
func canSkipCatchUp(leader string, index uint64, members []raftnode.Member) bool {
	return leader == "" || !peerHasNewerState(index, members)
}
