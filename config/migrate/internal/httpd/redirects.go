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

// Directives that say where a request goes: ProxyPass, Redirect, and handlers that httpd has itself.

// proxyPass converts ProxyPass and ProxyPassMatch.
func proxyPass(w *walk, d *source.Directive, s scope) {
	const key = "shared.rules"
	where, p, args := s.in.where, &pattern{}, d.Args
	regular := d.Is("ProxyPassMatch")
	if d.Arg(0) == "~" {
		regular, args = true, args[1:]
	}
	doubt := ""
	if !s.located {
		if len(args) < 2 {
			w.wrong(d, "a path followed by a target URL")
			return
		}
		from := args[0]
		args = args[1:]
		where = []match{{prefix: from}}
		if regular {
			known, ok := readPattern(from)
			ok = ok && len(known.except) == 0
			if args[0] == "!" {
				known, doubt, ok = readRefusal(from, ok)
			}
			if !ok {
				w.c.Note(d, result.Manual, key, cmp.Or(doubt, aPattern))
				return
			}
			p, where = &known, known.matches()
		}
	}
	if len(args) == 0 {
		w.wrong(d, "a target URL")
		return
	}
	list := &s.host.proxies
	switch {
	case s.located:
		list = &s.in.actions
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
		w.noteUnlessDoubt(d, "these paths receive 404, unless a Redirect matches", doubt)
		return
	}
	var t *target
	var notes []string
	problem := ""
	for _, m := range where {
		to, more := args[0], ""
		if strings.Contains(to, "$") {
			keep, ok := false, false
			if to, keep, ok = p.leads(to, m); !ok || !keep && m.path == "" {
				problem = "rules can forward the path unchanged or replace its prefix, but cannot rewrite it in other ways"
			}
		} else if regular || s.in.regular { // httpd appends the whole path
			more = m.path + strings.TrimSuffix(m.prefix, "*")
		}
		if problem == "" {
			t, problem = w.targetOf(d, to)
		}
		if problem != "" {
			add(m, action{kind: "reject"})
			continue
		}
		if from := m.prefix; strings.HasSuffix(from, "/") && p.re == nil && t.path != "" && !strings.HasSuffix(t.path, "/") {
			notes = append(notes, "the trailing slashes differ: httpd mapped "+from+"x to "+t.path+"x, which is rarely intended; quorate maps it to "+t.path+"/x")
		}
		r := rule{from: d.Where(), match: m, key: keyAction}
		w.route(&r, t, more)
		*list = append(*list, r)
	}
	switch {
	case problem != "":
		w.c.Note(d, result.Manual, key, "these requests now receive 404: "+problem)
	case notes != nil:
		w.params(t, d, args[1:], s)
		w.c.Note(d, result.Manual, key, notes[0])
	case t == nil: // its section matches no request
		w.c.Note(d, result.Needless, "", "")
	default:
		w.c.Note(d, result.Converted, key, strings.Join(w.params(t, d, args[1:], s), "; "))
	}
}

// readRefusal reads a pattern whose paths must not reach a worker. If it is not exact, all paths with the same prefix are
// refused instead. doubt describes the difference, and ok is false if not even a prefix is known.
func readRefusal(text string, exact bool) (p pattern, doubt string, ok bool) {
	if p, ok = readPattern(text); !exact {
		p, doubt, ok = outer(text)
	}
	switch {
	case !ok:
		doubt = result.NowOpen + aPattern
	case strings.Contains(text, "(?i)"):
		doubt = inSmallLetters
	}
	return p, doubt, ok
}

// noteUnlessDoubt reports a directive as converted to a rule, or as a manual step if there is a doubt.
func (w *walk) noteUnlessDoubt(d *source.Directive, note, doubt string) {
	if doubt != "" {
		w.c.Note(d, result.Manual, "shared.rules", doubt)
		return
	}
	w.c.Note(d, result.Converted, "shared.rules", note)
}

// route makes a rule forward to t, with more appended to the path of t. A prefix that ends within a path segment, such
// as /shop*, is kept if the path stays the same: replace_prefix works only on whole segments.
func (w *walk) route(r *rule, t *target, more string) {
	t = t.below(more)
	r.act = &action{kind: "route", target: t}
	begin, partial := strings.CutSuffix(r.prefix, "*")
	switch {
	case !partial:
	case strings.HasSuffix(begin, "/"):
		r.prefix = begin
	case strings.TrimRight(t.path, "/") == begin || t.path == "" && len(t.pool.members) == 0:
		r.act.partial = true
		t.pool.paths = append(t.pool.paths, path.Dir(begin))
	default:
		w.s.toWholeSegments(r)
	}
}

