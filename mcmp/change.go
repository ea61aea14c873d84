package mcmp

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/planted"
)

// handleConfig commits a CONFIG, or applies it locally if there is no leader.
func (s *Server) handleConfig(ctx context.Context, x *sender, c fsm.Command) (rep reply, err error) {
	s.pruneLastSeen() // Heard also prunes, but a standalone replica may never call it
	s.lastSeen.recordClaim(c, time.Now())
	if x.from != nil && x.from.first {
		s.readState(ctx) // another replica may have received the first attempt
	}
	previous := localstate.Live(s.cfg.Local(), c.Route)
	if previous == nil {
		s.lastSeen.forget(c.Route)
	}
	if x.from != nil {
		n := localstate.Live(s.stateShownTo(x.from), c.Route)
		if n != nil && s.infoFilter.wasOmitted(c.Source, n) {
			return reply{}, newError(typeGeneral, "INFO did not have this worker, ask again")
		}
	}

	c.Gone = s.replaceableNodes(s.cfg.State(), c)
	err = s.commit(ctx, c)
	judged := s.cfg.State()
	switch {
	case errors.Is(err, ErrNoLeader):
		judged = s.cfg.Local()
		c.Gone = s.replaceableNodes(judged, c)
		rep, err = s.applyWithoutQuorum(ctx, x, c, err)
	case err == nil:
		s.recordCommit(ctx, x, c)
		s.followVerdict(c, true)
	case isRejection(err):
		s.followVerdict(c, false)
	}
	if err != nil {
		return reply{}, annotateConflict(judged, c, err)
	}
	s.recordRegistration(ctx, c)
	// If a response is lost, the client repeats its CONFIG on a new connection, without another INFO.
	mayBeRepeated := !x.isRegistering() && localstate.SameInstance(previous, &fsm.Node{Config: *c.Config})
	if !mayBeRepeated {
		s.registrations.update(c.Route, func(known *registration) { known.skippedInfo = !x.isRegistering() })
	}
	if x.isRegistering() {
		s.startInventory(x)
	}
	if !x.isLate { // a late CONFIG starts no registration
		s.registrations.endRequests(c.Route)
	}
	return rep, nil
}

// followVerdict ends a local record if a quorum has refused the CONFIG of its instance, or has accepted that
// of another one.
func (s *Server) followVerdict(c fsm.Command, isAccepted bool) {
	s.registrations.update(c.Route, func(x *registration) {
		isSender := localstate.SameInstance(localstate.Live(s.cfg.Local(), c.Route), &fsm.Node{Config: *c.Config})
		if isSender != isAccepted {
			s.endLocalRecord(c.Route, x)
		}
	})
}

// handleApp commits an *-APP message. The worker starts or stops its application whether or not the cluster
// agrees, so a message that cannot be committed applies locally.
func (s *Server) handleApp(ctx context.Context, x *sender, c fsm.Command) (reply, error) {
	if x.from != nil && time.Since(x.from.silentSince) >= minLateSilence {
		s.readState(ctx) // a replica that returns from a partition has yet to learn who holds the route
	}
	err := s.commitAsHolder(ctx, x, c)
	local := localstate.Live(s.cfg.Local(), c.Route)
	isRunningWorker := x.isWorker && !x.isRegistering() && local != nil
	if isRejection(err) && isRunningWorker && localstate.IsProvisional(s.cfg.State(), local) {
		err = ErrNoLeader // the log has yet to learn of the worker, which its STATUS will bring about
	}
	if err != nil && !isRejection(err) {
		if refusal := s.checkSender(x, c.Op, s.cfg.Local()); refusal != nil {
			return reply{}, refusal
		}
		return s.applyWithoutQuorum(ctx, x, c, err)
	}
	s.updateLocalRecord(x, c)
	if err == nil {
		s.recordCommit(ctx, x, c)
	}
	return reply{}, err
}

