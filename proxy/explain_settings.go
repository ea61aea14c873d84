package proxy

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
)

// An Inspection describes how a replica's settings would affect a request, apart from routing.
type Inspection struct {
	Restrictions []Restriction
	Status       int    // the status of a local response; 0 if the request proceeds to routing
	Reason       string // the reason for that response

	Files *FileInspection // set if the action is files and the files of a replica were examined
	// Headers holds the parsed request headers, for the conditions of rules. Its dynamic type also has
	// the method Facts() route.Request, which returns the request as routing sees it.
	Headers route.Headers
	x       *exchange // the inspected request, for ExplainWait and ExplainSearch

	// AuthClause lists the required authentications, for appending to the outcome. It can be empty.
	AuthClause string
}

// Settings returns the configuration in effect.
func (p *Proxy) Settings() *Config {
	c := p.cfg
	c.Tuning = *p.tuning.Load()
	c.Upstream, c.running = c.upstream.Upstream, p
	return &c
}

// An inspectedRequest is the dynamic type of Inspection.Headers.
type inspectedRequest struct {
	*request
	facts route.Request // before the rules are matched
}

func (r inspectedRequest) Facts() route.Request { return r.facts }

// Inspect runs the admission stages on a request without sending it, for `quorate why`. Each element
// of headers is a complete header line. The facts argument describes the connection, whose peer can
// be a trusted proxy; facts.Path is ignored.
func (c *Config) Inspect(t *route.Table, facts route.Request, host, target string, headers []string) (in Inspection) {
	x := c.newInspectedExchange(t, &facts)
	x.p.restrictions.inspect = func(kind restriction, r Restriction) {
		// The explanation of the routing identifies the rule that refuses a request.
		if r.Value = strings.Clone(r.Value); kind != restrictRule && !slices.Contains(in.Restrictions, r) {
			in.Restrictions = append(in.Restrictions, r)
		}
	}
	refuse := func(r *local.Response, outcome string) Inspection {
		if x.recordCause(r.Cause, r.Status); r.Cause != nil {
			outcome = r.Cause.Error()
		}
		in.Status, in.Reason = r.Status, outcome
		return in
	}
	lines := slices.Concat([]string{facts.Method + " " + target + " HTTP/1.1", "Host: " + cmp.Or(host, "localhost")}, headers, []string{"\r\n"})
	x.req.buf, in.Headers = []byte(strings.Join(lines, "\r\n")), &x.req
	n, bad := x.req.Parse(x.req.buf, http1.Limits{Line: c.Limits.RequestLineBytes, Header: c.Limits.HeaderBytes})
	if bad != nil {
		facts.Headers = &x.req
		// The path parser describes an invalid target better than the HTTP parser.
		if _, x.badPath = t.ParseTarget(&facts, &x.matched, target, c.Path, nil); x.badPath != route.None && bad.Status == 400 {
			return refuse(checkPath(x), "")
		}
		return refuse(&local.Response{Status: bad.Status, Cause: bad}, "")
	}
	x.req.headerLen, x.req.buffered = n, n
	if x.prepareRequest(); len(x.cookies) == 0 {
		x.cookies = facts.Cookies
	}
	if x.facts.Reuse(host, x.cookies, nil); !x.origin.Behind { // the host can be "", unlike the Host header
		x.facts.PublicHost = cmp.Or(facts.PublicHost, host)
	}
	routed := x.facts
	if p := x.p.cfg.running; p != nil {
		routed.IsFull = func(n *route.Node, c *route.Context) bool { return p.isFull(&x.slots, n, c) }
	}
	ended, r := x.explainAdmission(&in)
	t.ParseTarget(&routed, new(route.Matched), x.req.target(), c.Path, nil)
	in.Headers = inspectedRequest{&x.req, routed}
	in.x = x
	switch {
	case r != nil && ended.name == stageRules:
	case r != nil:
		return refuse(r, ended.outcome)
	case !x.canForward(route.Explain(t, &routed).Decision):
		return refuse(&local.Response{Status: 431, Cause: errManyFields}, "")
	}
	return in
}

// newInspectedExchange returns an exchange for the connection that facts describes. Its Proxy has
// the settings c, but neither connections nor counters.
func (c *Config) newInspectedExchange(t *route.Table, facts *route.Request) *exchange {
	p := &Proxy{cfg: *c, auth: auth.New(cmp.Or(c.Files, new(allowdir.Policy)), slog.New(slog.DiscardHandler))}
	p.cfg.ReadyPolled = nil
	p.cfg.upstream = &upstreamSettings{Upstream: c.Upstream}
	if c.running != nil && c.running.Table() != t { // the current rate limits and queues do not apply to a past state
		p.cfg.running = nil
	}
	p.table.Store(t)
	p.loadClusterName()
	x := &exchange{p: p, observed: new(observed), tuning: &p.cfg.Tuning, l: c.listenerAt(facts.Port)}
	x.h1.x = x
	x.body.x = x
	x.dispatch.x = x
	x.downstream = &x.h1
	x.peer = &forwarded.Peer{Addr: facts.Client, Address: facts.Client.String(), Trusted: c.trusts(facts.Client), Secure: facts.HTTPS}
	if facts.Certificate {
		x.peer.TLS = &forwarded.TLS{Certificate: "valid"}
	}
	return x
}

// listenerAt returns the settings of the listener on a port. A Listener without a socket is identified
// by its RulesPort.
func (c *Config) listenerAt(port int) *listener {
	for _, l := range c.Listeners {
		if cmp.Or(l.socketPort(), l.RulesPort) == port {
			return &listener{port: cmp.Or(l.RulesPort, port), redirect: l.RedirectToHTTPS}
		}
	}
	return &listener{port: port}
}

// explainAdmission is admit without side effects. It also returns the stage that ended the request.
func (x *exchange) explainAdmission(in *Inspection) (s *stage, r *local.Response) {
	for i := 0; i < len(admission) && r == nil; i++ {
		switch s = &admission[i]; {
		case !s.appliesTo(x):
		case s.explain != nil:
			r = s.explain(x, in)
		default:
			r = s.check(x)
		}
	}
	return s, r
}

// canForward reports the restrictions that apply after the decision d, and whether the request is
// within the limit on headers.
func (x *exchange) canForward(d route.Decision) bool {
	if d.Node == nil {
		x.reportRefusedPath(d.Why)
		return true
	}
	if x.upgrade != "" && !protocolOf(&d.Node.Record().Config).canUpgrade && x.tuning.upstream.Upgrade.Connectors[d.Node.Route] == "" {
		x.reportRestriction(restrictConnector, d.Node.Route)
	}
	// Start at 1 for Host. The headers that quorate adds depend on the worker's protocol, and are
	// not counted.
	lines := 1
	for i := range x.req.Fields {
		if x.shouldForward(&x.req.Fields[i], false) {
			lines++
		}
	}
	return !x.tuning.Limits.exceedsHeaders(lines)
}
