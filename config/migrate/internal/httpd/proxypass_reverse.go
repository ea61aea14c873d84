package httpd

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts ProxyPassReverse and ProxyPassReverseCookiePath. quorate automatically
// rewrites the worker's own address and the replaced path prefix in responses. Any other mapping is
// reported as a manual step.

// reverseDirective holds a ProxyPassReverse or ProxyPassReverseCookiePath until all rules are
// known.
type reverseDirective struct {
	d    *source.Directive
	host *host
	in   *section // the Location that contains it, or nil
}

func handleProxyPassReverse(w *walker, d *source.Directive, s scope) {
	r := reverseDirective{d: d, host: s.host}
	if s.inLocation {
		r.in = s.section
	}
	w.server.reverseDirectives = append(w.server.reverseDirectives, r)
	s.host.reverseDirectives = append(s.host.reverseDirectives, r)
}

// rewritesResponses reports whether quorate should rewrite the responses of a route. httpd rewrites
// them only if a ProxyPassReverse or ProxyPassReverseCookiePath applies. The result is also true,
// which is quorate's default, if rewriting would change nothing: the route keeps the path, and its
// balancer has no HTTP member whose address could appear in a response.
func (s *server) rewritesResponses(h *host, route *rule, replaces bool) bool {
	pool := route.act.target.balancer
	if !replaces && !slices.ContainsFunc(pool.members, func(m *member) bool { return strings.HasPrefix(m.url, "http") }) {
		return true
	}
	applies := func(r reverseDirective) bool { return r.appliesTo(route, replaces) }
	return slices.ContainsFunc(h.reverseDirectives, applies) || slices.ContainsFunc(s.main.reverseDirectives, applies)
}

// appliesTo reports whether the directive is meant for the responses of a route.
func (r reverseDirective) appliesTo(route *rule, replaces bool) bool {
	if r.in != nil && len(r.in.narrowTo(route.match)) == 0 {
		return false
	}
	prefix := strings.TrimRight(route.path+route.prefix, "/*")
	if r.d.Is("ProxyPassReverseCookiePath") {
		return replaces && ruletext.Within(r.d.Arg(1), prefix)
	}
	if r.in != nil {
		return true
	}
	public := strings.TrimRight(r.d.Arg(0), "/")
	return public == prefix || route.act.target.balancer.hasURL(r.d.Arg(1)) && (!replaces || ruletext.Within(prefix, public))
}

// hasURL reports whether a URL refers to the balancer or to one of its members.
func (p *balancer) hasURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	if strings.EqualFold(u.Scheme, "balancer") {
		return strings.EqualFold(u.Host, p.name)
	}
	return slices.ContainsFunc(p.members, func(m *member) bool {
		own, err := url.Parse(m.url)
		return err == nil && canonicalAddress(own) == canonicalAddress(u)
	})
}

// protectRewriting explicitly sets "rewrite_response: true" on each route that precedes a route
// with "rewrite_response: false". Each setting is taken from the first matching rule that defines
// it, so the earlier route would otherwise inherit false.
func protectRewriting(all []rule) {
	disabledLater := false
	for i, r := range slices.Backward(all) {
		switch {
		case r.act == nil || r.act.balancer == "":
		case r.act.rewrite == "false":
			disabledLater = true
		case disabledLater:
			explicit := *r.act
			explicit.rewrite = "true"
			all[i].act = &explicit
		}
	}
}

// reportReverseDirectives adds the report entries for ProxyPassReverse and
// ProxyPassReverseCookiePath.
func (c *converter) reportReverseDirectives(s *server) {
	for _, r := range s.reverseDirectives {
		why := ""
		if r.d.Is("ProxyPassReverse") {
			why = s.checkReverseURL(r.host, r.d.Args)
		} else {
			why = s.checkReverseCookiePath(r.host, r.d.Arg(0), r.d.Arg(1))
		}
		if why != "" {
			c.Note(r.d, result.Manual, "", why)
			continue
		}
		c.Note(r.d, result.Converted, "shared.rules[].rewrite_response", "Location headers and cookie paths are rewritten")
	}
}

// checkReverseURL returns "" if quorate handles redirects to the URL of a ProxyPassReverse.
// Otherwise it returns a note for the report.
func (s *server) checkReverseURL(h *host, args []string) string {
	to := ""
	for _, a := range args {
		if strings.Contains(a, "://") {
			to = a
		}
	}
	u, err := url.Parse(to)
	if err != nil || u.Host == "" || s.cluster || strings.EqualFold(u.Scheme, "balancer") {
		return "" // registered workers can have addresses that the configuration does not list
	}
	if slices.ContainsFunc(s.balancers, func(p *balancer) bool { return p.hasURL(to) }) {
		return ""
	}
	if slices.Contains(h.names, strings.ToLower(u.Hostname())) {
		if h.tls.on != nil && strings.EqualFold(u.Scheme, "http") {
			return "redirects to http are not rewritten to https: make the application honor X-Forwarded-Proto"
		}
		return ""
	}
	return "worker redirects to this address reach clients unchanged: make the application use its public URL"
}

// canonicalAddress returns the HOST:PORT of u, with all loopback addresses replaced by localhost.
func canonicalAddress(u *url.URL) string {
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
		host = "localhost"
	}
	if port == "" {
		port = map[bool]string{true: "443", false: "80"}[strings.EqualFold(u.Scheme, "https")]
	}
	return net.JoinHostPort(host, port)
}

// checkReverseCookiePath returns "" if quorate automatically performs the cookie path mapping of a
// ProxyPassReverseCookiePath. Otherwise it returns a note for the report.
func (s *server) checkReverseCookiePath(h *host, from, to string) string {
	from, to = strings.TrimRight(from, "/"), strings.TrimRight(to, "/")
	if from == to {
		return ""
	}
	hosts := []*host{h}
	if h == s.main {
		hosts = append(hosts, s.hosts...)
	}
	for _, h := range hosts {
		for _, r := range s.rulesOf(h) {
			if r.act == nil || r.act.replace == "" {
				continue
			}
			public, worker := strings.TrimRight(r.prefix, "/"), strings.TrimRight(r.act.replace, "/")
			deeper, below := strings.CutPrefix(from, worker)
			switch {
			case !below || public+deeper != to:
			case from == "":
				return "cookies with Path=/ are left unchanged, except for the session cookie"
			default:
				return ""
			}
		}
	}
	return "cookie paths are rewritten only to reverse the replace_prefix of a rule"
}
