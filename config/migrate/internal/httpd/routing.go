package httpd

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the directives that route a request: ProxyPass, Redirect and SetHandler.

// handleProxyPass converts ProxyPass and ProxyPassMatch.
func handleProxyPass(w *walker, d *source.Directive, s scope) {
	const key = "shared.rules"
	where, p, args := s.section.where, &pattern{}, d.Args
	isRegex := d.Is("ProxyPassMatch")
	if d.Arg(0) == "~" {
		isRegex, args = true, args[1:]
	}
	caveat := ""
	if !s.inLocation {
		if len(args) < 2 {
			w.invalidValue(d, "a path followed by a target URL")
			return
		}
		from := args[0]
		args = args[1:]
		where = []match{{prefix: from}}
		if isRegex {
			known, ok := readPattern(from)
			ok = ok && len(known.except) == 0
			if args[0] == "!" {
				known, caveat, ok = readDenyPattern(from, ok)
			}
			if !ok {
				w.conv.Note(d, result.Manual, key, cmp.Or(caveat, notePatternUnsupported))
				return
			}
			p, where = &known, known.matches()
		}
	}
	if len(args) == 0 {
		w.invalidValue(d, "a target URL")
		return
	}
	list := &s.host.proxies
	switch {
	case s.inLocation:
		list = &s.section.actions
	case d.Mount:
		list = &s.host.mounts
	}
	add := func(m match, a action) {
		*list = append(*list, rule{from: d.Where(), match: m, key: keyAction, act: &a})
	}
	if args[0] == "!" {
		for _, m := range where {
			add(m, action{kind: "decline"})
		}
		w.noteRule(d, "these paths receive 404, unless a Redirect matches", caveat)
		return
	}
	var t *target
	var notes []string
	problem := ""
	for _, m := range where {
		to, more := args[0], ""
		if strings.Contains(to, "$") {
			keep, ok := false, false
			if to, keep, ok = p.expandTarget(to, m); !ok || !keep && m.path == "" {
				problem = "rules can forward the path unchanged or replace its prefix, but cannot rewrite it in other ways"
			}
		} else if isRegex || s.section.isRegex { // for a regex without backreferences, httpd appends the whole request path
			more = m.path + strings.TrimSuffix(m.prefix, "*")
		}
		if problem == "" {
			t, problem = w.parseTarget(d, to)
		}
		if problem != "" {
			add(m, action{kind: "reject"})
			continue
		}
		if from := m.prefix; strings.HasSuffix(from, "/") && p.re == nil && t.path != "" && !strings.HasSuffix(t.path, "/") {
			notes = append(notes, "the trailing slashes differ: httpd mapped "+from+"x to "+t.path+"x, which is rarely intended; quorate maps it to "+t.path+"/x")
		}
		r := rule{from: d.Where(), match: m, key: keyAction}
		w.setRoute(&r, t, more)
		*list = append(*list, r)
	}
	switch {
	case problem != "":
		w.conv.Note(d, result.Manual, key, "these requests now receive 404: "+problem)
	case notes != nil:
		w.applyProxyParams(t, d, args[1:], s)
		w.conv.Note(d, result.Manual, key, notes[0])
	case t == nil: // the enclosing section matches no request
		w.conv.Note(d, result.Needless, "", "")
	default:
		w.conv.Note(d, result.Converted, key, strings.Join(w.applyProxyParams(t, d, args[1:], s), "; "))
	}
}

// readDenyPattern parses a pattern whose paths must not reach a worker. If rules cannot express the
// pattern exactly, all paths with the same prefix are denied instead, and the returned caveat
// describes the difference. It returns false if the pattern has no usable prefix.
func readDenyPattern(text string, exact bool) (p pattern, caveat string, ok bool) {
	if p, ok = readPattern(text); !exact {
		p, caveat, ok = widenPattern(text)
	}
	switch {
	case !ok:
		caveat = result.RestrictionLost + notePatternUnsupported
	case strings.Contains(text, "(?i)"):
		caveat = noteCaseSensitive
	}
	return p, caveat, ok
}

