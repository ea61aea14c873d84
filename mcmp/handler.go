package mcmp

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// message answers one message within the reply budget.
func (s *Server) message(ctx context.Context, source netip.Addr, method string, req *request) reply {
	start := time.Now()
	ctx, cancel := context.WithDeadline(ctx, start.Add(s.c.ReplyBudget))
	defer cancel()

	rep, err := s.act(ctx, source, method, req)
	kind := ""
	if err != nil {
		e := refusal(err)
		kind, rep = e.Type, refusalReply(e)
		s.refuseMessage(ctx, source, method, req.body, err)
	}
	took := time.Since(start)
	s.metrics.count(method, kind, took)
	if s.log.Enabled(ctx, slog.LevelDebug) {
		s.log.DebugContext(ctx, "message handled", "source", source.String(), "command", method, "type", kind, "took", took)
	}
	return rep
}

func (s *Server) act(ctx context.Context, source netip.Addr, method string, req *request) (reply, error) {
	if err := s.rate.wait(ctx, source); err != nil {
		return reply{}, fmt.Errorf("%w (mcmp.rate)", newError(typeGeneral, "Too many messages from %s", source))
	}
	m, err := Parse(method, req.whole(), req.body)
	if err != nil {
		return reply{}, err
	}
	rand.Read(m.Command.ID[:])
	m.Command.Origin = fsm.FromWorker
	m.Command.Replica = s.c.Name
	m.Command.Source = source.String()
	if m.Command.Op == fsm.OpConfig {
		m.Command.Config.Host = reachable(m.Command.Config.Host, source)
	}

	xml := strings.Contains(req.accept, "text/xml")
	switch m.Method {
	case methodInfo:
		worker := ""
		if req.worker && req.first && !xml { // later on a connection it is a question of the worker's management
			worker = m.Command.Source
		}
		return s.info(ctx, xml, worker), nil
	case methodDump:
		return s.dump(ctx, xml), nil
	case methodVersion:
		return s.version(xml), nil
	case methodPing:
		return s.ping(ctx, m.Ping)
	case methodStatus:
		return s.status(ctx, m)
	}
	return s.change(ctx, m.Command, req.worker)
}

// reachable is the host to send requests to. A worker that listens at all its addresses may call that
// 0.0.0.0, which would be this machine. The address that its message came from is one of them.
func reachable(host string, source netip.Addr) string {
	switch a, err := netip.ParseAddr(strings.Trim(host, "[]")); {
	case err != nil || !a.Unmap().IsUnspecified():
		return host
	case source.Is6():
		return "[" + source.WithZone("").String() + "]"
	}
	return source.String()
}

// change commits CONFIG and *-APP. worker: it comes from mod_cluster's client, which has asked INFO before.
func (s *Server) change(ctx context.Context, c fsm.Command, worker bool) (reply, error) {
	if c.Op == fsm.OpConfig {
		s.heard.claim(c, time.Now())
		if n := live(s.c.State(), c.Route); worker && n != nil && s.homes.missed(c.Source, n) {
			return reply{}, newError(typeGeneral, "INFO did not have this worker, ask again")
		}
		c.Gone = s.gone(c)
	}
	if err := s.commit(ctx, c); err == nil {
		s.c.Agreed(c.Route)
	} else if err = s.alone(c, err); err != nil {
		return reply{}, s.held(c, err)
	}
	switch {
	case c.Op == fsm.OpConfig:
		s.registered(ctx, c)
	case c.Op == fsm.OpStop && !c.Whole:
		return s.stopped(ctx, c), nil
	}
	return reply{}, nil
}

// commit returns nil when c is applied on this replica. It returns an *Error if the state does not
// allow the command now.
func (s *Server) commit(ctx context.Context, c fsm.Command) error {
	res, err := s.c.Propose(ctx, c)
	if err == nil && res.Code != fsm.OK {
		return mem("%s", res.Mess)
	}
	return err
}

// alone handles a command that could not be committed. DISABLE-APP, STOP-APP and REMOVE-APP take
// traffic away, which needs no agreement: this replica does it at once in its own table. nil: the
// worker gets 200 all the same, because its CONFIG would change nothing.
func (s *Server) alone(c fsm.Command, err error) error {
	var refused *Error
	if errors.As(err, &refused) && !errors.Is(err, ErrNoLeader) {
		return err
	}
	st := s.c.State()
	switch c.Op {
	case fsm.OpDisable, fsm.OpStop, fsm.OpRemove:
		if live(st, c.Route) != nil {
			s.c.Override(c)
		}
	case fsm.OpConfig:
		if errors.Is(err, ErrNoLeader) && repeats(st, c) {
			if c.Config.Named() {
				s.c.Override(c) // the name may have another address
			}
			return nil
		}
	}
	return err
}

// repeats says that a CONFIG changes nothing but the time at which the worker has registered.
func repeats(st *fsm.State, c fsm.Command) bool {
	next, res := fsm.Preview(st, c)
	if res.Code != fsm.OK || !res.Changed {
		return res.Code == fsm.OK
	}
	n := live(st, c.Route)
	return n != nil && len(c.Contexts) == 0 && len(res.Balancers) == 0 && n.Config == next.Node(c.Route).Config
}

