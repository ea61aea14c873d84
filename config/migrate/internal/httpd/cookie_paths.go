package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts ProxyPassReverseCookiePath. httpd compares the path that the worker has sent,
// but an edit sees what rewrite_response has made of it, which differs from route to route.

// A cookieEdit replaces the cookie paths that start with a text.
type cookieEdit struct {
	in    *section
	when  match
	start string
}

// convertCookiePath adds the edits and the report entry of a ProxyPassReverseCookiePath.
func (c *converter) convertCookiePath(s *server, r reverseDirective) {
	const key = "shared.rules[].response_headers"
	if s.isCookiePathHidden(r) {
		c.Note(r.d, result.Needless, "", "an earlier ProxyPassReverseCookiePath takes precedence, in httpd too")
		return
	}
	edits := s.cookieEditsOf(r)
	if edits == nil {
		c.Note(r.d, result.Converted, "shared.rules[].rewrite_response", "Location headers and cookie paths are rewritten")
		return
	}
	if problem := s.findCookieConflict(r, edits); problem != "" {
		c.Note(r.d, result.Manual, key, problem)
		return
	}
	for _, e := range edits {
		change := headerChange{
			from: r.d.Where(), action: "edit", name: "Set-Cookie", when: e.when,
			regex: `(;\s*(?i:path)=)` + regexp.QuoteMeta(e.start) + "[^;]*",
			value: "$1" + strings.ReplaceAll(r.d.Arg(1), "$", "$$"),
		}
		e.in.response = slices.Insert(e.in.response, 0, change)
	}
	c.Note(r.d, result.Converted, key, "")
}

// isCookiePathHidden reports whether an earlier directive of the same section matches all cookie paths of r.
func (s *server) isCookiePathHidden(r reverseDirective) bool {
	earlier := s.reverseDirectives[:slices.Index(s.reverseDirectives, r)]
	return slices.ContainsFunc(earlier, func(o reverseDirective) bool {
		sharesSection := o.host == r.host && o.in == r.in
		return sharesSection && o.d.Is("ProxyPassReverseCookiePath") && strings.HasPrefix(r.d.Arg(0), o.d.Arg(0))
	})
}

// requests returns the requests to which the directive applies within its host.
func (r reverseDirective) requests() []match { return cmp.Or(r.in, r.host.top).where }

// cookieEditsOf returns the edits that a directive needs in addition to rewrite_response.
func (s *server) cookieEditsOf(r reverseDirective) (edits []cookieEdit) {
	from := r.d.Arg(0)
	// One edit can serve all routes that leave the path unchanged, unless it would also change the
	// responses of mod_jk's workers.
	canShare := !s.anyHost(r.host, func(h *host) bool { return h.mounts != nil })
	needsShared := canShare && s.cluster
	for _, h := range s.hostsInheriting(r.host) {
		for _, route := range s.proxyRoutesWithin(h, r.requests()) {
			for _, start := range route.unmappedCookiePaths(r) {
				if start == from && canShare {
					needsShared = true
					continue
				}
				for _, when := range route.handled {
					edits = append(edits, cookieEdit{h.top, when, start})
				}
			}
		}
	}
	if needsShared {
		edits = append(edits, cookieEdit{cmp.Or(r.in, r.host.top), everything, from})
	}
	return edits
}

// A proxyRoute is a route of mod_proxy, with the requests that no earlier one takes from it.
type proxyRoute struct {
	rule
	handled []match
}

// proxyRoutesWithin returns the routes of a host that handle some of the requests. It omits those of
// mod_jk, whose responses mod_proxy's directives do not change.
func (s *server) proxyRoutesWithin(h *host, requests []match) (routes []proxyRoute) {
	var earlier []match
	for _, route := range s.reachableActions(h) {
		isMount := slices.ContainsFunc(h.mounts, func(m rule) bool { return m.from == route.from })
		if route.act.kind != "route" || isMount {
			continue
		}
		remaining := without([]match{route.match}, earlier)
		earlier = append(earlier, route.match)
		if handled := intersectAll(remaining, requests); handled != nil {
			routes = append(routes, proxyRoute{route, handled})
		}
	}
	return routes
}

// unmappedCookiePaths returns how the directive's cookie paths start after the route's
// rewrite_response, except for those that rewrite_response has already mapped to the directive's target.
func (r *rule) unmappedCookiePaths(directive reverseDirective) []string {
	from, to := directive.d.Arg(0), directive.d.Arg(1)
	isMapped := func(start string) bool {
		return start != from && strings.TrimRight(start, "/") == strings.TrimRight(to, "/")
	}
	return slices.DeleteFunc(r.rewrittenCookiePaths(from), isMapped)
}

// rewrittenCookiePaths returns how the cookie paths that start with a text start after the route's
// rewrite_response.
func (r *rule) rewrittenCookiePaths(start string) []string {
	worker := strings.TrimRight(r.act.replace, "/")
	public := strings.TrimRight(r.prefix, "/")
	keepsPaths := r.act.replace == "" || r.act.rewrite == "false" || r.path != ""
	switch {
	case keepsPaths || start == "/":
		return []string{start}
	case ruletext.Within(start, cmp.Or(worker, "/")):
		return []string{cmp.Or(public+strings.TrimPrefix(start, worker), "/")}
	case strings.HasPrefix(worker, start):
		return []string{start, cmp.Or(public, "/")}
	default:
		return []string{start}
	}
}

// findCookieConflict returns why the edits of a directive would also change other cookies, or "".
// httpd applies only the first matching directive, but every edit sees the result of the previous one.
func (s *server) findCookieConflict(r reverseDirective, edits []cookieEdit) string {
	const remedy = ": add an edit of Set-Cookie to the rule of each route that needs one"
	from, to := r.d.Arg(0), r.d.Arg(1)
	if from != "/" && slices.ContainsFunc(edits, func(e cookieEdit) bool { return e.start == "/" }) {
		return "a route maps this path to /, so an edit would change all its cookies" + remedy
	}
	for _, other := range s.reverseDirectives {
		sharesHost := other.host == r.host || other.host == s.main || r.host == s.main
		hasOtherTarget := other.d.Is("ProxyPassReverseCookiePath") && other.d.Arg(1) != to
		if !hasOtherTarget || !sharesHost || s.isCookiePathHidden(other) {
			continue
		}
		sharedRequests := intersectAll(r.requests(), other.requests())
		changesOthers := func(e cookieEdit) bool {
			matchesItsCookies := !areDisjoint(from, other.d.Arg(0)) || strings.HasPrefix(other.d.Arg(1), e.start)
			return matchesItsCookies && slices.ContainsFunc(sharedRequests, e.when.overlaps)
		}
		if slices.ContainsFunc(edits, changesOthers) {
			return "an edit would also change the cookies of " + other.d.Where() + ", but httpd applied only the first directive that matched" + remedy
		}
	}
	return ""
}
