package httpd

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts ProxyPassReverse and its variants for cookies. quorate automatically
// rewrites the worker's own address and the replaced path prefix in responses. Any other mapping
// becomes an edit of the response header.

// reverseDirective holds a ProxyPassReverse or ProxyPassReverseCookiePath until all rules are
// known.
type reverseDirective struct {
	d    *source.Directive
	host *host
	in   *section // the Location that contains it, or nil
}

func handleProxyPassReverse(w *walker, d *source.Directive, s scope) outcome {
	r := reverseDirective{d: d, host: s.host}
	if s.inLocation {
		r.in = s.section
	}
	w.server.reverseDirectives = append(w.server.reverseDirectives, r)
	if !d.Is("ProxyPassReverseCookieDomain") {
		s.host.reverseDirectives = append(s.host.reverseDirectives, r)
	}
	return reportedElsewhere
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
	if r.in != nil && !slices.ContainsFunc(r.in.where, route.overlaps) {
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
	if public == prefix {
		return true
	}
	namesRouteTarget := route.act.target.balancer.hasURL(r.d.Arg(1))
	return namesRouteTarget && (!replaces || ruletext.Within(prefix, public))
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

// convertReverseDirectives adds the header edits for the mappings that quorate does not reverse
// automatically, and the report entries.
func (c *converter) convertReverseDirectives(s *server) {
	for _, r := range s.reverseDirectives {
		if r.d.Is("ProxyPassReverseCookiePath") {
			c.convertCookiePath(s, r)
			continue
		}
		in := cmp.Or(r.in, r.host.top)
		from, to := r.d.Arg(0), r.d.Arg(1)
		edit := headerChange{from: r.d.Where(), action: "edit", name: "Set-Cookie"}
		when := []match{everything}
		switch {
		case r.d.Is("ProxyPassReverse"):
			from, to = to, from
			isInSection := r.in != nil && len(r.in.where) > 0
			if isInSection && (len(r.d.Args) == 1 || r.in.pattern.re == nil) {
				from, to = r.d.Arg(len(r.d.Args)-1), r.in.where[0].base()
			}
			if strings.HasSuffix(to, "/") && !strings.HasSuffix(from, "/") {
				from += "/"
			}
			edit.name = "Location"
			edit.regex = s.urlPattern(r.host, from)
			edit.value = strings.ReplaceAll(to, "$", "$$")
			if s.reversesURL(r.host, from) {
				when = nil
				if !s.cluster && s.anyHost(r.host, func(h *host) bool { return !s.mapsPath(h, to, from) }) {
					c.Warn("%s: this mapping differs from a ProxyPass to the same worker, but each route reverses only its own mapping", r.d.Where())
				}
				for _, route := range s.actionRules(r.host) {
					if route.act.kind == "route" && route.act.path != "" { // quorate does not reverse a rewrite_path
						when = append(when, route.match)
					}
				}
			}
		default: // ProxyPassReverseCookieDomain
			edit.regex = `(?i)(;\s*domain=)` + regexp.QuoteMeta(from) + "[^;]*"
			edit.value = "$1" + strings.ReplaceAll(to, "$", "$$")
		}
		if when == nil {
			c.Note(r.d, result.Converted, "shared.rules[].rewrite_response", "Location headers and cookie paths are rewritten")
			continue
		}
		for _, edit.when = range when {
			in.response = slices.Insert(in.response, 0, edit)
		}
		c.Note(r.d, result.Converted, "shared.rules[].response_headers", "")
	}
}

// mapsPath reports whether the first route for a public path forwards it to the path of a worker's URL. If
// that changes the path, no other route may use the worker.
func (s *server) mapsPath(h *host, public, worker string) bool {
	u, err := url.Parse(worker)
	routes := slices.DeleteFunc(s.actionRules(h), func(r rule) bool { return r.act.kind != "route" })
	for _, r := range routes {
		if r, ok := r.narrowTo(match{prefix: public}); ok && err == nil {
			return strings.HasSuffix(strings.TrimRight(cmp.Or(r.act.replace, r.base()), "/"), strings.TrimRight(u.Path, "/")) &&
				(r.act.replace == "" || !slices.ContainsFunc(routes, func(o rule) bool { return o.act.balancer == r.act.balancer && o.from != r.from }))
		}
	}
	return len(routes) == 0
}

// urlPattern returns a regular expression for the URLs that start with a worker's or balancer's URL.
func (s *server) urlPattern(h *host, text string) string {
	all := []string{regexp.QuoteMeta(text)}
	for _, p := range s.balancers {
		sharesHost := h == s.main || p.host == h || p.host == s.main
		if rest, ok := strings.CutPrefix(text, "balancer://"+p.name); ok && !p.direct && sharesHost {
			for _, m := range p.members {
				all = append(all, regexp.QuoteMeta(m.url+strings.TrimRight(p.base, "/")+rest))
			}
		}
	}
	return "^(?:" + strings.Join(all[min(1, len(all)-1):], "|") + ")"
}

// reversesURL reports whether rewrite_response handles redirects to a worker's URL.
func (s *server) reversesURL(h *host, worker string) bool {
	u, err := url.Parse(worker)
	namesServer := err == nil && u.Host != "" && !strings.EqualFold(u.Scheme, "balancer")
	if !namesServer || s.cluster {
		return true // registered workers can have addresses that the configuration does not list
	}
	if slices.ContainsFunc(s.balancers, func(p *balancer) bool { return p.hasURL(worker) }) {
		return true
	}
	isOwnName := slices.Contains(h.names, strings.ToLower(u.Hostname()))
	dropsTLS := h.tls.on != nil && strings.EqualFold(u.Scheme, "http")
	return isOwnName && !dropsTLS
}

// canonicalAddress returns the HOST:PORT of u, with all loopback addresses replaced by localhost.
func canonicalAddress(u *url.URL) string {
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
		host = "localhost"
	}
	if port == "" {
		port = "80"
		if strings.EqualFold(u.Scheme, "https") {
			port = "443"
		}
	}
	return net.JoinHostPort(host, port)
}
