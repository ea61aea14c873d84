package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the directives that route a request: ProxyPass, Redirect and SetHandler.

// handleProxyPass converts ProxyPass and ProxyPassMatch.
func handleProxyPass(w *walker, d *source.Directive, s scope) outcome {
	const key = "shared.rules"
	where := s.section.where
	p := s.section.pattern
	args := d.Args
	caveat := ""
	isRegex := d.Is("ProxyPassMatch")
	if d.Arg(0) == "~" {
		isRegex, args = true, args[1:]
	}
	if !s.inLocation {
		if len(args) < 2 {
			return invalid("a path followed by a target URL")
		}
		isAsWritten := d.From == nil && !d.Mount && len(d.Unknown) == 0
		if !isRegex && isAsWritten && looksLikePattern(args[0]) {
			return w.convertLiteralPattern(d, s)
		}
		ok := true
		p = pattern{prefix: args[0]}
		if isRegex {
			p, caveat, ok = readActionPattern(args[0], args[1] == "!")
		}
		if !ok {
			return omitted(key, caveat, args[1] == "!")
		}
		where, args = p.matches(), args[1:]
	}
	if len(args) == 0 {
		return invalid("a target URL")
	}
	list := &s.host.proxies
	switch {
	case s.section.misreadByProxyPass && d.Is("ProxyPass") && d.From == nil, s.inLocation && isRegex && p.re == nil:
		return opened(key, "httpd reads this section's path differently for this directive: move it out of the section and convert again")
	case s.inLocation: // replaces an earlier ProxyPass in this section
		list = &s.section.actions
		*list = slices.DeleteFunc(*list, func(r rule) bool { return d.From == nil && (r.act.kind == "decline" || r.act.target != nil) })
	case d.Mount:
		list = &s.host.mounts
	}
	add := func(m match, a action) {
		*list = append(*list, rule{from: d.Where(), match: m, key: keyAction, act: &a})
	}
	if args[0] == "!" {
		if i := slices.IndexFunc(*list, func(r rule) bool { return r.forwardsAll(where) }); i >= 0 && !s.inLocation && !d.Mount {
			return w.reportShadowedExclusion(d, (*list)[i])
		}
		kind := "decline"
		if caveat != "" { // do not serve files that a worker hid
			kind = "reject"
		}
		for _, m := range withinMount(d, where) {
			add(m, action{kind: kind})
		}
		return w.later(d, func() outcome { return w.reportExclusion(d, s, where, caveat) })
	}
	if slices.Contains(args, "nocanon") {
		w.server.nocanon = append(w.server.nocanon, d.Where())
	}
	var t *target
	var notes []string
	problem, to := "", p.toTemplate(args[0], nil)
	if p.re != nil && !strings.Contains(args[0], "$") { // for a regex without backreferences, httpd appends the whole request path
		to = strings.TrimRight(to, "/") + wholePath
	}
	for _, m := range where {
		r := rule{from: d.Where(), match: m, key: keyAction}
		if p.re != nil {
			t, problem = w.setMappedRoute(&r, d, s.host, &p, to)
		} else {
			t, problem = w.parseTarget(d, s.host, args[0])
			if problem == "" {
				r.act = t.route()
			}
		}
		prefixHasSlash := p.re == nil && strings.HasSuffix(m.prefix, "/")
		prefixLacksSlash := p.re == nil && !prefixHasSlash
		lacksSlash := prefixHasSlash && strings.Count(args[0], "/") == 2 && d.From == nil
		if problem == "" && lacksSlash && w.server.cluster {
			problem = "the target lacks a final slash, so they fail with mod_cluster 1.3.20 and 2.0. To forward them, write " + args[0] + "/ and convert again"
		}
		if problem != "" {
			add(m, action{kind: "reject"})
			continue
		}
		if from := m.prefix; prefixHasSlash && t.path != "" && !strings.HasSuffix(t.path, "/") {
			notes = append(notes, "the trailing slashes differ: httpd mapped "+from+"x to "+t.path+"x, which is rarely intended; quorate maps it to "+t.path+"/x")
		} else if lacksSlash {
			w.conv.Warn("%s: the target lacks a final slash: httpd appended the paths below %s to its host name and failed, but quorate forwards them", d.Where(), from)
		} else if prefixLacksSlash && len(t.path) > 1 && strings.HasSuffix(t.path, "/") {
			w.conv.Warn("%s: the trailing slashes differ: workers receive %s as %s, without httpd's extra slash", d.Where(), from, strings.TrimSuffix(t.path, "/"))
		}
		*list = append(*list, r)
	}
	switch {
	case problem != "":
		return manual(key, "these requests now receive 404: "+problem)
	case notes != nil:
		w.applyProxyParams(t, d, args[1:], s)
		return manual(key, notes[0])
	case t == nil: // no request matches
		return needless("")
	default:
		return converted(key, strings.Join(w.applyProxyParams(t, d, args[1:], s), "; "))
	}
}

