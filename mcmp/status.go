package mcmp

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/fsm"
)

// maxCheckTime limits a health check, even if the worker's ping setting is longer.
const maxCheckTime = 2 * time.Second

// handleStatus commits the load factor and concurrently runs a health check. The load factor is
// applied regardless of the result of the check.
func (s *Server) handleStatus(ctx context.Context, m Message) (reply, error) {
	c := m.Command
	n := liveNode(s.cfg.State(), c.Route)
	if n == nil && m.NoLoad { // the worker may have just registered through another replica
		st, _ := s.readState(ctx)
		if n = liveNode(st, c.Route); n == nil {
			return reply{}, unknownNode(string(c.Route))
		}
	}
	if n == nil {
		n = s.provisionalRecord(c.Route)
	}
	if n != nil {
		s.lastSeen.recordMessage(c.Route, true, time.Now())
	}
	wanted := m.NoLoad || c.Load >= 0
	check := s.startCheck(ctx, n, wanted)
	err := s.commitLoad(ctx, n, m)
	if err == nil {
		err = s.resyncs.check(c.Route)
	}
	ok := <-check
	if err != nil {
		return reply{}, err
	}
	if n == nil { // the node was unknown here, but the commit has brought this replica up to date
		s.lastSeen.recordMessage(c.Route, true, time.Now())
		ok = <-s.startCheck(ctx, liveNode(s.cfg.State(), c.Route), wanted)
	}
	return s.stateReply("STATUS-RSP", c.Route, ok), nil
}

// commitLoad commits the load factor of a STATUS. Without a leader, the load factor is applied on
// this replica only. The node n is nil if this replica does not know it.
func (s *Server) commitLoad(ctx context.Context, n *fsm.Node, m Message) error {
	c := m.Command
	if m.NoLoad {
		if !n.Resync {
			return nil
		}
		c.Load = n.Load // keep the current load factor, so that the command only clears Node.Resync
	}
	err := s.commit(ctx, c)
	if !m.NoLoad {
		s.updateProvisional(c)
	}
	switch {
	case errors.Is(err, ErrNoLeader) && n != nil:
		if !m.NoLoad {
			s.override(c)
		}
		return nil
	case err == nil:
		return s.reconcile(ctx, c)
	}
	return err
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
func (s *Server) handlePing(ctx context.Context, p Ping) (reply, error) {
	if p == (Ping{}) {
		return s.stateReply("PING-RSP", "", true), nil
	}
	st, _ := s.readState(ctx)
	if p.Route != "" {
		n := liveNode(st, p.Route)
		if n == nil {
			return reply{}, unknownNode(string(p.Route))
		}
		return s.stateReply("PING-RSP", p.Route, s.checkWorker(ctx, n)), nil
	}
	scheme := p.Scheme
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
		if n.Config.Type != "ajp" {
			return n
		}
	}
	return nil
}
