package mcmp

import (
	"context"
	"net"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// A worker behind a load balancer sends its messages to one replica, on a connection that stays open. If that
// replica is isolated, the majority misses them. Only an error makes the worker both reconnect and register
// again, but the worker then withholds its messages for a status interval, including STOP-APP.

// maxSearchAttempts limits those errors for each change, because there may be no majority.
const maxSearchAttempts = 4

// A majoritySearch is the progress of sending one worker to another replica.
type majoritySearch struct {
	previous *fsm.Node // the local record at the previous STATUS, or nil
	attempts int
}

// afterStatus returns the search that follows a STATUS without a quorum, and whether an attempt is due. The
// stored worker can be nil.
func (m majoritySearch) afterStatus(local, stored *fsm.Node, endsRegistration bool) (next majoritySearch, isDue bool) {
	next = majoritySearch{previous: local, attempts: m.attempts}
	current := believe(local)
	if m.previous == nil || !current.agreesWith(m.previous) {
		mayResultFromAttempt := endsRegistration && localstate.SameInstance(m.previous, local)
		if !mayResultFromAttempt {
			next.attempts = 0
		}
		return next, false // a shutdown may be in progress
	}
	isStored := stored != nil && stored.Since == local.Since && current.agreesWith(stored)
	if isStored || isDraining(local, stored) || m.attempts == maxSearchAttempts {
		return next, false
	}
	next.attempts++
	return next, true
}

// isDraining reports whether a worker has disabled a context without a quorum, so that STOP-APP can follow.
func isDraining(local, stored *fsm.Node) bool {
	return slices.ContainsFunc(contextsOf(local), func(c believedContext) bool {
		var was *fsm.Context
		if stored != nil {
			was = stored.AsRegistered().Context(c.aliases[0], c.path)
		}
		wasDisabled := was != nil && was.Status == fsm.Disabled
		return c.status == fsm.Disabled && !wasDisabled
	})
}

// advanceSearch records a STATUS without a quorum, and reports whether its sender must try another replica.
func (s *Server) advanceSearch(ctx context.Context, x *sender, local *fsm.Node) bool {
	if !x.unconfirmed || !localstate.SameInstance(x.node, local) {
		return false
	}
	stored := localstate.Live(s.cfg.State(), x.route)
	var isDue bool
	s.registrations.update(x.route, func(known *registration) {
		known.search, isDue = known.search.afterStatus(local, stored, x.isRegistering())
	})
	return isDue && x.proxy.mayLeadElsewhere(ctx, s.cfg.Name, net.DefaultResolver.LookupNetIP)
}