// commitAsHolder commits a STATUS or *-APP message, unless another instance holds the route in the log.
func (s *Server) commitAsHolder(ctx context.Context, x *sender, c fsm.Command) error {
	if s.checkSender(x, c.Op, s.cfg.State()) == nil {
		return s.commit(ctx, c)
	}
	st, rep := s.readState(ctx)
	if rep.stale {
		return ErrNoLeader
	}
	refusal := s.checkSender(x, c.Op, st)
	switch {
	case refusal == nil:
		return s.commit(ctx, c)
	case x.sentConfig && localstate.SameInstance(x.node, localstate.Live(s.cfg.Local(), c.Route)):
		return mustRegisterError(c.Route) // it is no duplicate unless its CONFIG is refused
	}
	return refusal
}

// recordCommit notes the success of a CONFIG or *-APP message.
func (s *Server) recordCommit(ctx context.Context, x *sender, c fsm.Command) {
	st := s.cfg.State()
	s.recordSuccess(x, c, st, true)
	s.doubtUnidentified(x, st)
	// This replica can learn only with the commit that the route has changed hands.
	holder := localstate.Live(st, c.Route)
	hasOtherHolder := holder != nil && !x.mayBe(holder)
	if hasOtherHolder && !holder.Config.Fixed && !planted.TrustedRoute.On() {
		_ = s.commitOwn(ctx, fsm.RequestRegistration(holder)) // the doubt remains if this fails
	}
}

// doubtUnidentified raises a doubt unless the sender of a change certainly holds the route in st. The change
// of a script is deliberate, and quorate agent checks and repeats its registration automatically.
func (s *Server) doubtUnidentified(x *sender, st *fsm.State) {
	isPlanted := planted.TrustedRoute.On() || planted.LateMessage.On()
	if x.from != nil && !x.isIdentifiedAs(localstate.Live(st, x.route)) && !isPlanted {
		s.raiseDoubt(x.route)
	}
	switch {
	case x.isLate && x.from.first: // the concurrent messages of a script can overtake each other
		s.registrations.deferRequest(x.route)
	case x.isLate:
		s.registrations.setRequested(x.route, true)
	}
}

// applyWithoutQuorum applies a CONFIG or *-APP message whose commit failed with the given cause.
//
// If there is no leader, a worker gets the reply of the local copy, marked as unconfirmed. After an error, it
// would withhold its other messages for a status interval, including STOP-APP. A script might take a success
// as final, so it gets one only for what the log already has.
func (s *Server) applyWithoutQuorum(ctx context.Context, x *sender, c fsm.Command, cause error) (reply, error) {
	err := s.applyLocally(c)
	if isRejection(err) {
		return reply{}, err
	}
	if err == nil && c.Op != fsm.OpConfig {
		s.doubtUnidentified(x, s.cfg.Local())
	}
	if err != nil || !errors.Is(cause, ErrNoLeader) {
		return reply{}, cause
	}
	if !x.isWorker && !repeatsStart(s.cfg.State(), c) {
		return reply{}, cause
	}
	s.recordSuccess(x, c, s.cfg.Local(), false)
	_, rep := s.readState(ctx)
	rep.stale = true
	return rep, nil
}

// repeatsStart reports whether c is a CONFIG or ENABLE-APP that leaves its worker as it is in st.
func repeatsStart(st *fsm.State, c fsm.Command) bool {
	n := localstate.Live(st, c.Route)
	if n == nil || (c.Op != fsm.OpConfig && c.Op != fsm.OpEnable) {
		return false
	}
	next, res := fsm.Preview(st, c)
	return res.Code == fsm.OK && believe(n).agreesWith(next.Node(c.Route))
}

// isRejection reports whether err is a verdict on a message, as opposed to a failure to commit it.
func isRejection(err error) bool {
	_, isProtocolError := errors.AsType[*Error](err)
	return isProtocolError && !errors.Is(err, ErrNoLeader)
}