func looksLikePattern(path string) bool {
	return strings.HasPrefix(path, "^") || strings.Contains(path, "*")
}

// convertLiteralPattern converts a ProxyPass whose path has * or ^. httpd compares them literally, so no
// ordinary request matches, but the parameters still apply to the balancer.
func (w *walker) convertLiteralPattern(d *source.Directive, s scope) outcome {
	path, to := d.Arg(0), d.Arg(1)
	w.conv.Warn("%s: * and ^ are literal in a ProxyPass, in httpd too: if %s is meant as a pattern, use ProxyPassMatch and convert again", d.Where(), path)
	if to == "!" && strings.HasPrefix(path, "/") {
		where := matchWhen(pathPredicate("^" + regexp.QuoteMeta(path)))
		s.host.proxies = append(s.host.proxies, rule{from: d.Where(), match: where, key: keyAction, act: &action{kind: "decline"}})
		return converted("shared.rules", "excludes only paths with a literal *")
	}
	if name, ok := strings.CutPrefix(strings.ToLower(to), "balancer://"); ok {
		w.applyProxyParams(&target{balancer: w.server.balancerNamed(s.host, d, name)}, d, d.Args[2:], s)
	}
	return needless("matches only paths with a literal * or ^")
}

// forwardsAll reports whether r is a ProxyPass for all the given requests.
func (r *rule) forwardsAll(where []match) bool {
	return len(where) == 1 && r.act.target != nil && r.covers(&where[0])
}

func (w *walker) reportShadowedExclusion(d *source.Directive, earlier rule) outcome {
	w.conv.Warn("%s: this exclusion has no effect, in httpd either, because %s forwards these paths first", d.Where(), earlier.from)
	return needless("an earlier ProxyPass takes precedence")
}

// reportExclusion returns the outcome of an exclusion once the directives of the main server are known.
func (w *walker) reportExclusion(d *source.Directive, s scope, where []match, caveat string) outcome {
	all := w.server.proxiesOf(s.host)
	ofMain := all[:len(all)-len(s.host.proxies)]
	i := slices.IndexFunc(ofMain, func(r rule) bool { return slices.ContainsFunc(where, r.overlaps) })
	isShadowed := i >= 0 && ofMain[i].forwardsAll(where)
	if isShadowed && !s.inLocation && !d.Mount {
		return w.reportShadowedExclusion(d, ofMain[i])
	}
	w.warnOfBuiltInDocumentRoot(d, s)
	return ruleOutcome("these paths are not forwarded", caveat)
}

// readActionPattern parses the pattern of a directive, and reports whether a rule can be written.
// If the directive denies access and its pattern is unsupported, the rule applies to a superset of
// the paths. The note describes any problem.
func readActionPattern(text string, denies bool) (p pattern, note string, ok bool) {
	if p, note = readPattern(text); note == "" || !denies {
		return p, note, note == ""
	}
	if p.covers(&everything) {
		return p, note, false
	}
	return p, "the restriction now applies to more paths: " + note, true
}

// ruleOutcome reports a directive as converted to a rule, or as a manual step if caveat is not empty.
func ruleOutcome(note, caveat string) outcome {
	if caveat != "" {
		return manual("shared.rules", caveat)
	}
	return converted("shared.rules", note)
}