// noteRule reports a directive as converted to a rule, or as a manual step if caveat is not empty.
func (w *walker) noteRule(d *source.Directive, note, caveat string) {
	if caveat != "" {
		w.conv.Note(d, result.Manual, "shared.rules", caveat)
		return
	}
	w.conv.Note(d, result.Converted, "shared.rules", note)
}

// setRoute makes r forward to the target t, appending the more argument to the target's path. A
// prefix that ends within a path segment, such as /shop*, is kept only if the path stays the same,
// because replace_prefix works on whole segments.
func (w *walker) setRoute(r *rule, t *target, more string) {
	t = t.withSubpath(more)
	r.act = &action{kind: "route", target: t}
	begin, partial := strings.CutSuffix(r.prefix, "*")
	switch {
	case !partial:
	case strings.HasSuffix(begin, "/"):
		r.prefix = begin
	case strings.TrimRight(t.path, "/") == begin || t.path == "" && len(t.balancer.members) == 0:
		r.act.partial = true
		t.balancer.paths = append(t.balancer.paths, path.Dir(begin))
	default:
		w.server.toWholeSegments(r)
	}
}

// toWholeSegments narrows the prefix of a route from /shop* to /shop, and remembers that for the report.
func (s *server) toWholeSegments(r *rule) {
	r.prefix = strings.TrimSuffix(r.prefix, "*")
	s.narrowedRoutes = append(s.narrowedRoutes, *r)
}

// reportNarrowedRoutes reports a manual step for each route whose prefix was narrowed by
// toWholeSegments.
func (c *converter) reportNarrowedRoutes(s *server) {
	for _, r := range s.narrowedRoutes {
		c.MarkManual(r.from, "matches "+r.prefix+" and the paths below it, but no longer "+r.prefix+"x, because replace_prefix needs whole path segments: add rules for the other paths")
	}
}

// withSubpath returns a copy of t with the given suffix appended to its path, and adds the
// resulting path to the balancer's paths.
func (t *target) withSubpath(more string) *target {
	u := *t
	if more != "" {
		u.path = strings.TrimRight(u.path, "/") + more
	}
	u.balancer.paths = append(u.balancer.paths, cmp.Or(u.path, "/"))
	return &u
}

// applyProxyParams applies the parameters of a ProxyPass to its balancer or its single worker, and
// returns notes for the report.
func (w *walker) applyProxyParams(t *target, d *source.Directive, params []string, s scope) (notes []string) {
	w.checkParams(d, params)
	if t.balancer.listed || len(t.balancer.members) == 0 {
		return t.balancer.applyParams(d, params)
	}
	m := t.balancer.members[0]
	w.applyMemberParams(m, params, s)
	return m.notes
}

// handleRedirect converts Redirect, RedirectPermanent, RedirectTemp and RedirectMatch.
func handleRedirect(w *walker, d *source.Directive, s scope) {
	const key = "shared.rules"
	status, args := "302", d.Args
	if d.Is("RedirectPermanent") {
		status = "301"
	}
	if len(args) > 0 && !d.Is("RedirectPermanent") && !d.Is("RedirectTemp") {
		if known, ok := parseStatus(args[0]); ok {
			status, args = known, args[1:]
		}
	}
	where, p := s.section.where, &pattern{}
	away, all, caveat := status[0] == '3', false, ""
	if len(args) > 1 || !away && len(args) == 1 { // the directive has a URL path argument
		where, all = []match{{prefix: args[0]}}, true
		if d.Is("RedirectMatch") {
			known, ok := readPattern(args[0])
			if status >= "400" {
				known, caveat, ok = readDenyPattern(args[0], ok)
			}
			if !ok {
				w.deferred = append(w.deferred, func() { w.reportUnconvertedRedirect(d, s, cmp.Or(caveat, notePatternUnsupported)) })
				return
			}
			p, where, all = &known, known.matches(), false
		}
		args = args[1:]
	}
	if away && len(args) == 0 {
		w.invalidValue(d, "a target URL")
		return
	}
	list := &s.host.redirects
	if s.inLocation {
		list = &s.section.actions
	}
	for _, m := range where {
		r := rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", status: status}, except: p.except}
		if away {
			to, keep, ok := p.expandTarget(args[0], m)
			if to = withRootPath(to); !ok || !isRedirectTarget(to) || !isRedirectStatus(status) {
				w.conv.Note(d, result.Manual, key, "a rule can only use a fixed target, optionally followed by the rest of the path")
				return
			}
			w.setRedirect(&r, status, to, all || keep)
		}
		*list = append(*list, r)
	}
	if caveat != "" {
		w.deferred = append(w.deferred, func() { w.reportUnconvertedRedirect(d, s, caveat) })
		return
	}
	w.conv.Note(d, result.Converted, key, "")
}

