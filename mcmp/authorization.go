package mcmp

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// A message is compared with its token's grant before anything is recorded about it or its sender.

// handleGrantedUpdate is like handleUpdate, but refuses a message that exceeds its token's grant.
func (s *Server) handleGrantedUpdate(ctx context.Context, m Message, req *request) (reply, error) {
	if !req.grant.hasBindings() {
		return s.handleUpdate(ctx, m, req)
	}
	c := m.Command
	stored, rep := s.cfg.State(), reply{}
	if !isRoutineStatus(req.grant, m, stored) { // the route may have changed hands through another replica
		stored, rep = s.readState(ctx)
	}
	local := s.cfg.Local()
	if err := cmp.Or(req.grant.checkCommand(stored, c), req.grant.checkCommand(local, c)); err != nil {
		if req.workerConn != nil { // its removals were part of the refused registration
			req.workerConn.postponed = nil
		}
		return reply{}, err
	}
	if c.Op == fsm.OpConfig || stored.Node(c.Route) != nil || local.Node(c.Route) != nil {
		return s.handleUpdate(ctx, m, req)
	}
	// A proposal for an unknown route could reach the log just after another balancer's CONFIG.
	switch {
	case rep.stale:
		return reply{}, ErrNoLeader
	case c.Op == fsm.OpRemove:
		return reply{}, nil
	}
	return reply{}, unknownNode(string(c.Route))
}

// isRoutineStatus reports whether m is a STATUS that leaves a worker of the grant unchanged. Such a message
// must not wait for a leader.
func isRoutineStatus(g grant, m Message, st *fsm.State) bool {
	n := localstate.Live(st, m.Command.Route)
	if m.Method != methodStatus || n == nil || g.excludes(n) {
		return false
	}
	return !n.Resync && (m.NoLoad || m.Command.Load == n.Load)
}

// checkPostponed repeats the check of a postponed removal, whose route may have changed hands since.
func (s *Server) checkPostponed(ctx context.Context, g grant, c fsm.Command) error {
	if !g.hasBindings() {
		return nil
	}
	stored, _ := s.readState(ctx)
	return cmp.Or(g.checkCommand(stored, c), g.checkCommand(s.cfg.Local(), c))
}

func (g grant) excludes(n *fsm.Node) bool { return !g.covers(n.Config.Balancer) }

// checkCommand returns an error if c names a balancer, a route or an address outside the grant.
func (g grant) checkCommand(st *fsm.State, c fsm.Command) error {
	if c.Op != fsm.OpConfig {
		return g.checkRoute(st, c.Route)
	}
	balancer := fsm.Lower(cmp.Or(c.Config.Balancer, st.Settings().DefaultBalancer))
	if !g.covers(balancer) {
		return grantError("Balancer", balancer, nil, "The token is not valid for this balancer: change the worker's balancer or token")
	}
	holder := st.Node(c.Route)
	isSame := localstate.SameInstance(holder, &fsm.Node{Config: *c.Config})
	switch {
	case isSame && holder.Removed == 0: // it claims no new address
		return g.checkRoute(st, c.Route)
	case isSame && !g.bound[holder.Config.Balancer]: // it has left a balancer of the plain tokens
		return g.checkAddress(st, c.Config.Host, c.Config.Port)
	}
	return cmp.Or(g.checkRoute(st, c.Route), g.checkAddress(st, c.Config.Host, c.Config.Port))
}

// checkPing returns an error if p names a worker outside the grant.
func (g grant) checkPing(st *fsm.State, p Ping) error {
	switch {
	case !g.hasBindings():
		return nil
	case p.Route != "":
		return g.checkRoute(st, p.Route)
	}
	return g.checkAddress(st, p.Host, p.Port)
}

// checkRoute also protects a removed worker, because the next holder of its route inherits its sessions.
func (g grant) checkRoute(st *fsm.State, r fsm.JVMRoute) error {
	holder := st.Node(r)
	switch {
	case holder == nil || !g.excludes(holder):
		return nil
	case holder.Removed != 0:
		return grantError("JVMRoute", string(r), holder,
			"The token is not valid for the removed worker with this JVMRoute: change the route or token, or wait until that worker is no longer listed")
	}
	return grantError("JVMRoute", string(r), holder,
		"The token is not valid for the worker with this JVMRoute: change the route or token, or run quorate workers remove if that worker is gone")
}

func (g grant) checkAddress(st *fsm.State, host string, port int) error {
	host = canonicalWorkerHost(host)
	nodes := st.LiveNodes()
	i := slices.IndexFunc(nodes, func(n *fsm.Node) bool {
		return n.Config.Port == port && g.excludes(n) && canonicalWorkerHost(n.Config.Host) == host
	})
	if i < 0 {
		return nil
	}
	return grantError("Host", addressOf(&nodes[i].Config), nodes[i],
		"The token is not valid for the worker at this address: change the address or token, or run quorate workers remove if that worker is gone")
}

// canonicalWorkerHost returns the same text for all spellings of a host name or an IP address.
func canonicalWorkerHost(host string) string {
	host = strings.TrimSuffix(fsm.Lower(host), ".")
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return ip.Unmap().String()
	}
	return host
}

// grantError returns a MEM error, so that the worker retries. Only operators see the holder, which can be nil.
func grantError(field, value string, holder *fsm.Node, reason string) *Error {
	e := memError("%s", reason)
	e.Field = field
	e.Value = toPrintable(value)
	e.exceedsGrant = true
	if holder != nil {
		e.Holder = describeHolder(holder) + " in balancer " + toPrintable(holder.Config.Balancer)
	}
	return e
}
