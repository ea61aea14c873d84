package mcmp

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// maxCheckTime limits a health check, even if the worker's ping setting is longer.
const maxCheckTime = 2 * time.Second

// handleStatus commits the load factor and concurrently runs a health check. The load factor is
// applied regardless of the result of the check.
func (s *Server) handleStatus(ctx context.Context, x *sender, m Message) (reply, error) {
	c := m.Command
	n := cmp.Or(localstate.Live(s.cfg.Local(), c.Route), localstate.Live(s.cfg.State(), c.Route))
	if n == nil && m.NoLoad { // the worker may have just registered through another replica
		st, _ := s.readState(ctx)
		n = localstate.Live(st, c.Route)
		if n == nil {
			return reply{}, unknownNode(string(c.Route))
		}
	}
	if n != nil && s.checkSender(x, c.Op, s.cfg.Local()) == nil {
		s.lastSeen.recordMessage(c.Route, true, time.Now())
	}
	wanted := m.NoLoad || c.Load >= 0
	check := s.startCheck(ctx, n, wanted)
	if m.NoLoad {
		c.Load = n.Load
	}
	err := s.applyStatus(ctx, x, c, !m.NoLoad || n.Resync)
	if n != nil && isRejection(err) && toProtocolError(err).Holder == "" {
		s.registrations.countRequest(c.Route, c.Source)
	}
	ok := <-check
	if err != nil {
		return reply{}, err
	}
	if n == nil { // the node was unknown here, but the commit has brought this replica up to date
		s.lastSeen.recordMessage(c.Route, true, time.Now())
		ok = <-s.startCheck(ctx, localstate.Live(s.cfg.State(), c.Route), wanted)
	}
	return s.stateReply("STATUS-RSP", c.Route, ok), nil
}

// applyStatus commits a STATUS if it can change the state, and settles the sender's registration. It returns
// an error if the worker must register again.
func (s *Server) applyStatus(ctx context.Context, x *sender, c fsm.Command, canChange bool) error {
	known := s.registrations.get(c.Route)
	doubt := max(known.doubt, s.cfg.PeerDoubt(c.Route))
	isDoubted := x.node != nil && doubt > x.checked
	isUnsettled := known.isLocal() || x.unconfirmed || isDoubted
	st, rep := s.cfg.State(), reply{}
	if isUnsettled { // a STATUS that changes nothing would succeed without a quorum
		st, rep = s.readState(ctx)
	}
	if rep.stale {
		st = s.cfg.Local()
	}
	holder := localstate.Live(st, c.Route)
	if isUnsettled && x.isAssumed && localstate.SameInstance(x.node, holder) {
		x.belief = believe(holder) // what a replica without lag would have assumed
	}
	facts := statusFacts{state: known.state(), belief: x.belief, isDoubted: isDoubted, hasQuorum: !rep.stale, holder: holder}
	facts.isDeferredDue = known.isDeferred && x.from != nil && !x.from.first
	if rep.stale {
		facts.seeksMajority = s.advanceSearch(ctx, x, holder)
	}
	var request error
	switch decideStatus(facts) {
	case startRequest:
		s.registrations.update(c.Route, func(known *registration) {
			s.requestRegistration(c.Route, known)
			known.isDeferred = false
		})
		request = mustRegisterError(c.Route)
		if x.unconfirmed {
			request = memError(`Node with "%s" JVMRoute changed its contexts without a quorum`, c.Route)
		}
	case repeatRequest:
		request = mustRegisterError(c.Route)
	}
	awaitsFirstLoad := holder != nil && holder.New
	if request != nil && known.isLocal() && awaitsFirstLoad {
		return request // the first load factor would complete the registration, and so end the local record
	}
	var err error
	if canChange {
		rep.stale, err = s.storeLoad(ctx, x, c, !rep.stale)
	} else {
		err = s.checkSender(x, c.Op, st)
	}
	if err != nil || request != nil {
		return cmp.Or(err, request)
	}
	if isUnsettled && !rep.stale {
		if err := s.settle(ctx, c.Route, holder); err != nil {
			return err
		}
		x.unconfirmed, x.checked = false, doubt
	}
	s.recordSuccess(x, c, st, !rep.stale)
	return nil
}

