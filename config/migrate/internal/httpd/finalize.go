package httpd

import (
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
)

// settle writes what several directives decide together, and the defaults of httpd that differ
// from quorate's.
func (c *converter) settle(s *server) {
	c.balancers(s)
	c.registrationAccess(s)
	c.managerAccess(s)
	c.workersTLS(s)
	if s.aliases == nil {
		c.Doc.Set("shared.use_alias", "false", "UseAlias defaults to Off in httpd")
	}
	if s.tunnels == nil {
		c.Doc.List("upstream.upgrade.protocols", nil, "httpd does not proxy WebSockets without EnableWsTunnel")
		c.Hint("WebSockets are disabled, as they were in httpd: remove upstream.upgrade.protocols to enable them")
	}
	if s.proxyWaits == nil && s.timeout != nil {
		if t, ok := duration(s.timeout.Arg(0)); ok {
			c.Set(s.timeout, "upstream.response_timeout_default", result.Seconds(t))
		}
	}
	if s.closes != nil {
		c.Doc.Set("traffic.limits.requests_per_connection", "1", s.closes.Where())
	}
	if s.once["traffic.path.merge_slashes"] == nil {
		c.Doc.Set("traffic.path.merge_slashes", "true", "MergeSlashes defaults to On in httpd")
	}
	c.Doc.Set("traffic.path.dot_segments", "decode", "httpd resolves /../ in paths")
	c.Doc.Set("traffic.underscores_in_headers", "true", "httpd forwards headers with underscores in their names")
	switch {
	case len(s.trusted) > 0:
		c.Doc.List("traffic.trusted_proxies", s.trusted, s.trusts.Where())
	case len(s.ports) > 0 && !s.main.proxy && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.proxy }):
		const advice = "if quorate runs behind a load balancer or proxy, list its networks in traffic.trusted_proxies; otherwise workers see its address and scheme instead of the client's"
		if d := s.frontEnd; d != nil {
			c.Warn("%s suggests a front-end load balancer; %s", d.Where(), advice)
		} else {
			c.Hint(advice)
		}
	}
	c.announced(s)
	if s.secret == "" && (s.cluster || s.reaches("ajp")) {
		c.Hint("no AJP secret is configured: set the same secret on the workers and in upstream.ajp.secret_file")
	}
}

// reaches says whether httpd names a worker with a URL of this scheme.
func (s *server) reaches(scheme string) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool {
		return slices.ContainsFunc(p.members, func(m *member) bool { return strings.HasPrefix(m.url, scheme+"://") })
	})
}

// announced switches announcements off if quorate would refuse them, because workers cannot reach
// a wildcard address.
func (c *converter) announced(s *server) {
	on, listeners := c.Doc.Get("mcmp.advertise.enabled"), c.Doc.Get("mcmp.listeners")
	if on == nil || c.Doc.Get("mcmp.advertise.address") != nil {
		return
	}
	if listeners != nil {
		h, _, _ := net.SplitHostPort(result.Child(listeners.Content[0], "address").Value)
		if h != "" && h != "0.0.0.0" && h != "::" {
			return
		}
	}
	c.Note(s.advertise, result.Manual, "mcmp.advertise.enabled", "disabled, because the MCMP listener has no specific address to advertise: set mcmp.advertise.address, then set enabled to true")
	c.Doc.Remove("mcmp.advertise.enabled")
}

// balancers reports what became of CreateBalancers.
func (c *converter) balancers(s *server) {
	if d := s.creates; d != nil {
		switch d.Arg(0) {
		case "0":
			c.Note(d, result.Needless, "", "every virtual host routes requests")
		case "2":
			c.Note(d, result.Needless, "", "virtual hosts with a ProxyPass route requests; if none has one, all of them do")
		case "1":
			c.Note(d, result.Converted, "shared.rules", "only paths with a ProxyPass are routed")
		default:
			c.Note(d, result.Manual, "", "must be 0, 1 or 2")
		}
	}
}

// managerAccess writes who can use the admin port.
func (c *converter) managerAccess(s *server) {
	at := ""
	var admins ipset.Set
	for _, in := range s.managers {
		if from, _ := allowed([]*section{in}, &in.where[0]); !from.All() {
			admins, at = admins.Or(from), in.from
		}
	}
	if len(admins) > 0 {
		c.Warn("the manager page is now served on admin.address (127.0.0.1:7302); its allowed networks (%s) can reach it only after you change that address", strings.Join(admins.Strings(), ", "))
		c.Doc.List("admin.allowed_cidrs", admins.Strings(), at)
	}
}

// workersTLS decides how certificates of https workers are checked.
func (c *converter) workersTLS(s *server) {
	verify, how := s.verify, "none"
	if verify == nil && !s.cluster && !s.reaches("https") {
		return
	}
	if verify != nil && slices.Contains([]string{"require", "optional"}, strings.ToLower(verify.Arg(0))) {
		how = "full"
		if s.verifyName != nil && off(s.verifyName.Arg(0)) {
			how = "ca"
		}
	}
	switch {
	case verify == nil:
		c.Doc.Set("upstream.tls.verify", "none", "SSLProxyVerify defaults to none in httpd")
	case how == "none":
		c.Note(verify, result.Converted, "upstream.tls.verify", "")
		c.Doc.Set("upstream.tls.verify", "none", verify.Where())
	default:
		c.Note(verify, result.Converted, "upstream.tls.verify", "")
		c.Set(verify, "upstream.tls.verify", how)
	}
	const unverified = "certificates of https workers are NOT verified, as in httpd: set upstream.tls.verify to full and set upstream.tls.ca_file"
	switch {
	case how != "none":
	case s.reaches("https"):
		c.Warn(unverified)
	default:
		c.Hint(unverified)
	}
}
