package mcmp

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/planted"
	"github.com/quorate/quorate/internal/base/syncutil"
)

// A replica that cannot commit a worker's message applies it to its own routing table, as an
// override. Three rules keep an override from outliving its cause:
//
//   - Without a quorum, INFO shows the override, so a worker that restarts corrects it.
//   - It ends when a message from the worker is committed, and at the latest one and a half
//     status intervals after the quorum has returned or the worker was asked to resend it. A new
//     context lasts until the worker has resent it, within the same limit.
//   - A worker that was shown other contexts than the cluster has stored gets an error for its first
//     committed STATUS, which makes it send them again. This also holds across a restart; see
//     resync_store.go.

// overrides tracks the workers whose messages were handled without a quorum.
type overrides struct {
	mu      sync.Mutex                 // also held while Config.Override or Config.Agreed is called
	expires map[fsm.JVMRoute]time.Time // the workers that have an override
	shown   map[fsm.JVMRoute]*fsm.Node // what each worker believes that the cluster has; nil if unregistered

	provisional map[fsm.JVMRoute]*fsm.Node // the first records of those in expires that are provisional
	replaced    map[fsm.JVMRoute]*fsm.Node // the stored registrations whose routes provisional workers have taken over
	kept        map[fsm.JVMRoute]bool      // those in provisional that the cluster has expired

	wasShown chan struct{} // signals a new entry in shown
}

func newOverrides() *overrides {
	return &overrides{expires: map[fsm.JVMRoute]time.Time{}, shown: map[fsm.JVMRoute]*fsm.Node{}, provisional: map[fsm.JVMRoute]*fsm.Node{},
		replaced: map[fsm.JVMRoute]*fsm.Node{},
		kept:     map[fsm.JVMRoute]bool{}, wasShown: make(chan struct{}, 1)}
}

// recordShown records that the worker r believes that the cluster has n. o.mu must be held.
func (o *overrides) recordShown(r fsm.JVMRoute, n *fsm.Node) {
	o.shown[r] = n
	select {
	case o.wasShown <- struct{}{}:
	default:
	}
}

// applyWithoutLeader handles a CONFIG or *-APP command whose commit failed with err. The worker
// starts or stops its application whether or not the cluster agrees, so this replica routes
// accordingly. It still returns the error, so that the worker retries, unless the command only
// repeats what the cluster has stored. An error would then make a starting worker withhold its other
// applications and its load factor for a status interval.
func (s *Server) applyWithoutLeader(ctx context.Context, c fsm.Command, err error) error {
	leaderless := errors.Is(err, ErrNoLeader)
	if _, refused := errors.AsType[*Error](err); refused && !leaderless {
		return err
	}
	st := s.cfg.State()
	repeated := leaderless && isRepeatedStart(st, c)
	if leaderless && c.Op == fsm.OpConfig {
		isNew := s.admitProvisional(ctx, c)
		if isNew {
			return err
		}
	}
	if liveNode(st, c.Route) == nil || c.Op == fsm.OpConfig && !repeated {
		return err
	}
	s.override(c)
	if !repeated {
		return err
	}
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	s.overrides.recordShown(c.Route, s.cfg.Routed(c.Route))
	return nil
}

// isRepeatedStart reports whether c is a CONFIG or ENABLE-APP that changes nothing except the
// worker's registration time.
func isRepeatedStart(st *fsm.State, c fsm.Command) bool {
	if c.Op != fsm.OpConfig && c.Op != fsm.OpEnable {
		return false
	}
	next, res := fsm.Preview(st, c)
	if res.Code != fsm.OK || !res.Changed {
		return res.Code == fsm.OK
	}
	n := liveNode(st, c.Route)
	if n == nil || c.Op != fsm.OpConfig || len(c.Contexts) > 0 || len(res.Balancers) > 0 {
		return false
	}
	config := next.Node(c.Route).Config
	config.KeepsBalancer = n.Config.KeepsBalancer // not stored before schema version 5
	return n.Config == config
}

// override applies c to this replica's routing table.
func (s *Server) override(c fsm.Command) {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	if planted.LastingOverride.On() { // without a record, INFO omits the override and nothing ends it
		if c.Op != fsm.OpConfig && c.Op != fsm.OpEnable {
			s.cfg.Override(c)
		}
		return
	}
	s.cfg.Override(c)
	s.overrides.expires[c.Route] = s.overrideExpiry(c.Route)
}

// overrideExpiry returns a time by which the worker has repeated a message that fails now, or
// has registered if it is provisional. s.overrides.mu must be held.
func (s *Server) overrideExpiry(r fsm.JVMRoute) time.Time {
	now := time.Now()
	period := max(s.lastSeen.forRoute(r, now).Period, defaultPeriod)
	if s.overrides.provisional[r] != nil {
		return now.Add(provisionalPeriods * period)
	}
	return now.Add(period * 3 / 2)
}

// endOverride makes this replica route to a worker according to the committed state, after the
// command c was committed. A provisional worker remains, unless it has registered another address.
// So does an override with a new context, which the worker sends only after its CONFIG.
func (s *Server) endOverride(c fsm.Command) {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	n := s.overrides.provisional[c.Route]
	hasMoved := s.isDisplaced(c.Route) && c.Op == fsm.OpConfig && c.Source == n.Source
	if n != nil && !hasMoved {
		return
	}
	_, isOverridden := s.overrides.expires[c.Route]
	if n == nil && isOverridden && s.awaitsDeployment(c.Route) {
		s.cfg.Override(c) // a command that changes nothing has no entry to end its part of the override
		return
	}
	s.endOverrideLocked(c.Route)
}

