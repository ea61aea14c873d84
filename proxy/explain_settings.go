package proxy

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/route"
)

// An Inspection describes how a replica's settings would affect a request, apart from routing.
type Inspection struct {
	Restrictions []Restriction
	Status       int    // the status of the refusal; 0 if the request proceeds to routing
	Reason       string // the reason for the refusal

	Files   *FileInspection // set if the action is files and the files of a replica were examined
	Headers route.Headers   // the parsed request headers, for the conditions of rules

	// AuthClause lists the required authentications, for appending to the outcome. It can be empty.
	AuthClause string
}

// Settings returns the configuration in effect.
func (p *Proxy) Settings() *Config {
	c := p.cfg
	c.Tuning = *p.tuning.Load()
	c.Upstream = c.upstream.Upstream
	return &c
}

// Inspect runs the data path's checks on a request without sending it, for `quorate why`. Each
// element of headers is a complete header line. The facts argument describes the request for rule
// matching; facts.Path is ignored.
func (c *Config) Inspect(t *route.Table, facts route.Request, host, target string, headers []string) (in Inspection) {
	p := &Proxy{cfg: *c}
	p.restrictions.inspect = func(r Restriction) {
		if r.Value = strings.Clone(r.Value); !slices.Contains(in.Restrictions, r) {
			in.Restrictions = append(in.Restrictions, r)
		}
	}
	x := &exchange{p: p, req: request{method: facts.Method}, requestState: requestState{facts: facts}}
	x.tuning = &Tuning{upstream: &upstreamSettings{Upstream: c.Upstream}}
	x.peer = &forwarded.Peer{Trusted: c.trusts(facts.Client)}
	x.req.buf = []byte(facts.Method + " " + target + " HTTP/1.1\r\nHost: " + cmp.Or(host, "localhost") + "\r\n")
	for _, line := range headers {
		x.req.buf = append(append(x.req.buf, line...), "\r\n"...)
	}
	x.req.buf = append(x.req.buf, "\r\n"...)
	refuse := func(status int, cause error) {
		x.result.cause = cause
		x.reportRestriction(x.restrictionOfCause(status), "")
		in.Status, in.Reason = status, cause.Error()
	}

	_, bad := x.req.Parse(x.req.buf, http1.Limits{Line: c.Limits.RequestLineBytes, Header: c.Limits.HeaderBytes})
	x.facts.Headers, in.Headers = &x.req, &x.req
	if x.identityHeaders = t.IdentityHeaders(); bad == nil {
		x.dropIdentityHeaders()
	}
	_, why := t.ParseTarget(&x.facts, &x.matched, target, c.Path, nil)
	switch {
	case bad != nil && (why == route.None || bad.Status != http.StatusBadRequest):
		refuse(bad.Status, bad)
		return in
	case bad == nil && p.isDisallowedMethod(x.req.method):
		x.reportRefusedMethod()
		in.Status, in.Reason = http.StatusMethodNotAllowed, "method not allowed"
		return in
	case why != route.None:
		x.reportRefusedPath(why)
		in.Status, in.Reason = http.StatusBadRequest, why.String()
		return in
	}
	routed := x.facts
	t.Match(&x.facts, &x.matched)
	if d := new(route.Decision); d.ByRules(&x.facts) {
		x.reportRefusedPath(d.Why)
		return in
	}
	in.AuthClause = x.describeAuth()
	upgrade := p.allowedUpgrade(x)
	if limit := x.matched.BodyBytes(c.Limits.BodyBytes); limit > 0 && x.req.Length > limit {
		refuse(http.StatusRequestEntityTooLarge, errBodyTooLarge)
		return in
	}
	if x.matched.ServesFiles() && c.Files != nil {
		in.Files = x.inspectFiles(files.NewStore(c.Files))
	}
	d := route.Explain(t, &routed).Decision
	if d.Node == nil {
		x.reportRefusedPath(d.Why)
		return in
	}
	if upgrade != "" && d.Node.Record().Config.Type == "ajp" && c.Upstream.Upgrade.Connectors[d.Node.Route] == "" {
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
	if limit := c.Limits.Headers; limit > 0 && lines > limit {
		refuse(http.StatusRequestHeaderFieldsTooLarge, errManyFields)
	}
	return in
}