// gone lists the nodes that c may replace because they are gone. A fixed one never is.
func (s *Server) gone(c fsm.Command) []fsm.JVMRoute {
	var gone []fsm.JVMRoute
	for _, n := range rivals(s.c.State(), c) {
		if !n.Config.Fixed && (s.heard.left(n, time.Now()) || s.c.Gone(n.Route)) {
			gone = append(gone, n.Route)
		}
	}
	return gone
}

// rivals lists the nodes that c cannot live beside: its own route at another address, and another route
// at its address.
func rivals(st *fsm.State, c fsm.Command) (list []*fsm.Node) {
	wanted := addressOf(c.Config)
	for _, n := range st.Nodes() {
		address := addressOf(&n.Config) == wanted
		moved := n.Route == c.Route && !(address && n.Config.Type == c.Config.Type)
		taken := n.Route != c.Route && address
		if n.Removed == 0 && (moved || taken) {
			list = append(list, n)
		}
	}
	return list
}

// registered notes that the worker has sent a CONFIG, and warns if the message came from another
// address than the worker's.
func (s *Server) registered(ctx context.Context, c fsm.Command) {
	s.heard.note(c.Route, false, time.Now())
	s.refusals.accepted(c.Source, string(c.Route))
	if itself, known := fromItself(c); itself || !known {
		return
	}
	if s.strange.first(string(c.Route) + " " + c.Config.URL()) {
		s.log.WarnContext(ctx, "worker address is not its source", "worker", string(c.Route), "address", c.Config.URL(), "source", c.Source)
	}
}

// fromItself says whether a CONFIG came from the address that it has for the worker. For a host name
// that is not known.
func fromItself(c fsm.Command) (itself, known bool) {
	host, err := netip.ParseAddr(strings.Trim(c.Config.Host, "[]"))
	return err == nil && host.Unmap().String() == c.Source, err == nil
}

// stopped answers STOP-APP of one context with the number of requests in flight.
func (s *Server) stopped(ctx context.Context, c fsm.Command) reply {
	paths := make([]string, len(c.Contexts))
	for i, p := range c.Contexts {
		paths[i] = string(p)
	}
	return reply{body: fmt.Appendf(nil, "Type=STOP-APP-RSP&JvmRoute=%s&Alias=%s&Context=%s&Requests=%d\n",
		replyValue(string(c.Route)), replyValue(strings.Join(c.Aliases, ",")), replyValue(strings.Join(paths, ",")),
		s.inFlight(ctx, c.Route, c.Contexts[0]))}
}

// replyValue percent-encodes the bytes of a worker's text that could end a line or a name=value pair of a reply.
func replyValue(s string) string {
	var b []byte
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c >= 0x7f || c == '&' || c == '=' || c == '%' || c == '+' {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}

// How long the replicas are asked for the requests in flight, and how long the answer waits for the
// last of them.
const (
	askTime  = 300 * time.Millisecond
	holdTime = 250 * time.Millisecond
	holdStep = 20 * time.Millisecond
)

// inFlight counts requests, and waits a moment for the last one to end. The worker repeats STOP-APP
// right when its last request ends. If it got a 1 that is out of date, it would wait for its whole
// stop time-out.
func (s *Server) inFlight(ctx context.Context, r fsm.JVMRoute, p fsm.Path) int {
	ask, cancel := context.WithTimeout(ctx, askTime)
	n := s.c.InFlight(ask, r, p)
	cancel()
	if n == 0 {
		return 0
	}
	hold, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	step := time.NewTicker(holdStep)
	defer step.Stop()
	for {
		select {
		case <-hold.Done():
			return n
		case <-step.C:
		}
		if now := s.c.InFlight(hold, r, p); hold.Err() == nil {
			n = now
		}
		if n == 0 {
			return 0
		}
	}
}

// live returns a node that is registered and not removed.
func live(st *fsm.State, r fsm.JVMRoute) *fsm.Node {
	if n := st.Node(r); n != nil && n.Removed == 0 {
		return n
	}
	return nil
}

// read returns a state that contains everything that was acknowledged. If there is no quorum, it
// returns the local state; then r says so, and how old it is.
func (s *Server) read(ctx context.Context) (st *fsm.State, r reply) {
	ctx, cancel := context.WithTimeout(ctx, s.c.ReplyBudget*9/10)
	defer cancel()
	st, age, err := s.c.Read(ctx)
	if st == nil {
		st = s.c.State()
	}
	return st, reply{stale: err != nil || age > 0, age: age}
}

// state makes the answers STATUS-RSP and PING-RSP.
func (s *Server) state(kind string, r fsm.JVMRoute, ok bool) reply {
	b := append([]byte("Type="), kind...)
	if r != "" {
		b = append(b, "&JVMRoute="+replyValue(string(r))...)
	}
	b = append(b, "&State="...)
	if !ok {
		b = append(b, "NOT"...)
	}
	b = append(b, "OK&id="...)
	b = strconv.AppendInt(b, s.c.StartTime.Unix(), 10)
	return reply{body: append(b, '\n')}
}