// setMappedRoute makes r forward to a URL that can refer to the groups of a pattern.
func (w *walker) setMappedRoute(r *rule, d *source.Directive, h *host, p *pattern, url string) (t *target, problem string) {
	url, keep := p.mapPrefix(url, r.match)
	fixed, _, dynamic := strings.Cut(url, "$")
	if dynamic && strings.Count(fixed, "/") < 3 && !p.startsWithSlash(url[len(fixed):]) {
		fixed = url // the reference is part of the address
	}
	t, problem = w.parseTarget(d, h, fixed)
	if problem != "" {
		return nil, problem
	}
	if dynamic || (!keep && r.path == "") {
		if strings.Count(fixed, "/") < 3 && dynamic {
			t.path = ""
		}
		t.template = cmp.Or(t.path+url[len(fixed):], "/")
		t.path = directoryOf(t.path)
		r.match = p.withCaptures(r.match, t.template)
	}
	r.act = t.route()
	return t, ""
}

// route returns the action that forwards to t, and adds the path of t to its balancer's paths.
func (t *target) route() *action {
	t.balancer.paths = append(t.balancer.paths, cmp.Or(t.path, "/"))
	return &action{kind: "route", target: t}
}

// applyProxyParams applies the parameters of a ProxyPass to its balancer or its single worker, and
// returns notes for the report.
func (w *walker) applyProxyParams(t *target, d *source.Directive, params []string, s scope) (notes []string) {
	w.checkParams(d, params)
	if !t.balancer.direct {
		return t.balancer.applyParams(d, params)
	}
	if slices.Contains(params, "nocanon") {
		w.conv.Warn("nocanon: quorate merges // in a path into /. If the workers need // (Nexus does, for URLs inside paths), set traffic.path.merge_slashes to false: %s", d.Where())
	}
	m, shared := s.host.defineWorker(t)
	if !shared {
		return w.applyDirectParams(d, t, m, params)
	}
	if slices.ContainsFunc(params, func(p string) bool { return strings.Contains(p, "=") }) {
		notes = append(notes, "the parameters have no effect, in httpd either, because those of "+m.d.Where()+" apply to this URL")
	}
	return append(notes, w.applyDirectParams(d, t, m, nil)...)
}

// handleRedirect converts Redirect, RedirectPermanent, RedirectTemp and RedirectMatch.
func handleRedirect(w *walker, d *source.Directive, s scope) outcome {
	const key = "shared.rules"
	status, args := "302", d.Args
	if known, ok := parseStatus(d.Arg(0)); d.Is("RedirectPermanent") {
		status = "301"
	} else if ok && !d.Is("RedirectTemp") {
		status, args = known, args[1:]
	}
	where := s.section.where
	list := &s.section.actions
	away := status[0] == '3'
	var p pattern
	keep, caveat := false, ""
	if len(args) > 1 || (!away && len(args) == 1) { // the directive has a URL path argument
		ok := true
		p = pattern{prefix: args[0]}
		keep = !d.Is("RedirectMatch")
		if !keep {
			p, caveat, ok = readActionPattern(args[0], status >= "400")
		}
		if !ok {
			return w.reportUnconvertedRedirect(d, s, omitted(key, caveat, status >= "400"))
		}
		where = p.matches()
		args = args[1:]
		list = &s.section.redirects
	}
	if away && len(args) == 0 {
		return invalid("a target URL")
	}
	redirectsDirectory := keep && away && strings.HasSuffix(p.prefix, "/")
	if redirectsDirectory && !strings.HasSuffix(args[0], "/") && !strings.Contains(args[0], "?") {
		why := "the trailing slashes differ: httpd redirected " + p.prefix + "x to " + args[0] + "x, which is rarely intended; quorate inserts a slash"
		if withRootPath(args[0]) == args[0] {
			caveat = why
		} else { // httpd's target had another host name
			w.conv.Warn("%s: %s", d.Where(), why)
		}
	}
	if !s.inLocation {
		list = &s.host.redirects
	} else if list == &s.section.actions { // replaces an earlier one in this section
		*list = slices.DeleteFunc(*list, func(r rule) bool { return r.act.late })
	}
	for _, m := range where {
		r := rule{from: d.Where(), match: m, key: keyAction, act: actionForStatus(status)}
		if away {
			if problem := r.setRedirect(&p, status, p.toTemplate(args[0], nil), keep); problem != "" {
				return manual(key, problem)
			}
		}
		r.act.late = list == &s.section.actions
		if list != &s.section.redirects {
			*list = append(*list, r)
			continue
		}
		for _, in := range s.section.where {
			if r, ok := r.narrowTo(in); ok {
				*list = append(*list, r)
			}
		}
	}
	if caveat != "" {
		return w.reportUnconvertedRedirect(d, s, omitted(key, caveat, status >= "400"))
	}
	return converted(key, "")
}

