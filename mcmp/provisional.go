package mcmp

import "github.com/quorate/quorate/fsm"

// A provisional worker is one that this replica routes to although the cluster has no complete
// registration of it. The worker gets the errors of an unknown worker, so it registers again, and
// meanwhile all of its messages also apply to its provisional record. That record ends like an
// override, except that only a committed STATUS confirms it, because STATUS follows the contexts.

// provisionalPeriods is the number of status intervals for which a provisional worker is kept while
// there is a quorum. A worker needs two to register again, after waiting for up to four for a
// replica that had gone silent.
const provisionalPeriods = 6

// KeepExpired makes this replica keep routing to a worker that the cluster has expired without
// asking this replica, until the worker has registered again. Call it just before the routing table
// follows the state that lacks the worker.
func (s *Server) KeepExpired(r fsm.JVMRoute) {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	s.cfg.Override(fsm.Command{Op: fsm.OpExpire, Route: r})
	s.overrides.provisional[r] = true
	s.overrides.expires[r] = s.overrideExpiry(r)
	s.log.Info("keeping an expired worker until it registers again", "worker", string(r))
}

// updateProvisional applies a STATUS or *-APP command to the record of a provisional worker, whether
// or not the command was committed. It does nothing for other workers.
func (s *Server) updateProvisional(c fsm.Command) {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	if s.overrides.provisional[c.Route] && c.Op != fsm.OpConfig {
		s.cfg.Override(c)
	}
}