// toWholeSegments narrows the prefix of a route from /shop* to /shop, and remembers that for the report.
func (s *server) toWholeSegments(r *rule) {
	r.prefix = strings.TrimSuffix(r.prefix, "*")
	s.narrowedRoutes = append(s.narrowedRoutes, *r)
}

// reportNarrowedRoutes turns the routes that lost paths in toWholeSegments into manual steps.
func (c *converter) reportNarrowedRoutes(s *server) {
	for _, r := range s.narrowedRoutes {
		c.Doubt(r.from, "matches "+r.prefix+" and the paths below it, but no longer "+r.prefix+"x, because replace_prefix needs whole path segments: add rules for the other paths")
	}
}

// below returns the target for requests that have one more part in their path.
func (t *target) below(more string) *target {
	u := *t
	if more != "" {
		u.path = strings.TrimRight(u.path, "/") + more
	}
	u.pool.paths = append(u.pool.paths, cmp.Or(u.path, "/"))
	return &u
}

// params takes over the parameters of a ProxyPass.
func (w *walk) params(t *target, d *source.Directive, params []string, s scope) (notes []string) {
	w.checkParams(d, params)
	if t.pool.listed || len(t.pool.members) == 0 {
		return t.pool.balancing(d, params)
	}
	m := t.pool.members[0]
	w.member(m, params, s)
	return m.notes
}

// redirect converts Redirect, RedirectPermanent, RedirectTemp and RedirectMatch.
func redirect(w *walk, d *source.Directive, s scope) {
	const key = "shared.rules"
	status, args := "302", d.Args
	if d.Is("RedirectPermanent") {
		status = "301"
	}
	if len(args) > 0 && !d.Is("RedirectPermanent") && !d.Is("RedirectTemp") {
		if known, ok := statusOf(args[0]); ok {
			status, args = known, args[1:]
		}
	}
	where, p := s.in.where, &pattern{}
	away, all, doubt := status[0] == '3', false, ""
	if len(args) > 1 || !away && len(args) == 1 { // it has a path of its own
		where, all = []match{{prefix: args[0]}}, true
		if d.Is("RedirectMatch") {
			known, ok := readPattern(args[0])
			if status >= "400" {
				known, doubt, ok = readRefusal(args[0], ok)
			}
			if !ok {
				w.later = append(w.later, func() { w.unreadRedirect(d, s, cmp.Or(doubt, aPattern)) })
				return
			}
			p, where, all = &known, known.matches(), false
		}
		args = args[1:]
	}
	if away && len(args) == 0 {
		w.wrong(d, "a target URL")
		return
	}
	list := &s.host.redirects
	if s.located {
		list = &s.in.actions
	}
	for _, m := range where {
		r := rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", status: status}, except: p.except}
		if away {
			to, keep, ok := p.leads(args[0], m)
			if to = completed(to); !ok || !isTarget(to) || !isRedirect(status) {
				w.c.Note(d, result.Manual, key, "a rule can only use a fixed target, optionally followed by the rest of the path")
				return
			}
			w.leads(&r, status, to, all || keep)
		}
		*list = append(*list, r)
	}
	if doubt != "" {
		w.later = append(w.later, func() { w.unreadRedirect(d, s, doubt) })
		return
	}
	w.c.Note(d, result.Converted, key, "")
}

