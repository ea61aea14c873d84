package mcmp

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/internal/syncutil"
)

// registrationPeriods is the number of status intervals for which a local record is kept while its worker
// must register again. A worker needs two, after waiting for up to four for a replica that had gone silent.
const registrationPeriods = 6

// KeepExpired makes this replica keep routing to a worker that the cluster has expired without
// asking this replica, until the worker has registered again. Call it just before the routing table
// follows the state that lacks the worker.
func (s *Server) KeepExpired(r fsm.JVMRoute) {
	s.registrations.update(r, func(x *registration) {
		s.cfg.Override(fsm.Command{Op: fsm.OpExpire, Route: r})
		x.isKept = true
		s.extendLocalRecord(r, x)
	})
	s.log.Info("keeping an expired worker until it registers again", "worker", string(r))
}

// applyLocally applies c to the local copy of the state, and returns the state machine's rejection, if any.
// It returns ErrNoLeader if the copy has no such worker.
func (s *Server) applyLocally(c fsm.Command) (err error) {
	if c.Op != fsm.OpConfig && localstate.Live(s.cfg.Local(), c.Route) == nil {
		return ErrNoLeader
	}
	if planted.LastingOverride.On() { // only a stop applies, and nothing ends it
		if c.Op != fsm.OpConfig && c.Op != fsm.OpEnable {
			s.cfg.Override(c)
		}
		return nil
	}
	s.registrations.update(c.Route, func(x *registration) {
		_, res := fsm.Preview(s.cfg.Local(), c)
		if res.Code != fsm.OK {
			err = memError("%s", res.Mess)
		}
		if err == nil || res.Changed {
			s.cfg.Override(c)
			s.extendLocalRecord(c.Route, x)
		}
	})
	if err == nil && c.Op == fsm.OpConfig && localstate.Live(s.cfg.Local(), c.Route) == nil {
		return ErrNoLeader
	}
	return err
}

// updateLocalRecord applies a message that a quorum has handled to its sender's local record, if there is
// one. The log may have rejected the message, or have needed no entry for it.
func (s *Server) updateLocalRecord(x *sender, c fsm.Command) {
	known := s.registrations.get(c.Route)
	startsOver := c.Whole && x.isEarlyRemoval(c.Op)
	if !known.isLocal() || startsOver || s.checkSender(x, c.Op, s.cfg.Local()) != nil {
		return
	}
	s.registrations.update(c.Route, func(known *registration) {
		if _, isIdle := fsm.Idle(s.cfg.Local(), c); known.isLocal() && !isIdle {
			s.cfg.Override(c)
		}
	})
}

// extendLocalRecord gives a worker the time to repeat a message, or to register again.
func (s *Server) extendLocalRecord(r fsm.JVMRoute, x *registration) {
	now := time.Now()
	period := max(s.lastSeen.forRoute(r, now).Period, defaultPeriod)
	n := localstate.Live(s.cfg.Local(), r)
	x.localUntil = now.Add(period * 3 / 2)
	isProvisional := n != nil && localstate.IsProvisional(s.cfg.State(), n)
	if x.isKept || x.isRequested || isProvisional {
		x.localUntil = now.Add(registrationPeriods * period)
	}
}

// endLocalRecord makes this replica route to a worker according to the log. The lock of x must be held.
func (s *Server) endLocalRecord(r fsm.JVMRoute, x *registration) {
	if x.isLocal() {
		s.cfg.Agreed(r)
		x.localUntil, x.isKept = time.Time{}, false
		x.search = majoritySearch{}
	}
}

// requestRegistration makes the worker's STATUS fail until it has sent CONFIG. The lock of x must be held.
func (s *Server) requestRegistration(r fsm.JVMRoute, x *registration) {
	wasRequested := x.isRequested
	x.isRequested = true
	if x.isLocal() && !wasRequested {
		s.extendLocalRecord(r, x)
	}
}

// expireLocalRecords ends the local records of workers that send this replica no further message. It runs
// until ctx is done.
func (s *Server) expireLocalRecords(ctx context.Context) {
	for syncutil.Sleep(ctx, time.Second) == nil {
		routes := s.registrations.routesThat((*registration).isLocal)
		if len(routes) == 0 {
			continue
		}
		st, rep := s.readState(ctx)
		for _, r := range routes {
			if rep.stale {
				s.registrations.update(r, func(x *registration) {
					if x.isLocal() {
						s.extendLocalRecord(r, x)
					}
				})
			} else {
				s.reviewLocalRecord(ctx, st, r)
			}
		}
	}
}

// reviewLocalRecord ends a local record that has lost its route or has expired, according to a state that a
// quorum has confirmed. What this replica has acknowledged to the worker must first reach the log.
func (s *Server) reviewLocalRecord(ctx context.Context, st *fsm.State, r fsm.JVMRoute) {
	stored := localstate.Live(st, r)
	facts := reviewFacts{isOutranked: s.isOutranked(st, r), hasShutDown: localstate.Live(s.cfg.Local(), r) == nil}
	var decision reviewDecision
	s.registrations.update(r, func(x *registration) {
		isDue := facts.isOutranked || !time.Now().Before(x.localUntil)
		if !x.isLocal() || !isDue {
			return
		}
		facts.isMisinformed = x.confirmBeliefs(stored)
		facts.state = x.state()
		decision = decideReview(facts)
		if decision == endRecord {
			s.endLocalRecord(r, x)
		} else {
			s.requestRegistration(r, x)
		}
	})
	var c fsm.Command
	switch decision {
	case requestThroughLog:
		c = fsm.RequestRegistration(stored)
	case storeShutdown:
		if !s.cfg.Gone(r) { // it has started again, through another replica
			s.registrations.update(r, func(x *registration) { s.endLocalRecord(r, x) })
			return
		}
		c = fsm.Command{Op: fsm.OpRemove, Origin: fsm.FromWorker, Source: stored.Source, Route: r, Whole: true}
	default:
		return
	}
	err := s.commitOwn(ctx, c)
	s.registrations.setRequested(r, err == nil) // otherwise the next expiry tries again
}

// isOutranked reports whether a local record has replaced an instance that was only on the other side of a
// partition.
func (s *Server) isOutranked(st *fsm.State, r fsm.JVMRoute) bool {
	stored := localstate.Live(st, r)
	local := s.cfg.Local().Node(r)
	if stored == nil || local == nil {
		return false
	}
	return !localstate.SameInstance(stored, local) && !s.cfg.Gone(r)
}

// confirmBeliefs compares what this replica has acknowledged without a quorum with the stored worker n, which
// can be nil. If they agree, the worker has registered through another replica.
func (x *registration) confirmBeliefs(n *fsm.Node) (isMisinformed bool) {
	for source, b := range x.beliefs {
		if !b.unconfirmed || !localstate.SameInstance(b.node, n) {
			continue
		}
		if !b.agreesWith(n) {
			return true
		}
		b.unconfirmed, x.isRequested = false, false
		x.beliefs[source] = b
	}
	return false
}

// commitOwn commits a command that does not stem from the message being handled.
func (s *Server) commitOwn(ctx context.Context, c fsm.Command) error {
	c.Replica = s.cfg.Name
	rand.Read(c.ID[:])
	return s.commit(ctx, c)
}