// expandTarget is like expand, but does not add a trailing slash that httpd would not add: with the
// pattern "^/a(.*)$" and the target /b$1, /a maps to /b and not to /b/.
func (p *pattern) expandTarget(template string, m match) (to string, keep, ok bool) {
	to, keep, ok = p.expand(template, m)
	if strings.Contains(to, "#") && keep {
		return to, keep, false // a rule cannot append the rest of the path to a fragment
	}
	begin := strings.TrimSuffix(m.prefix, "*")
	if !keep || begin == "" || strings.HasSuffix(begin, "/") {
		return to, keep, ok
	}
	address, query, own := strings.Cut(to, "?")
	one, _, _ := p.expand(template, match{path: begin})
	if one, _, _ = strings.Cut(one, "?"); one+"/" == address {
		to = one
		if own {
			to += "?" + query
		}
	}
	return to, keep, ok
}

// setRedirect makes r a redirect. If the keep argument is true, the rest of the request path is
// appended to the target, which requires a prefix of whole path segments.
func (w *walker) setRedirect(r *rule, status, to string, keep bool) {
	address, query, own := strings.Cut(to, "?")
	keep = keep || r.path != "" && !own
	switch {
	case keep:
		begin, part := strings.CutSuffix(r.prefix, "*")
		if r.prefix = begin; part && path.Ext(begin) == "" {
			w.conv.Warn("a redirect that keeps the rest of the path matches %s and the paths below it, but no longer %s.html: %s", begin, begin, r.from)
		}
	case own && query == "":
		to = address
	case !own:
		w.conv.Warn("a redirect from a path prefix to a fixed URL drops the query string: %s", r.from)
	}
	r.act = &action{kind: "redirect", status: status, to: to, keep: keep}
}

// reportUnconvertedRedirect reports a RedirectMatch that rules cannot express. The directive is
// reported as not needed if a ProxyPass takes precedence for all paths, which is the usual case.
func (w *walker) reportUnconvertedRedirect(d *source.Directive, s scope, why string) {
	if s.inLocation || w.servesFiles(s) {
		w.conv.Note(d, result.Manual, "shared.rules", why)
		return
	}
	w.conv.Note(d, result.Needless, "", "a ProxyPass takes precedence for these paths")
}

// withRootPath appends "/" to a URL that has neither a path nor a query.
func withRootPath(to string) string {
	if _, rest, ok := strings.Cut(to, "://"); ok && rest != "" && !strings.ContainsAny(rest, "/?") {
		return to + "/"
	}
	return to
}

// isRedirectTarget reports whether a string is valid as the redirect target of a rule: an absolute
// path, or an http or https URL.
func isRedirectTarget(to string) bool {
	u, err := url.Parse(to)
	if err != nil || u.User != nil || strings.ContainsFunc(to, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return false
	}
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" || strings.HasPrefix(to, "/") && !strings.ContainsAny(strings.Replace(to, "?", "", 1), `?#\`)
}

// isRedirectStatus reports whether rules support status for redirects.
func isRedirectStatus(status string) bool {
	return slices.Contains([]string{"301", "302", "303", "307", "308"}, status)
}

