package mcmp

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A provisional worker is one that this replica routes to although the cluster has no complete
// registration of it: it has expired during a partition, or has registered without a quorum. With a
// quorum, the worker gets the errors of an unknown worker, so it registers again, and meanwhile
// all of its messages also apply to its provisional record. That record ends like an override,
// except that only a committed STATUS confirms it, because STATUS follows the contexts.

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
	s.trackProvisional(r)
	if s.overrides.provisional[r] != nil {
		s.overrides.kept[r] = true
	}
	s.log.Info("keeping an expired worker until it registers again", "worker", string(r))
}

// trackProvisional records that the worker r is provisional, if the routing table has accepted it.
// s.overrides.mu must be held.
func (s *Server) trackProvisional(r fsm.JVMRoute) {
	if n := s.cfg.Routed(r); n != nil {
		s.overrides.provisional[r] = n
		s.overrides.expires[r] = s.overrideExpiry(r)
	}
}

// admitProvisional handles a CONFIG while there is no leader. It reports false if the command is for a
// registered worker, which does not become provisional.
//
// Of the workers in c.Gone, it replaces only those that are known to have been on this side of a
// partition: they had the new worker's address, or have sent STATUS since the quorum was lost.
func (s *Server) admitProvisional(ctx context.Context, c fsm.Command) bool {
	wasHere := slices.Contains(c.Gone, c.Route) && s.wasHeardWithoutQuorum(ctx, c.Route)
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	c.Gone = slices.DeleteFunc(slices.Clone(c.Gone), func(r fsm.JVMRoute) bool { return r == c.Route && !wasHere })
	stored := s.storedRecord(c.Route)
	if stored != nil && !slices.Contains(c.Gone, c.Route) {
		return false
	}
	s.cfg.Override(c)
	if stored != nil {
		routed := s.cfg.Routed(c.Route)
		if routed == nil || routed.Number == stored.Number {
			return true // another conflict or a limit has prevented the replacement
		}
		s.overrides.replaced[c.Route] = stored
	}
	s.trackProvisional(c.Route)
	return true
}

// wasHeardWithoutQuorum reports whether the last STATUS of the worker r has arrived after this replica's
// last contact with a quorum.
func (s *Server) wasHeardWithoutQuorum(ctx context.Context, r fsm.JVMRoute) bool {
	const margin = 2 * time.Second // the age of the state is an upper bound
	heard, ok := s.HeardFrom(r)
	_, rep := s.readState(ctx)
	return ok && heard.Ago+margin < rep.age
}

// storedRecord returns the registration of the worker r, or nil if there is none or a provisional worker
// has replaced it. s.overrides.mu must be held.
func (s *Server) storedRecord(r fsm.JVMRoute) *fsm.Node {
	n, replaced := liveNode(s.cfg.State(), r), s.overrides.replaced[r]
	if n != nil && replaced != nil && n.Since == replaced.Since && n.Config == replaced.Config {
		return nil
	}
	return n
}

// isReplacedBy reports whether the sender of the CONFIG command c is the provisional worker that has
// taken over the route of the registered worker n.
func (s *Server) isReplacedBy(n *fsm.Node, c fsm.Command) bool {
	replacement := s.provisionalRecord(n.Route)
	return replacement != nil && addressOf(&replacement.Config) == addressOf(c.Config)
}

// provisionalRecord returns the record of a worker that is provisional and not registered, or nil.
func (s *Server) provisionalRecord(r fsm.JVMRoute) *fsm.Node {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	if s.overrides.provisional[r] == nil || s.storedRecord(r) != nil {
		return nil
	}
	return s.cfg.Routed(r)
}

// confirmProvisional reports whether a provisional record has taken the CONFIG or *-APP command c, which
// could not be committed, and records that the worker will believe so. Such a command must succeed.
// After an error, a worker sends nothing until its next status interval, and then starts again with
// CONFIG. It names its contexts only after a successful CONFIG, whatever INFO shows, and reports its
// load factor only after all of its contexts.
func (s *Server) confirmProvisional(c fsm.Command) bool {
	n := s.provisionalRecord(c.Route)
	if n == nil {
		return false
	}
	if c.Op == fsm.OpConfig {
		config := *c.Config
		config.Balancer = fsm.Lower(cmp.Or(config.Balancer, s.cfg.State().Settings().DefaultBalancer))
		if config != n.Config {
			return false
		}
	}
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	s.overrides.recordShown(c.Route, n)
	return true
}

// withProvisional adds the provisional workers that st lacks to the nodes of an INFO reply that no
// quorum has confirmed. If the only argument is not empty, it adds at most that worker.
func (s *Server) withProvisional(nodes []*fsm.Node, st *fsm.State, only fsm.JVMRoute) []*fsm.Node {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	first := len(nodes)
	for r := range s.overrides.provisional {
		n := s.cfg.Routed(r)
		if n != nil && liveNode(st, r) == nil && (only == "" || only == r) {
			nodes = append(nodes, n)
			s.overrides.recordShown(r, n)
		}
	}
	slices.SortFunc(nodes[first:], func(a, b *fsm.Node) int { return cmp.Compare(a.Number, b.Number) })
	return nodes
}

// checkDisplaced returns an error for a STATUS or *-APP command of a provisional worker whose route
// the cluster has given to another worker. The command would otherwise change that worker.
func (s *Server) checkDisplaced(c fsm.Command) error {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	holder := liveNode(s.cfg.State(), c.Route)
	if holder != nil && c.Op != fsm.OpConfig && s.isDisplaced(c.Route) && s.overrides.provisional[c.Route].Source == c.Source {
		return duplicateRouteError(holder)
	}
	return nil
}

// isDisplaced reports whether the route of a provisional worker is registered with another address.
// s.overrides.mu must be held.
func (s *Server) isDisplaced(r fsm.JVMRoute) bool {
	n := s.overrides.provisional[r]
	if n == nil {
		return false
	}
	stored := s.storedRecord(r)
	return stored != nil && addressOf(&stored.Config) != addressOf(&n.Config)
}

// updateProvisional applies a STATUS or *-APP command to the record of a provisional worker, whether
// or not the command was committed. It does nothing for other workers.
func (s *Server) updateProvisional(c fsm.Command) {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	if s.overrides.provisional[c.Route] != nil && c.Op != fsm.OpConfig {
		s.cfg.Override(c)
	}
}
