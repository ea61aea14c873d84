package httpd

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// ProxyPassReverse and ProxyPassReverseCookiePath. quorate leads back by itself what a worker says of its own address, and of
// the path that it was asked for. What else such a line asks for is lost.

// reversed is such a line, until all rules are known.
type reversed struct {
	d    *source.Directive
	host *host
	in   *section // the Location that contains it, or nil
}

func reverse(w *walk, d *source.Directive, s scope) {
	r := reversed{d: d, host: s.host}
	if s.located {
		r.in = s.in
	}
	w.s.reversed = append(w.s.reversed, r)
	s.host.reversed = append(s.host.reversed, r)
}

// rewritesResponses reports whether a route should have its responses rewritten. httpd does that only for a
// ProxyPassReverse or ProxyPassReverseCookiePath. The default is kept where it makes no difference: the path stays the
// same, and no HTTP worker is configured whose address could appear in a response.
func (s *server) rewritesResponses(h *host, route *rule, replaces bool) bool {
	pool := route.act.target.pool
	if !replaces && !slices.ContainsFunc(pool.members, func(m *member) bool { return strings.HasPrefix(m.url, "http") }) {
		return true
	}
	applies := func(r reversed) bool { return r.appliesTo(route, replaces) }
	return slices.ContainsFunc(h.reversed, applies) || slices.ContainsFunc(s.main.reversed, applies)
}

// appliesTo reports whether the directive is meant for the responses of a route.
func (r reversed) appliesTo(route *rule, replaces bool) bool {
	if r.in != nil && len(r.in.narrowed(route.match)) == 0 {
		return false
	}
	prefix := strings.TrimRight(route.path+route.prefix, "/*")
	if r.d.Is("ProxyPassReverseCookiePath") {
		return replaces && ruletemplate.Within(r.d.Arg(1), prefix)
	}
	if r.in != nil {
		return true
	}
	public := strings.TrimRight(r.d.Arg(0), "/")
	return public == prefix || route.act.target.pool.hasURL(r.d.Arg(1)) && (!replaces || ruletemplate.Within(prefix, public))
}

// hasURL reports whether a URL refers to the balancer or to one of its members.
func (p *pool) hasURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	if strings.EqualFold(u.Scheme, "balancer") {
		return strings.EqualFold(u.Host, p.name)
	}
	return slices.ContainsFunc(p.members, func(m *member) bool {
		own, err := url.Parse(m.url)
		return err == nil && plainAddress(own) == plainAddress(u)
	})
}

// protectRewriting sets rewrite_response: true on the routes that precede one with false. Each key is taken from the
// first matching rule that has it, so they would otherwise inherit the later value.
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

// leadsBack reports what becomes of these lines.
func (c *converter) leadsBack(s *server) {
	for _, r := range s.reversed {
		why := ""
		if r.d.Is("ProxyPassReverse") {
			why = s.foreign(r.host, r.d.Args)
		} else {
			why = s.otherPath(r.host, r.d.Arg(0), r.d.Arg(1))
		}
		if why != "" {
			c.Note(r.d, result.Manual, "", why)
			continue
		}
		c.Note(r.d, result.Converted, "shared.rules[].rewrite_response", "Location headers and cookie paths are rewritten")
	}
}

// foreign says why redirects to the address of a ProxyPassReverse reach users as they are; "" if they do not.
func (s *server) foreign(h *host, args []string) string {
	to := ""
	for _, a := range args {
		if strings.Contains(a, "://") {
			to = a
		}
	}
	u, err := url.Parse(to)
	if err != nil || u.Host == "" || s.cluster || strings.EqualFold(u.Scheme, "balancer") {
		return "" // mod_cluster's workers have addresses that no line names
	}
	if slices.ContainsFunc(s.pools, func(p *pool) bool { return p.hasURL(to) }) {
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

// plainAddress is HOST:PORT, the same for all names of this machine.
func plainAddress(u *url.URL) string {
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if ip := net.ParseIP(host); ip != nil && ip.IsLoopback() {
		host = "localhost"
	}
	if port == "" {
		port = map[bool]string{true: "443", false: "80"}[strings.EqualFold(u.Scheme, "https")]
	}
	return net.JoinHostPort(host, port)
}

// otherPath says why cookies with the path from do not get the path to; "" if they do.
func (s *server) otherPath(h *host, from, to string) string {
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