// parseStatus parses the status argument of Redirect or the value of the R flag of a RewriteRule.
func parseStatus(word string) (string, bool) {
	if s, ok := map[string]string{"permanent": "301", "temp": "302", "seeother": "303", "gone": "410"}[strings.ToLower(word)]; ok {
		return s, true
	}
	n, err := strconv.Atoi(word)
	return word, err == nil && n >= 100 && n <= 599
}

// handleSetHandler converts SetHandler. With any handler other than a proxy handler, httpd
// generated the response itself, so quorate rejects those requests.
func handleSetHandler(w *walker, d *source.Directive, s scope) {
	to, proxied := strings.CutPrefix(d.Arg(0), "proxy:")
	manager := strings.EqualFold(d.Arg(0), "mod_cluster-manager")
	switch {
	case proxied && s.inLocation:
		w.server.handlerProxies = append(w.server.handlerProxies, s.host)
		handleProxyPass(w, &source.Directive{File: d.File, Line: d.Line, Name: "ProxyPass", Args: []string{to}, From: d}, s)
		return
	case strings.EqualFold(d.Arg(0), "none"):
		w.conv.Note(d, result.Needless, "", "")
		return
	case !s.inLocation && !manager:
		w.conv.Note(d, result.Manual, "", "an httpd module handled these requests")
		return
	}
	if s.inLocation {
		for _, m := range s.section.where {
			s.section.actions = append(s.section.actions, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}})
		}
	}
	if manager {
		w.server.hasManagerPage = true
		w.conv.Note(d, result.Converted, "admin.manager.enabled", "served on admin.address at /mod_cluster-manager")
		return
	}
	switch {
	case source.OneOf(d.Arg(0), "server-status server-info balancer-manager ldap-status md-status http2-status"):
		w.conv.Warn(result.StatusPagesRemoved)
		w.conv.Note(d, result.Needless, "", "use quorate status, quorate workers and the metrics instead")
	case forwardingHandler(d.Arg(0)):
		w.conv.Note(d, result.Manual, "shared.rules", "these requests now receive 404: replace this directive with JkMount PATH|/* WORKER and convert again")
	default:
		w.conv.Note(d, result.Manual, "shared.rules", "these requests now receive 404: an httpd module handled them")
	}
}

// proxiesOf returns the ProxyPass rules that apply to a host. A virtual host inherits those of the
// main server, unless both the virtual host and the main server have ProxyPassInherit Off.
func (s *server) proxiesOf(h *host) []rule {
	if h == s.main || h.ownProxiesOnly && s.main.ownProxiesOnly {
		return h.proxies
	}
	return slices.Concat(s.main.proxies, h.proxies)
}

// rewritesOf returns the mod_rewrite rules that apply to a host. They include the reject rules from
// sections (host.refusals), which also apply to requests that a RewriteRule forwards. Every virtual
// host inherits those reject rules from the main server.
func (s *server) rewritesOf(h *host) []rule {
	all, refusals := h.rewriteRules, h.refusals
	if h != s.main {
		refusals = slices.Concat(h.refusals, s.main.refusals)
		switch {
		case h.inheritsFirst || s.main.inheritsFirst:
			all = slices.Concat(s.main.rewriteRules, all)
		case h.inherits || s.main.inherits:
			all = slices.Concat(all, s.main.rewriteRules)
		}
	}
	at := slices.IndexFunc(all, func(r rule) bool { return r.act != nil && r.act.target != nil })
	if at < 0 {
		at = len(all)
	}
	return slices.Concat(all[:at], refusals, all[at:])
}