// setRedirect makes r a redirect to a template, or returns why that is impossible. If keep is true,
// the rest of the request path is appended. The request's query is kept unless the target has a ?.
func (r *rule) setRedirect(p *pattern, status, to string, keep bool) (problem string) {
	if !source.OneOf(status, "301 302 303 307 308") || strings.Contains(to, "%{") {
		return "rules do not support this status or the variables in this target"
	}
	to, query, own := strings.Cut(to, "?")
	if !keep {
		to, keep = p.mapPrefix(to, r.match)
	}
	to = withRootPath(to)
	if keep {
		r.match = r.inWholeSegments()
	}
	address, fragment, hasFragment := strings.Cut(to, "#")
	switch {
	case own && (keep || query != ""):
		to += "?" + query
	case own || keep:
	case hasFragment:
		to = address + "?$query#" + fragment
	case r.path != "":
		keep = true
	default:
		to += "?$query"
	}
	r.match = p.withCaptures(r.match, to)
	r.enableTemplate(to)
	r.act = &action{kind: "redirect", status: status, to: to, keep: keep}
	return ""
}

// enableTemplate adds a pattern if the target has variables, because only such rules expand them.
func (r *rule) enableTemplate(to string) {
	if strings.Contains(to, "$") && !slices.ContainsFunc(r.when, func(p predicate) bool { return p.captures }) {
		own := r.asPredicate()
		own.captures = true
		r.when = append(slices.Clip(r.when), own)
	}
}

// reportUnconvertedRedirect reports a RedirectMatch that rules cannot express. The directive is
// reported as not needed if a ProxyPass takes precedence for all paths, which is the usual case.
func (w *walker) reportUnconvertedRedirect(d *source.Directive, s scope, step outcome) outcome {
	return w.later(d, func() outcome {
		proxies := w.server.proxiesOf(s.host)
		if at := slices.IndexFunc(proxies, func(r rule) bool { return r.act.kind == "decline" || r.covers(&everything) }); s.inLocation || at < 0 || proxies[at].act.kind == "decline" {
			return step
		}
		return needless("a ProxyPass takes precedence for these paths")
	})
}

// withRootPath appends "/" to a URL that has no path.
func withRootPath(to string) string {
	_, rest, ok := strings.Cut(to, "://")
	if !ok || rest == "" {
		return to
	}
	mayHavePath := strings.Contains(rest, "/") || strings.Contains(rest, wholePath) || replaceGroups(rest, nil) != rest
	if !mayHavePath {
		return to + "/"
	}
	return to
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
func handleSetHandler(w *walker, d *source.Directive, s scope) outcome {
	to, proxied := strings.CutPrefix(d.Arg(0), "proxy:")
	manager := strings.EqualFold(d.Arg(0), "mod_cluster-manager")
	if !strings.EqualFold(d.Arg(0), "none") {
		w.server.handled = append(w.server.handled, s.section.where...)
	}
	switch {
	case proxied && s.inLocation:
		w.server.handlerProxies = append(w.server.handlerProxies, s.host)
		return handleProxyPass(w, &source.Directive{File: d.File, Line: d.Line, Name: "ProxyPass", Args: []string{to}, From: d}, s)
	case strings.EqualFold(d.Arg(0), "none"):
		return w.later(d, func() outcome {
			if slices.ContainsFunc(w.server.handled, func(m match) bool { return slices.ContainsFunc(s.section.where, m.overlaps) }) {
				return opened("shared.rules", "an exception to another SetHandler is not converted")
			}
			return needless("")
		})
	case !s.inLocation && !manager:
		return manual("", "an httpd module handled these requests")
	}
	if s.inLocation {
		for _, m := range s.section.where {
			s.section.actions = append(s.section.actions, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}})
		}
	}
	if manager {
		return converted("admin.manager.enabled", "the page moves to http://127.0.0.1:7302/mod_cluster-manager (admin.address): update scripts and bookmarks")
	}
	switch {
	case source.OneOf(d.Arg(0), "server-status server-info balancer-manager ldap-status md-status http2-status"):
		w.conv.Warn(result.StatusPagesRemoved)
		return needless("use quorate status, quorate workers and the metrics instead")
	case forwardingHandler(d.Arg(0)):
		return manual("shared.rules", "these requests now receive 404: replace this directive with JkMount PATH|/* WORKER and convert again")
	default:
		return manual("shared.rules", "these requests now receive 404: an httpd module handled them")
	}
}

