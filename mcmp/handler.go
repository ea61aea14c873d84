package mcmp

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
	"github.com/quorate/quorate/internal/syncutil"
)

// handleMessage handles one message within the reply budget, and records it in the metrics and the
// log.
func (s *Server) handleMessage(ctx context.Context, source netip.Addr, method string, req *request) reply {
	start := time.Now()
	ctx, cancel := context.WithDeadline(ctx, start.Add(s.cfg.ReplyBudget))
	defer cancel()

	rep, err := s.dispatch(ctx, source, method, req)
	kind := ""
	if err != nil {
		e := toProtocolError(err)
		kind, rep = e.Type, refusalReply(e)
		s.recordRefusal(ctx, source, method, req.body, err)
	}
	took := time.Since(start)
	s.metrics.observe(method, kind, took)
	if s.log.Enabled(ctx, slog.LevelDebug) {
		s.log.DebugContext(ctx, "message handled", "source", source.String(), "command", method, "type", kind, "took", took)
	}
	return rep
}

func (s *Server) dispatch(ctx context.Context, source netip.Addr, method string, req *request) (reply, error) {
	if err := s.rate.wait(ctx, source); err != nil {
		return reply{}, fmt.Errorf("%w (mcmp.rate)", newError(typeGeneral, "Too many messages from %s", source))
	}
	m, err := Parse(method, req.isWildcard(), req.body)
	if err != nil {
		return reply{}, err
	}
	rand.Read(m.Command.ID[:])
	m.Command.Origin = fsm.FromWorker
	m.Command.Replica = s.cfg.Name
	m.Command.Source = source.String()
	if m.Command.Op == fsm.OpConfig {
		m.Command.Config.Host = resolveWildcardHost(m.Command.Config.Host, source)
	}

	xml := strings.Contains(req.accept, "text/xml")
	switch m.Method {
	case methodInfo:
		return s.handleInfo(ctx, xml, m.Command.Source, req), nil
	case methodDump:
		return s.handleDump(ctx, xml, req.grant), nil
	case methodVersion:
		return s.handleVersion(xml), nil
	case methodPing:
		return s.handlePing(ctx, m.Ping, req.grant)
	}
	return s.handleGrantedUpdate(ctx, m, req)
}

// handleUpdate handles the messages that can change the state: STATUS, CONFIG and *-APP.
func (s *Server) handleUpdate(ctx context.Context, m Message, req *request) (reply, error) {
	x := s.senderOf(m.Command, req)
	if m.Method != methodStatus && x.hasGivenUp() {
		x.from.postponed = nil
		return reply{}, newError(typeGeneral, "The worker no longer waits for this message")
	}
	if x.mustPostpone(m.Command) {
		x.from.postponed = append(x.from.postponed, m.Command)
		x.from.postponedBy = req.grant
		return reply{stale: x.from.infoStale}, nil
	}
	if x.from != nil && len(x.from.postponed) > 0 {
		if err := s.applyPostponed(ctx, x.from, m.Command); err != nil {
			x.recordConflict(m.Command, err)
			return reply{}, err
		}
		x = s.senderOf(m.Command, req)
	}
	switch m.Method {
	case methodStatus:
		return s.handleVersionedStatus(ctx, x, m)
	case methodConfig:
		rep, err := s.handleConfig(ctx, x, m.Command)
		x.recordConflict(m.Command, err)
		s.reportStart(m.Command, err)
		return rep, err
	}
	rep, err := s.handleVersionedApp(ctx, x, m.Command)
	s.reportStart(m.Command, err)
	if err != nil {
		return rep, err
	}
	if m.Command.Op == fsm.OpStop && !m.Command.Whole {
		rep.body = s.stopAppReply(ctx, m.Command).body
	}
	if m.Method == methodDisable && m.wantsIdle && s.cfg.Idle != nil {
		var idle time.Duration
		if !rep.stale { // without a quorum, other replicas can still start sessions
			idle = s.cfg.Idle(ctx, m.Command.Route)
		}
		rep.body = fmt.Appendf(nil, "Type=DISABLE-APP-RSP&JvmRoute=%s&Idle=%d\n", replyValue(string(m.Command.Route)), idle.Milliseconds())
	}
	return rep, nil
}

// reportStart calls Config.Started for a message with the given result. The worker has started even if there is no quorum.
func (s *Server) reportStart(c fsm.Command, err error) {
	if s.cfg.Started != nil && (c.Op == fsm.OpConfig || c.Op == fsm.OpEnable) && !isRejection(err) {
		s.cfg.Started(c)
	}
}

// resolveWildcardHost returns the host to which requests for a worker are sent. A worker that
// listens on all interfaces may register 0.0.0.0, which would refer to this host. In that case the
// message's source address is used instead.
func resolveWildcardHost(host string, source netip.Addr) string {
	switch a, err := netip.ParseAddr(strings.Trim(host, "[]")); {
	case err != nil || !a.Unmap().IsUnspecified():
		return host
	case source.Is6():
		return "[" + source.WithZone("").String() + "]"
	}
	return source.String()
}

// commit proposes c and returns once it has been applied on this replica. It returns an *Error
// if the state machine rejects the command.
func (s *Server) commit(ctx context.Context, c fsm.Command) error {
	res, err := s.cfg.Propose(ctx, c)
	if err == nil && res.Code != fsm.OK {
		return memError("%s", res.Mess)
	}
	return err
}