// actionRules returns the routing, redirect and reject rules of a virtual host in httpd's order of
// precedence: mod_rewrite, <Location> sections, mod_proxy, mod_alias, mod_jk and finally local
// files.
func (s *server) actionRules(h *host) []rule {
	owners := []*host{h, s.main}
	if h == s.main {
		owners = owners[:1]
	}
	var located, later, unmounted []rule
	for _, of := range owners {
		for _, in := range slices.Backward(of.locations) {
			located = append(located, in.actions...)
		}
		later, unmounted = append(later, of.redirects...), append(unmounted, of.unmounted...)
	}
	missing := &action{kind: "reject", afterAccessCheck: true}
	if h.mounts != nil {
		later = append(later, unmounted...)
	}
	for _, r := range s.resolveTargets(h, h.mounts) {
		if r.act.kind == "decline" {
			r.act = missing
		}
		later = append(later, r)
	}
	nowhere := rule{match: match{prefix: "/"}, key: keyAction, act: missing}
	all := s.rewritesOf(h)
	for _, r := range append(located, s.proxiesOf(h)...) {
		if r.act == nil || r.act.kind != "decline" {
			all = append(all, r)
			continue
		}
		for _, l := range append(later[:len(later):len(later)], nowhere) {
			if n, ok := l.narrowTo(r.match); ok {
				if l.from == "" {
					n.from = r.from
				}
				all = append(all, n)
			}
		}
	}
	return s.resolveTargets(h, s.applyAccessToNotFound(h, append(append(all, later...), s.defaultRule(h))))
}

// resolveTargets returns a copy of rules in which each target is replaced by a balancer and a
// replacement prefix.
func (s *server) resolveTargets(h *host, rules []rule) []rule {
	rules = slices.Clone(rules)
	for i, r := range rules {
		if r.act == nil || r.act.target == nil {
			continue
		}
		a := action{kind: "route", partial: r.act.partial}
		a.balancer, a.replace = r.act.target.resolve(r.path + strings.TrimSuffix(r.prefix, "*"))
		if !s.rewritesResponses(h, &r, a.replace != "") {
			a.rewrite = "false"
		}
		if rules[i].act = &a; a.partial && a.replace != "" {
			s.toWholeSegments(&rules[i])
		}
	}
	return rules
}

// applyAccessToNotFound splits rules that respond with 404, so that denied clients receive 403
// instead. httpd checks access before it looks for a file.
func (s *server) applyAccessToNotFound(h *host, all []rule) (out []rule) {
	sections := s.sectionsInMergeOrder(h)
	for _, r := range all {
		if r.act == nil || !r.act.afterAccessCheck {
			out = append(out, r)
			continue
		}
		missing := action{kind: "reject"}
		r.act = &missing
		if from, alone := allowedNetworks(sections, &r.match); alone && !from.IsAll() {
			if len(from) > 0 {
				some := r
				some.clients = from
				out = append(out, some)
			}
			r.act = &action{kind: "reject", status: "403"}
		}
		out = append(out, r)
	}
	return out
}

// defaultRule returns the rule for the requests of a virtual host that no other rule matches. With
// mod_cluster, they are routed by the contexts that the workers registered.
func (s *server) defaultRule(h *host) rule {
	r := rule{match: match{prefix: "/"}, key: keyAction, act: &action{kind: "route"}}
	leads := func(p *balancer) bool { return len(p.paths) > 0 }
	switch {
	case s.createBalancers != nil && s.createBalancers.Arg(0) == "1":
		r.act.kind, r.act.afterAccessCheck, r.from = "reject", true, s.createBalancers.Where()+": paths without a ProxyPass are not routed"
	case !s.cluster && slices.ContainsFunc(s.balancers, leads):
		r.act.kind, r.act.afterAccessCheck = "reject", true
		if h.d != nil {
			r.from = h.d.Where() + ": this virtual host forwarded no other paths"
		}
	case s.cluster && h != s.main && len(h.proxies)+len(h.mounts) == 0 && slices.ContainsFunc(s.hosts, func(o *host) bool { return o.hasProxyPass }) &&
		(s.createBalancers == nil || s.createBalancers.Arg(0) != "0"):
		r.act.kind, r.act.afterAccessCheck, r.from = "reject", true, h.d.Where()+": mod_cluster created no balancer for this virtual host, because it has no ProxyPass"
	case s.cluster && slices.ContainsFunc(s.balancers, func(p *balancer) bool { return leads(p) && len(p.members) > 0 }):
		r.act.balancer = cmp.Or(s.defaultBalancer, "mycluster") // use only mod_cluster's balancer, so that static workers do not get these requests
	}
	return r
}