// proxiesOf returns the ProxyPass rules that apply to a host. A virtual host inherits those of the
// main server, unless both the virtual host and the main server have ProxyPassInherit Off.
func (s *server) proxiesOf(h *host) []rule {
	if h == s.main || (h.ownProxiesOnly && s.main.ownProxiesOnly) {
		return h.proxies
	}
	return slices.Concat(s.main.proxies, h.proxies)
}

// rewritesOf returns the mod_rewrite rules that apply to a host. A rule that ends the processing
// without a change becomes an exception to the later ones.
func (s *server) rewritesOf(h *host) (all []rule) {
	if !isOn(cmp.Or(h.rewriteEngine, s.main.rewriteEngine)) || !h.configuresRewrite {
		return nil
	}
	var own []rule
	for _, o := range s.rewriteOrder(h) {
		own = append(own, o.rewriteRules...)
	}
	var exempt []match
	for _, r := range own {
		if r.act.kind == "decline" {
			exempt = append(exempt, r.match)
			continue
		}
		r.except = slices.Concat(r.except, exempt)
		all = append(all, r)
	}
	return all
}

// lateRules returns the rules of a host's sections that respond after a module has claimed a request.
func (s *server) lateRules(h *host) []rule {
	var methods, redirects, withPaths []rule
	var replaced []match
	for _, in := range slices.Backward(s.sectionsInMergeOrder(h)) {
		if d := in.methods; d != nil {
			allowed := []match{{prefix: "/", methods: withHead(d.Args)}}
			if strings.EqualFold(d.Arg(0), "reset") {
				allowed = []match{everything}
			}
			for _, m := range without(in.where, append(allowed, replaced...)) {
				methods = append(methods, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", status: "405"}})
			}
			replaced = append(replaced, in.where...)
		}
		redirects = append(redirects, slices.DeleteFunc(slices.Clone(in.actions), func(r rule) bool { return !r.act.late })...)
		withPaths = append(withPaths, in.redirects...)
	}
	return slices.Concat(methods, redirects, withPaths)
}

// withLateRules puts the late rules first, except where a rule in the list responds before httpd reaches them.
func withLateRules(late, list []rule) (all []rule) {
	responds := func(r rule) bool { return r.act.kind == "redirect" || r.act.status != "" }
	for _, l := range late {
		l.guarded = true
		end := 0
		for i, r := range list {
			if responds(r) && r.overlaps(l.match) {
				end = i + 1
			}
		}
		for _, r := range list[:end] {
			first, other := l, r
			if responds(r) {
				first, other = r, l
			}
			if first, ok := first.narrowTo(other.match); ok && !r.act.afterAccessCheck { // a handler runs after all redirects
				all = append(all, first)
			}
		}
		all = append(all, l)
	}
	return append(all, list...)
}

// actionRules returns the routing, redirect and reject rules of a virtual host in httpd's order of
// precedence: mod_rewrite, <Location> sections, mod_proxy, mod_cluster, mod_alias, mod_jk and
// finally local files.
func (s *server) actionRules(h *host) []rule {
	owners := slices.Compact([]*host{h, s.main})
	var redirects, unmounted, aliases []rule
	for _, of := range owners {
		redirects = append(redirects, of.redirects...)
		aliases = append(aliases, of.aliases...)
		if h.mounts != nil {
			unmounted = append(unmounted, of.unmounted...)
		}
	}
	if h.mounts != nil && s.scripts != nil { // AddHandler takes precedence over mod_jk
		unmounted = append(unmounted, rule{from: "AddHandler", match: matchWhen(hasOneOfExtensions(s.scripts)), key: keyAction, act: &action{kind: "reject"}})
	}
	documents := s.documentRule(h)
	mounts := replaceDeclined(s.resolveTargets(h, slices.Concat(unmounted, h.mounts)), append(slices.Clip(aliases), documents))
	late := s.lateRules(h)
	pathless := slices.DeleteFunc(slices.Clone(late), func(r rule) bool { return !r.act.late })
	later := slices.Concat(pathless, redirects, mounts, aliases)
	proxies := replaceDeclined(s.resolveTargets(h, slices.Concat(s.locatedProxies(h), s.proxiesOf(h))), append(slices.Clip(later), documents))
	others := slices.Concat(proxies, s.unproxiedRules(h, later))
	return s.applyAccessToNotFound(h, withLateRules(late, expandExceptions(append(s.resolvePassthroughs(h, s.resolveTargets(h, s.rewritesOf(h)), others), others...))))
}

// replaceDeclined replaces each rule that declines its requests with the rules that handle them instead.
func replaceDeclined(rules, instead []rule) (all []rule) {
	for _, r := range rules {
		if r.act.kind != "decline" {
			all = append(all, r)
			continue
		}
		for _, l := range instead {
			if n, ok := l.narrowTo(r.match); ok {
				n.from = cmp.Or(l.from, r.from)
				all = append(all, n)
			}
		}
	}
	return all
}

// resolveTargets returns a copy of rules in which each target is replaced by a balancer and a
// replacement prefix or path.
func (s *server) resolveTargets(h *host, rules []rule) []rule {
	rules = h.withViews(rules)
	for i, r := range rules {
		if r.act.target == nil {
			continue
		}
		if s.lacksBalancer(h, r.act.target) {
			rules[i].act = &action{kind: "reject"}
			rules[i].problem = "these requests now receive 404, and failed in httpd, because this host lacks the balancer: " +
				"to forward them, add CreateBalancers 0 or a ProxyPass to the balancer, and convert again"
			continue
		}
		t, a := r.act.target, action{kind: "route", query: r.act.query}
		a.balancer, a.replace = t.resolve(r.base())
		if t.template != "" {
			a.replace, a.path = "", strings.TrimRight(t.balancer.base, "/")+t.template
		} else if a.replace != "" {
			rules[i].match = r.inWholeSegments()
		}
		if a.path != "" || !s.rewritesResponses(h, &r, a.replace != "") {
			a.rewrite = "false"
		}
		rules[i].act, rules[i].via = &a, t
	}
	return rules
}

// admitRewrittenPaths keeps the final rule that rejects all other paths from also rejecting the
// results of rewrite_path. Clients that request such a path directly reach no worker.
func admitRewrittenPaths(all []rule) []rule {
	last := len(all) - 1
	if all[last].act.kind != "reject" {
		return all
	}
	if last > 0 && all[last-1].from == all[last].from && all[last-1].clients != nil {
		last-- // applyAccessToNotFound has split the final rule
	}
	for _, r := range slices.Clone(all) {
		if r.act.path != "" && !slices.ContainsFunc(all[:last], func(o rule) bool { m := r.act.rewrittenPaths(); return o.act.forwards() && o.covers(&m) }) {
			all = slices.Insert(all, last, rule{from: r.from + ": admits the rewritten path; this balancer has no workers", match: r.act.rewrittenPaths(), key: keyAction,
				act: &action{kind: "route", balancer: "none"}})
		}
	}
	return all
}

// rewrittenPaths returns a match for the results of the action's rewrite_path.
func (a *action) rewrittenPaths() match {
	if fixed, _, dynamic := strings.Cut(a.path, "$"); dynamic {
		return match{prefix: directoryOf(fixed)}
	}
	return match{path: a.path}
}

// applyAccessToNotFound splits rules that respond with 404, so that denied clients receive 403
// instead. httpd checks access before it looks for a file.
func (s *server) applyAccessToNotFound(h *host, all []rule) (out []rule) {
	sections := s.sectionsInMergeOrder(h)
	for _, r := range all {
		if !r.act.afterAccessCheck {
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
