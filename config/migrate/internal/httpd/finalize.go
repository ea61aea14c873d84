package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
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
	if s.upgrades == nil {
		c.Doc.List("upstream.upgrade.protocols", nil, "httpd does not proxy WebSockets without EnableWsTunnel")
		c.Hint("WebSockets are disabled, as they were in httpd: remove upstream.upgrade.protocols to enable them")
	}
	if s.proxyTimeout == nil && s.timeout != nil {
		if t, ok := parseDuration(s.timeout.Arg(0)); ok {
			c.Set(s.timeout, "upstream.response_timeout_default", result.Seconds(t))
		}
	}
	if s.keepAliveOff != nil {
		c.Doc.Set("traffic.limits.requests_per_connection", "1", s.keepAliveOff.Where())
	}
	if s.globals["traffic.path.merge_slashes"] == nil {
		c.Doc.Set("traffic.path.merge_slashes", "true", "MergeSlashes defaults to On in httpd")
	}
	c.Doc.Set("traffic.path.dot_segments", "decode", "httpd resolves /../ in paths")
	c.Doc.Set("traffic.underscores_in_headers", "true", "httpd forwards headers with underscores in their names")
	switch {
	case len(s.trusted) > 0:
		c.Doc.List("traffic.trusted_proxies", s.trusted, s.trustedAt.Where())
	case len(s.ports) > 0 && !s.main.proxyProtocol && !slices.ContainsFunc(s.hosts, func(h *host) bool { return h.proxyProtocol }):
		const advice = "if quorate runs behind a load balancer or proxy, list its networks in traffic.trusted_proxies; otherwise workers see its address and scheme instead of the client's"
		if d := s.frontEnd; d != nil {
			c.Warn("%s suggests a front-end load balancer; %s", d.Where(), advice)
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
		c.Warn("the manager page is now served on admin.address (127.0.0.1:7302); its allowed networks (%s) can reach it only after you change that address", strings.Join(admins.Strings(), ", "))
		c.Doc.List("admin.allowed_cidrs", admins.Strings(), at)
	}
}

// writeUpstreamTLS sets how the certificates of https workers are verified.
func (c *converter) writeUpstreamTLS(s *server) {
	verify, how := s.verify, "none"
	if verify == nil && !s.cluster && !s.hasWorkerWithScheme("https") {
		return
	}
	if verify != nil && slices.Contains([]string{"require", "optional"}, strings.ToLower(verify.Arg(0))) {
		how = "full"
		if s.verifyName != nil && isOff(s.verifyName.Arg(0)) {
			how = "ca"
		}
	}
	if verify == nil {
		c.Doc.Set("upstream.tls.verify", how, "SSLProxyVerify defaults to none in httpd")
	} else {
		c.Set(verify, "upstream.tls.verify", how)
	}
	const unverified = "certificates of https workers are NOT verified, as in httpd: set upstream.tls.verify to full and set upstream.tls.ca_file"
	switch {
	case how != "none":
	case s.hasWorkerWithScheme("https"):
		c.Warn(unverified)
	default:
		c.Hint(unverified)
	}
}