// replaceableNodes returns the conflicting nodes that c can replace because their workers have
// moved or are gone. Static workers are never replaced.
func (s *Server) replaceableNodes(st *fsm.State, c fsm.Command) []fsm.JVMRoute {
	var gone []fsm.JVMRoute
	for _, n := range conflictingNodes(st, c) {
		if !n.Config.Fixed && (s.lastSeen.hasMoved(n, time.Now()) || s.isGoneFor(c.Source, n)) {
			gone = append(gone, n.Route)
		}
	}
	return gone
}

// conflictingNodes returns the registered nodes that conflict with the CONFIG command c: the same
// JVMRoute at another address or with another type, or another JVMRoute at the same address.
func conflictingNodes(st *fsm.State, c fsm.Command) (list []*fsm.Node) {
	list = st.NodesAt(c.Config.Host, c.Config.Port)
	list = slices.DeleteFunc(list, func(n *fsm.Node) bool { return n.Route == c.Route })
	if n := localstate.Live(st, c.Route); n != nil && (addressOf(&n.Config) != addressOf(c.Config) || n.Config.Type != c.Config.Type) {
		list = append(list, n)
	}
	return list
}

// recordRegistration records an accepted CONFIG. It logs a warning if the registered address
// differs from the message's source address.
func (s *Server) recordRegistration(ctx context.Context, c fsm.Command) {
	s.lastSeen.recordMessage(c.Route, false, time.Now())
	s.refusals.forgetWorker(c.Source, string(c.Route))
	if itself, known := isFromWorkerAddress(c); itself || !known {
		return
	}
	if s.addressMismatchLog.shouldLog(string(c.Route) + " " + c.Config.URL()) {
		s.log.WarnContext(ctx, "worker address is not its source", "worker", string(c.Route), "address", c.Config.URL(), "source", c.Source)
	}
}

// isFromWorkerAddress reports whether a CONFIG was sent from the address that it registers. The
// second result is false if that cannot be determined, because the CONFIG registers a host name.
func isFromWorkerAddress(c fsm.Command) (itself, known bool) {
	host, err := netip.ParseAddr(strings.Trim(c.Config.Host, "[]"))
	return err == nil && host.Unmap().String() == c.Source, err == nil
}

// stopAppReply returns the reply to STOP-APP for one context, which includes the number of requests
// in flight.
func (s *Server) stopAppReply(ctx context.Context, c fsm.Command) reply {
	paths := make([]string, len(c.Contexts))
	for i, p := range c.Contexts {
		paths[i] = string(p)
	}
	return reply{body: fmt.Appendf(nil, "Type=STOP-APP-RSP&JvmRoute=%s&Alias=%s&Context=%s&Requests=%d\n",
		replyValue(string(c.Route)), replyValue(strings.Join(c.Aliases, ",")), replyValue(strings.Join(paths, ",")),
		s.inFlight(ctx, c.Route, c.Contexts[0]))}
}

// replyValue percent-encodes text supplied by a worker, so that the text cannot add a line or a
// name=value pair to a reply.
func replyValue(s string) string {
	var b []byte
	for i := range len(s) {
		c := s[i]
		isUnprintable := c < 0x20 || c >= 0x7f
		isFormSyntax := strings.IndexByte("&=%+", c) >= 0
		if isUnprintable || isFormSyntax {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}

// Before replying to STOP-APP, a replica queries all replicas for their in-flight requests
// (inFlightQueryTimeout). If there are any, it polls again every drainPollInterval, for up to
// maxDrainWait.
const (
	inFlightQueryTimeout = 300 * time.Millisecond
	maxDrainWait         = 250 * time.Millisecond
	drainPollInterval    = 20 * time.Millisecond
)

// inFlight returns the number of in-flight requests for a context, waiting briefly for it to reach
// zero. A worker repeats STOP-APP as soon as its last request finishes, possibly before the proxy
// has counted that request as finished. Given a stale count of 1, the worker would wait for its
// entire stop timeout.
func (s *Server) inFlight(ctx context.Context, r fsm.JVMRoute, p fsm.Path) int {
	ask, cancel := context.WithTimeout(ctx, inFlightQueryTimeout)
	n := s.cfg.InFlight(ask, r, p)
	cancel()
	hold, cancel := context.WithTimeout(ctx, maxDrainWait)
	defer cancel()
	for n != 0 && syncutil.Sleep(hold, drainPollInterval) == nil {
		if now := s.cfg.InFlight(hold, r, p); hold.Err() == nil {
			n = now
		}
	}
	return n
}

// readState returns a state that includes every acknowledged change. Without a quorum it returns
// the local state instead, along with a reply that is marked as stale and carries the state's age.
func (s *Server) readState(ctx context.Context) (st *fsm.State, r reply) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ReplyBudget*9/10)
	defer cancel()
	st, age, err := s.cfg.Read(ctx)
	if st == nil {
		st = s.cfg.State()
	}
	return st, reply{stale: err != nil || age > 0, age: age}
}

// stateReply builds a STATUS-RSP or PING-RSP reply.
func (s *Server) stateReply(kind string, r fsm.JVMRoute, ok bool) reply {
	b := append([]byte("Type="), kind...)
	if r != "" {
		b = append(b, "&JVMRoute="+replyValue(string(r))...)
	}
	b = append(b, "&State="...)
	if !ok {
		b = append(b, "NOT"...)
	}
	b = append(b, "OK&id="...)
	b = strconv.AppendInt(b, s.cfg.StartTime.Unix(), 10)
	return reply{body: append(b, '\n')}
}