// storeLoad commits a load factor, or applies it locally if there is no quorum.
func (s *Server) storeLoad(ctx context.Context, x *sender, c fsm.Command, mayHaveQuorum bool) (isLocal bool, err error) {
	err = ErrNoLeader
	if mayHaveQuorum {
		err = s.commitAsHolder(ctx, x, c)
	}
	if !errors.Is(err, ErrNoLeader) {
		s.updateLocalRecord(x, c)
		return false, err
	}
	if refusal := s.checkSender(x, c.Op, s.cfg.Local()); refusal != nil {
		return true, refusal
	}
	return true, s.applyLocally(c)
}

// settle ends the local record of a route whose stored holder has confirmed its registration.
func (s *Server) settle(ctx context.Context, r fsm.JVMRoute, holder *fsm.Node) error {
	if holder == nil || localstate.Live(s.cfg.State(), r) == nil {
		return unknownNode(string(r))
	}
	if s.registrations.get(r).isKept {
		if err := s.endFalseOutages(ctx, holder); err != nil {
			return err
		}
	}
	s.registrations.update(r, func(x *registration) { s.endLocalRecord(r, x) })
	return nil
}

// startCheck runs a health check of n in the background and returns a channel for the result. The
// result is true if n is nil or no check is wanted.
func (s *Server) startCheck(ctx context.Context, n *fsm.Node, wanted bool) <-chan bool {
	done := make(chan bool, 1)
	if n == nil || !wanted {
		done <- true
		return done
	}
	go func() { done <- s.checkWorker(ctx, n) }()
	return done
}

func (s *Server) checkWorker(ctx context.Context, n *fsm.Node) bool {
	d := maxCheckTime
	if ping := time.Duration(n.Config.Ping) * time.Millisecond; ping > 0 {
		d = min(d, ping)
	}
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return s.cfg.Check(ctx, n.Route) == nil
}

// handlePing replies to a PING for this replica, a node or an address.
func (s *Server) handlePing(ctx context.Context, p Ping, g grant) (reply, error) {
	if p == (Ping{}) {
		return s.stateReply("PING-RSP", "", true), nil
	}
	st, rep := s.readState(ctx)
	if rep.stale {
		st = s.cfg.Local()
	}
	if err := cmp.Or(g.checkPing(st, p), g.checkPing(s.cfg.Local(), p)); err != nil {
		return reply{}, err
	}
	if p.Route != "" {
		n := localstate.Live(st, p.Route)
		if n == nil {
			return reply{}, unknownNode(string(p.Route))
		}
		return s.stateReply("PING-RSP", p.Route, s.checkWorker(ctx, n)), nil
	}
	scheme := p.Scheme
	if scheme == "ajp" && hasTCPNode(st, p.Host, p.Port) { // it must not receive a CPing
		return s.stateReply("PING-RSP", "", false), nil
	}
	if scheme != "ajp" { // HTTP probes only registered addresses; AJP connects to any address
		n := httpNode(st, p.Host, p.Port)
		if n == nil {
			return s.stateReply("PING-RSP", "", false), nil
		}
		scheme = n.Config.Type
	}
	ctx, cancel := context.WithTimeout(ctx, maxCheckTime)
	defer cancel()
	return s.stateReply("PING-RSP", "", s.cfg.CheckAddress(ctx, scheme, p.Host, p.Port) == nil), nil
}

// httpNode returns the http or https node with the given address, or nil.
func httpNode(st *fsm.State, host string, port int) *fsm.Node {
	for _, n := range st.NodesAt(host, port) {
		if n.Config.Type != "ajp" && !n.Config.IsTCP() {
			return n
		}
	}
	return nil
}

func hasTCPNode(st *fsm.State, host string, port int) bool {
	return slices.ContainsFunc(st.NodesAt(host, port), func(n *fsm.Node) bool { return n.Config.IsTCP() })
}