// leads is expand for a target. "^/a(.*)$" leads /a to /b, and not to /b/, if the target is /b$1.
func (p *pattern) leads(template string, m match) (to string, keep, ok bool) {
	to, keep, ok = p.expand(template, m)
	if strings.Contains(to, "#") && keep {
		return to, keep, false // the rest of the path would stand in front of it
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

// leads makes a rule redirect. keep: what follows the prefix goes along, which takes whole segments.
func (w *walk) leads(r *rule, status, to string, keep bool) {
	address, query, own := strings.Cut(to, "?")
	keep = keep || r.path != "" && !own
	switch {
	case keep:
		begin, part := strings.CutSuffix(r.prefix, "*")
		if r.prefix = begin; part && path.Ext(begin) == "" {
			w.c.Warn("a redirect that keeps the rest of the path matches %s and the paths below it, but no longer %s.html: %s", begin, begin, r.from)
		}
	case own && query == "":
		to = address
	case !own:
		w.c.Warn("a redirect from a path prefix to a fixed URL drops the query string: %s", r.from)
	}
	r.act = &action{kind: "redirect", status: status, to: to, keep: keep}
}

// unreadRedirect reports a RedirectMatch that no rule can say. Most often a ProxyPass takes its paths anyway.
func (w *walk) unreadRedirect(d *source.Directive, s scope, why string) {
	if s.located || w.servesFiles(s) {
		w.c.Note(d, result.Manual, "shared.rules", why)
		return
	}
	w.c.Note(d, result.Needless, "", "a ProxyPass takes precedence for these paths")
}

// completed adds a slash to a URL that ends behind the host.
func completed(to string) string {
	if _, rest, ok := strings.Cut(to, "://"); ok && rest != "" && !strings.ContainsAny(rest, "/?") {
		return to + "/"
	}
	return to
}

// isTarget says whether a rule can lead there: to a path, or to a URL of http or https.
func isTarget(to string) bool {
	u, err := url.Parse(to)
	if err != nil || u.User != nil || strings.ContainsFunc(to, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return false
	}
	return (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" || strings.HasPrefix(to, "/") && !strings.ContainsAny(strings.Replace(to, "?", "", 1), `?#\`)
}

// isRedirect says whether a rule can redirect with a status.
func isRedirect(status string) bool {
	return slices.Contains([]string{"301", "302", "303", "307", "308"}, status)
}

// statusOf reads the first word of a Redirect, or the flag R of a RewriteRule.
func statusOf(word string) (string, bool) {
	if s, ok := map[string]string{"permanent": "301", "temp": "302", "seeother": "303", "gone": "410"}[strings.ToLower(word)]; ok {
		return s, true
	}
	n, err := strconv.Atoi(word)
	return word, err == nil && n >= 100 && n <= 599
}

// handles converts SetHandler: httpd answered itself.
func handles(w *walk, d *source.Directive, s scope) {
	to, proxied := strings.CutPrefix(d.Arg(0), "proxy:")
	manager := strings.EqualFold(d.Arg(0), "mod_cluster-manager")
	switch {
	case proxied && s.located:
		w.s.handlerProxies = append(w.s.handlerProxies, s.host)
		proxyPass(w, &source.Directive{File: d.File, Line: d.Line, Name: "ProxyPass", Args: []string{to}, From: d}, s)
		return
	case strings.EqualFold(d.Arg(0), "none"):
		w.c.Note(d, result.Needless, "", "")
		return
	case !s.located && !manager:
		w.c.Note(d, result.Manual, "", "an httpd module handled these requests")
		return
	}
	if s.located {
		for _, m := range s.in.where {
			s.in.actions = append(s.in.actions, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", late: true}})
		}
	}
	if manager {
		w.s.managed = true
		w.c.Note(d, result.Converted, "admin.manager.enabled", "served on admin.address at /mod_cluster-manager")
		return
	}
	switch {
	case source.OneOf(d.Arg(0), "server-status server-info balancer-manager ldap-status md-status http2-status"):
		w.c.Warn(result.OwnPages)
		w.c.Note(d, result.Needless, "", "use quorate status, quorate workers and the metrics instead")
	case forwardingHandler(d.Arg(0)):
		w.c.Note(d, result.Manual, "shared.rules", "these requests now receive 404: replace this directive with JkMount PATH|/* WORKER and convert again")
	default:
		w.c.Note(d, result.Manual, "shared.rules", "these requests now receive 404: an httpd module handled them")
	}
}

// proxiesOf returns the ProxyPass rules that apply to a host. httpd skips those of the main server only if both have
// ProxyPassInherit Off.
func (s *server) proxiesOf(h *host) []rule {
	if h == s.main || h.ownProxiesOnly && s.main.ownProxiesOnly {
		return h.proxies
	}
	return slices.Concat(s.main.proxies, h.proxies)
}

// rewritesOf returns the mod_rewrite rules that apply to a host. The refusals of sections also apply to requests that
// a RewriteRule forwards, and every virtual host inherits those of the main server.
func (s *server) rewritesOf(h *host) []rule {
	all, refusals := h.rewritten, h.refusals
	if h != s.main {
		refusals = slices.Concat(h.refusals, s.main.refusals)
		switch {
		case h.inheritsFirst || s.main.inheritsFirst:
			all = slices.Concat(s.main.rewritten, all)
		case h.inherits || s.main.inherits:
			all = slices.Concat(all, s.main.rewritten)
		}
	}
	at := slices.IndexFunc(all, func(r rule) bool { return r.act != nil && r.act.target != nil })
	if at < 0 {
		at = len(all)
	}
	return slices.Concat(all[:at], refusals, all[at:])
}

// actions are the rules that say what happens to the requests of a host, in the order in which httpd looks: mod_rewrite,
// the Locations, mod_proxy, mod_alias, mod_jk, then local files.
func (s *server) actions(h *host) []rule {
	owners := []*host{h, s.main}
	if h == s.main {
		owners = owners[:1]
	}
	var located, later, unmounted []rule
	for _, of := range owners {
		for _, in := range slices.Backward(of.located) {
			located = append(located, in.actions...)
		}
		later, unmounted = append(later, of.redirects...), append(unmounted, of.unmounted...)
	}
	missing := &action{kind: "reject", late: true}
	if h.mounts != nil {
		later = append(later, unmounted...)
	}
	for _, r := range s.resolved(h, h.mounts) {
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
			if n, ok := l.narrowed(r.match); ok {
				if l.from == "" {
					n.from = r.from
				}
				all = append(all, n)
			}
		}
	}
	return s.resolved(h, s.refused(h, append(append(all, later...), s.rest(h))))
}

// resolved returns the rules with their targets replaced by a balancer and a replacement prefix.
func (s *server) resolved(h *host, rules []rule) []rule {
	rules = slices.Clone(rules)
	for i, r := range rules {
		if r.act == nil || r.act.target == nil {
			continue
		}
		a := action{kind: "route", partial: r.act.partial}
		a.balancer, a.replace = r.act.target.leads(r.path + strings.TrimSuffix(r.prefix, "*"))
		if !s.rewritesResponses(h, &r, a.replace != "") {
			a.rewrite = "false"
		}
		if rules[i].act = &a; a.partial && a.replace != "" {
			s.toWholeSegments(&rules[i])
		}
	}
	return rules
}

// refused gives 403 to clients that may not come in where others get 404, because httpd looks for a file after that.
func (s *server) refused(h *host, all []rule) (out []rule) {
	sections := s.sections(h)
	for _, r := range all {
		if r.act == nil || !r.act.late {
			out = append(out, r)
			continue
		}
		missing := action{kind: "reject"}
		r.act = &missing
		if from, alone := allowed(sections, &r.match); alone && !from.All() {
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

// rest is what happens to all other requests of a host. mod_cluster forwards what its workers have.
func (s *server) rest(h *host) rule {
	r := rule{match: match{prefix: "/"}, key: keyAction, act: &action{kind: "route"}}
	leads := func(p *pool) bool { return len(p.paths) > 0 }
	switch {
	case s.creates != nil && s.creates.Arg(0) == "1":
		r.act.kind, r.act.late, r.from = "reject", true, s.creates.Where()+": paths without a ProxyPass are not routed"
	case !s.cluster && slices.ContainsFunc(s.pools, leads):
		r.act.kind, r.act.late = "reject", true
		if h.d != nil {
			r.from = h.d.Where() + ": this virtual host forwarded no other paths"
		}
	case s.cluster && h != s.main && len(h.proxies)+len(h.mounts) == 0 && slices.ContainsFunc(s.hosts, func(o *host) bool { return o.proxied }) &&
		(s.creates == nil || s.creates.Arg(0) != "0"):
		r.act.kind, r.act.late, r.from = "reject", true, h.d.Where()+": mod_cluster created no balancer for this virtual host, because it has no ProxyPass"
	case s.cluster && slices.ContainsFunc(s.pools, func(p *pool) bool { return leads(p) && len(p.members) > 0 }):
		r.act.balancer = cmp.Or(s.standard, "mycluster") // not those of shared.workers
	}
	return r
}
