package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
)

// finalize writes the settings that depend on several directives, and the httpd defaults that
// differ from quorate's.
func (c *converter) finalize(s *server) {
	c.writeRegistrationAccess(s)
	c.writeManagerAccess(s)
	c.writeUpstreamTLS(s)
	if s.globals["shared.use_alias"] == nil {
		c.Doc.Set("shared.use_alias", "false", "UseAlias defaults to Off in httpd")
	}
	if s.globals[keyUpgrades] == nil {
		c.Doc.List(keyUpgrades, nil, "httpd does not proxy WebSockets without EnableWsTunnel")
	}
	if s.globals[keyUpgrades] == nil && len(s.values[keyUpgrades]) < 2 {
		c.Hint("WebSockets are disabled, as they were in httpd: remove upstream.upgrade.protocols to enable them")
	}
	if s.globals["traffic.path.merge_slashes"] == nil {
		c.Doc.Set("traffic.path.merge_slashes", "true", "MergeSlashes defaults to On in httpd")
	}
	c.Doc.Set("traffic.path.dot_segments", "decode", "httpd resolves /../ in paths")
	c.Doc.Set("traffic.underscores_in_headers", "true", "httpd forwards headers with underscores in their names")
	c.Hint("paths with %5C receive 400, although httpd forwarded them: to allow that, add a rule with encoded_backslash: keep")
	switch {
	case len(s.trusted) > 0:
		c.Doc.List("traffic.trusted_proxies", s.trusted, s.trustedAt.Where())
	case len(s.ports) > 0 && !s.main.proxyProtocol && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.proxyProtocol }):
		const advice = "if quorate runs behind a load balancer or proxy, list its networks in traffic.trusted_proxies; otherwise workers see its address and scheme instead of the client's"
		if d := s.frontEnd; d != nil {
			c.WarnOfAccess("%s suggests a front-end load balancer; %s", d.Where(), advice)
		} else {
			c.Hint(advice)
		}
	}
	if s.secret == "" && (s.cluster || s.hasWorkerWithScheme("ajp")) {
		c.Hint("no AJP secret is configured: set the same secret on the workers and in upstream.ajp.secret_file")
	}
}

// hasWorkerWithScheme reports whether any balancer member has a URL with the given scheme.
func (s *server) hasWorkerWithScheme(scheme string) bool {
	return slices.ContainsFunc(s.balancers, func(p *balancer) bool {
		return slices.ContainsFunc(p.members, func(m *member) bool { return strings.HasPrefix(m.url, scheme+"://") })
	})
}

// writeManagerAccess converts the access restrictions of the manager page to admin.allowed_cidrs.
func (c *converter) writeManagerAccess(s *server) {
	at := ""
	var admins ipset.Set
	for _, in := range s.managers {
		if from, _ := allowedNetworks([]*section{in}, &in.where[0]); !from.IsAll() {
			admins, at = admins.Union(from), in.from
		}
	}
	if len(admins) > 0 {
		c.WarnOfAccess("the manager page is now served on admin.address (127.0.0.1:7302); its allowed networks (%s) can reach it only after you change that address", strings.Join(admins.Strings(), ", "))
		c.Doc.List("admin.allowed_cidrs", admins.Strings(), at)
	}
}

// writeUpstreamTLS writes httpd's default for the verification of https workers, and reports
// workers that are not verified.
func (c *converter) writeUpstreamTLS(s *server) {
	static := s.hasWorkerWithScheme("https")
	if !s.cluster && !static {
		return
	}
	if s.globals[keyVerify] == nil {
		c.Doc.Set(keyVerify, "none", "SSLProxyVerify defaults to none in httpd")
	}
	const unverified = "certificates of https workers are NOT verified, as in httpd: set upstream.tls.verify to full and set upstream.tls.ca_file"
	switch values := s.values[keyVerify]; {
	case len(values) > 0 && !slices.Contains(values, "none"):
	case len(values) > 1:
		c.WarnOfAccess("certificates of some https workers are NOT verified, as in httpd: see upstream.tls.verify and worker_tls in shared.applications")
	case static:
		c.WarnOfAccess(unverified)
	default:
		c.Hint(unverified)
	}
}