// awaitsDeployment reports whether this replica routes to a context of the worker r that the cluster
// has not stored.
func (s *Server) awaitsDeployment(r fsm.JVMRoute) bool {
	routed, stored := s.cfg.Routed(r), liveNode(s.cfg.State(), r)
	if routed == nil || stored == nil {
		return false
	}
	for _, v := range routed.VHosts {
		for _, c := range v.Contexts {
			if c.Status == fsm.Enabled && stored.Context("", c.Path) == nil {
				return true
			}
		}
	}
	return false
}

func (s *Server) endOverrideLocked(r fsm.JVMRoute) {
	if _, ok := s.overrides.expires[r]; ok {
		s.cfg.Agreed(r)
		delete(s.overrides.expires, r)
		delete(s.overrides.provisional, r)
		delete(s.overrides.replaced, r)
		delete(s.overrides.kept, r)
	}
}

// withOverrides replaces the nodes that have an override with those in the routing table, for an
// INFO reply that no quorum has confirmed. It modifies the list.
func (s *Server) withOverrides(nodes []*fsm.Node) []*fsm.Node {
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	for i, n := range nodes {
		if _, ok := s.overrides.expires[n.Route]; ok {
			nodes[i] = withoutDisabledOverrides(s.cfg.Routed(n.Route), n)
			s.overrides.recordShown(n.Route, nodes[i])
		}
	}
	return slices.DeleteFunc(nodes, func(n *fsm.Node) bool { return n == nil })
}

// withoutDisabledOverrides returns n, which can be nil, without the contexts that are disabled in n
// but enabled in the committed node. After the error for DISABLE-APP, the worker has dropped the
// STOP-APP that followed. It sends that for a context that INFO omits, but not for a disabled one.
func withoutDisabledOverrides(n, committed *fsm.Node) *fsm.Node {
	if n == nil {
		return nil
	}
	shown := *n
	shown.VHosts = slices.Clone(n.VHosts)
	for i := range shown.VHosts {
		v := &shown.VHosts[i]
		v.Contexts = slices.DeleteFunc(slices.Clone(v.Contexts), func(c fsm.Context) bool {
			stored := committed.Context(v.Aliases[0], c.Path)
			return c.Status == fsm.Disabled && stored != nil && stored.Status == fsm.Enabled
		})
	}
	return &shown
}

// isTracked reports whether a message of the worker was handled without a quorum.
func (o *overrides) isTracked(r fsm.JVMRoute) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, overridden := o.expires[r]
	_, shown := o.shown[r]
	return overridden || shown
}

// reconcile is called after the STATUS command c has succeeded. If there is a quorum, it ends the
// worker's override, or returns the error that makes the worker send its applications again.
func (s *Server) reconcile(ctx context.Context, c fsm.Command) error {
	if !s.overrides.isTracked(c.Route) {
		return nil
	}
	st, rep := s.readState(ctx)
	if rep.stale { // a STATUS that changes nothing succeeds without a quorum
		s.override(c)
		return nil
	}
	if liveNode(st, c.Route) == nil { // the STATUS succeeded before this replica learned of a removal
		return unknownNode(string(c.Route))
	}
	if err := s.endFalseOutages(ctx, c); err != nil {
		return err
	}
	s.overrides.mu.Lock()
	defer s.overrides.mu.Unlock()
	if s.isDisplaced(c.Route) {
		return nil // the STATUS is from the other worker, and the provisional one has yet to learn of it
	}
	shown, wasShown := s.overrides.shown[c.Route]
	delete(s.overrides.shown, c.Route)
	agrees := !wasShown || planted.LastingOverride.On() || slices.Equal(listContexts(shown), listContexts(st.Node(c.Route)))
	isStored := s.overrides.replaced[c.Route] == nil || s.storedRecord(c.Route) != nil
	if agrees && isStored {
		s.endOverrideLocked(c.Route)
		return nil
	}
	if _, ok := s.overrides.expires[c.Route]; ok {
		s.cfg.Override(c) // the override lasts until the worker's CONFIG, but with the committed load factor
		s.overrides.expires[c.Route] = s.overrideExpiry(c.Route)
	}
	s.resyncs.add(c.Route)
	return memError(`Node with "%s" JVMRoute changed its contexts without a quorum`, c.Route)
}

// listContexts describes the aliases and contexts of n, which can be nil, regardless of their order.
func listContexts(n *fsm.Node) (list []string) {
	if n == nil {
		return nil
	}
	for _, v := range n.VHosts {
		for _, alias := range v.Aliases {
			list = append(list, "alias "+fsm.Lower(alias))
		}
		for _, c := range v.Contexts {
			list = append(list, string(c.Path)+" "+c.Status.String())
		}
	}
	slices.Sort(list)
	return list
}

// expireOverrides ends the overrides of workers that send this replica no further message. It runs
// until ctx is done.
func (s *Server) expireOverrides(ctx context.Context) {
	o := s.overrides
	for syncutil.Sleep(ctx, time.Second) == nil {
		o.mu.Lock()
		for r := range o.shown {
			if liveNode(s.cfg.State(), r) == nil && o.provisional[r] == nil {
				delete(o.shown, r)
			}
		}
		none := len(o.expires) == 0
		o.mu.Unlock()
		if none {
			continue
		}
		_, rep := s.readState(ctx)
		o.mu.Lock()
		for r, at := range o.expires {
			if rep.stale {
				o.expires[r] = s.overrideExpiry(r)
			} else if time.Now().After(at) {
				s.endOverrideLocked(r)
			}
		}
		o.mu.Unlock()
	}
}
