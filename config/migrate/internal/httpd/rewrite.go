package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// rewriteFlags are the flags of a RewriteRule that matter.
type rewriteFlags struct {
	status    string // of R, F or G; "": it is no answer
	proxy     bool
	last      bool     // L, END or PT: the next lines do not count
	turns     bool     // PT: httpd looks at the new path again
	folds     bool     // NC: upper and lower case are the same
	drops     bool     // QSD: the query does not go along
	joins     bool     // QSA: it goes along with that of the target
	other     string   // one that has no equal
	effect    string   // CO, H or T: it changes the response
	variables []string // E
}

// refuses says whether nobody may have the path.
func (f *rewriteFlags) refuses() bool { return strings.HasPrefix(f.status, "4") }

func readFlags(text string) (f rewriteFlags) {
	for flag := range strings.SplitSeq(strings.Trim(text, "[]"), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(flag), "=")
		switch strings.ToUpper(name) {
		case "R", "REDIRECT":
			if f.status = "302"; value != "" {
				f.status, _ = statusOf(value)
			}
		case "F", "FORBIDDEN":
			f.status = "403"
		case "G", "GONE":
			f.status = "410"
		case "P", "PROXY":
			f.proxy = true
		case "PT", "PASSTHROUGH":
			f.last, f.turns = true, true
		case "L", "LAST", "END":
			f.last = true
		case "NC", "NOCASE":
			f.folds = true
		case "QSD", "QSDISCARD":
			f.drops = true
		case "QSA", "QSAPPEND":
			f.joins = true
		case "S", "SKIP", "C", "CHAIN", "N", "NEXT":
			f.other = strings.ToUpper(name)
		case "CO", "COOKIE", "H", "HANDLER", "T", "TYPE":
			f.effect = strings.ToUpper(name)
		case "E", "ENV":
			f.variables = append(f.variables, value)
		}
	}
	return f
}

// rewriteRule converts a RewriteRule when all files are read: its conditions need the names of all hosts.
func rewriteRule(w *walk, d *source.Directive, s scope) {
	conditions := w.conditions
	w.conditions = nil
	s.host.lastRule = d
	w.later = append(w.later, func() {
		kind, path, note := w.rewrite(d, s, conditions)
		if lost := lostFlags(d); lost != "" && s.rewriting(w.s.main) {
			kind, note = result.Manual, strings.TrimSuffix(lost+"; "+note, "; ")
		}
		if kind == result.Manual && !strings.Contains(note, result.NowOpen) && divertsSomeClients(d, conditions) {
			note = result.NowOpen + "clients that this rule redirected now reach the workers; " + note
		}
		w.c.Note(d, kind, path, note)
		for _, c := range conditions {
			w.c.Note(c.d, kind, path, map[bool]string{true: "see the RewriteRule that follows"}[kind != result.Needless])
		}
	})
}

// identityVariable matches the variables of a RewriteCond that identify a client.
var identityVariable = regexp.MustCompile(`(?i)REMOTE_|COOKIE|AUTH|SSL_CLIENT|X-Forwarded-For`)

// divertsSomeClients reports whether a RewriteRule sends clients elsewhere depending on who they are, for example to a
// login page.
func divertsSomeClients(d *source.Directive, conditions []condition) bool {
	f := readFlags(d.Arg(2))
	return !f.refuses() && !f.proxy && (d.Arg(1) != "-" || f.status != "") &&
		slices.ContainsFunc(conditions, func(c condition) bool { return identityVariable.MatchString(c.d.Arg(0)) })
}

// lostFlags describes the side effects of a RewriteRule that no rule reproduces. It returns "" if there are none.
func lostFlags(d *source.Directive) string {
	f := readFlags(d.Arg(2))
	if effect := lostEffect(f.variables); effect != "" || f.effect == "" {
		return effect
	}
	return "the flag " + f.effect + " is not converted"
}

// forget reports conditions that no RewriteRule follows.
func (w *walk) forget() {
	for _, c := range w.conditions {
		w.c.Note(c.d, result.Needless, "", "no RewriteRule follows this condition")
	}
	w.conditions = nil
}

// rewriteOptions converts RewriteOptions: a host may have the rules of the main server, too.
func rewriteOptions(w *walk, d *source.Directive, s scope) {
	s.host.inherits = s.host.inherits || slices.ContainsFunc(d.Args, func(o string) bool { return strings.HasPrefix(strings.ToLower(o), "inherit") })
	s.host.inheritsFirst = s.host.inheritsFirst || slices.ContainsFunc(d.Args, func(o string) bool { return source.OneOf(o, "InheritBefore InheritDownBefore") })
	w.c.Note(d, result.Needless, "", "see RewriteRule")
}

// rewriting reports whether RewriteEngine is on. A section can inherit that from another section.
func (s scope) rewriting(main *host) bool {
	return on(cmp.Or(s.host.engine, main.engine)) || s.in != s.host.top && (s.host.sectionEngine || main.sectionEngine)
}

// rewrite adds the rules for a RewriteRule, and says what became of it.
func (w *walk) rewrite(d *source.Directive, s scope, conditions []condition) (kind result.Kind, path, note string) {
	const key = "shared.rules"
	if !s.rewriting(w.s.main) {
		return result.Needless, "", "RewriteEngine is off here"
	}
	f := readFlags(d.Arg(2))
	sub := needlessBackslash.ReplaceAllString(d.Arg(1), "$1")
	external := strings.HasPrefix(strings.ToLower(sub), "http://") || strings.HasPrefix(strings.ToLower(sub), "https://")
	if f.status == "" && !f.proxy && external {
		f.status = "302"
	}
	passes := f.status == "" && !f.proxy && sub == "-"
	if passes && f.other == "" && (!f.last || s.host.lastRule == d) {
		return result.Needless, "", "this rule only sets variables"
	}
	if !f.refuses() && slices.ContainsFunc(conditions, func(c condition) bool { return c.what == oneFile }) {
		return result.Manual, key, "a file on disk enabled this rule: for maintenance mode, use `quorate hold --context / --page FILE` instead"
	}
	if f.proxy && slices.ContainsFunc(conditions, func(c condition) bool { return c.what == "HTTP:UPGRADE" && !c.not }) {
		w.tunnel(d, []string{"websocket"})
		if problem := w.socketsElsewhere(d, s, sub); problem != "" {
			return result.Manual, "upstream.upgrade", problem
		}
		return result.Converted, "upstream.upgrade.protocols", "WebSocket requests are routed like other requests for the same path"
	}
	p, inDoubt, ok := readRulePattern(d.Arg(0), f.folds, f.refuses() && !s.located)
	for i := range conditions {
		conditions[i].closes = f.refuses()
	}
	areas := p.matches()
	if s.located {
		ok = ok && slices.Contains(p.paths, "/") && !p.whole
		areas = s.in.where
	}
	sub = onSameHost(sub, s.host)
	situations, doubt, why := w.s.conditions(s.host, conditions, hostVariable.MatchString(sub) && !toHTTPS(sub) || strings.Contains(sub, "%1"))
	switch {
	case f.other != "":
		why = "the flag " + f.other + " is not supported: rules cannot be chained, skipped or repeated"
	case !ok && f.refuses():
		return result.Manual, key, result.NowOpen + aPattern
	case !ok:
		return result.Manual, key, aPattern
	case passes && (s.located || p.except != nil || slices.ContainsFunc(situations, func(x situation) bool { return x.except != nil })):
		why = "this exception cannot be expressed as a rule, so the following RewriteRules also apply to these requests"
	case f.status == "" && !f.proxy && !passes:
		if why = "internal rewrites are not converted: set replace_prefix on the rule for this path"; f.turns && !s.located {
			why += ". The access restrictions of the target path also apply to this path"
			s.host.turned(d, &p, sub)
		}
	}
	if why != "" {
		if !f.refuses() {
			return result.Manual, key, why
		}
		if slices.ContainsFunc(areas, func(m match) bool { return m.path == "" && m.prefix == "/" }) {
			return result.Manual, key, result.NowOpen + why
		}
		situations = []situation{{match: match{prefix: "/"}}}
		why = "all requests for these paths are denied: " + why
	}
	var found []rule
	for _, x := range situations {
		for _, area := range areas {
			m, ok := area.and(x.match)
			if !ok {
				continue
			}
			r := rule{from: d.Where(), match: m, except: slices.Concat(p.except, x.except)}
			if passes {
				found = append(found, r)
				s.host.passed = append(s.host.passed, m)
				continue
			}
			if !s.located { // httpd looks at Locations later
				r.except = append(r.except, s.host.passed...)
			}
			if problem := w.rewritten(&r, d, sub, f, &p, &x); problem != "" {
				return result.Manual, key, problem
			}
			if i := slices.IndexFunc(found, r.forOtherHosts); i >= 0 {
				found[i].hosts = append(found[i].hosts, r.hosts...)
				continue
			}
			found = append(found, r)
			if r.key == keyToHTTPS { // an action that answers would come before it
				r.key, r.scheme, r.parts, r.act = keyAction, "http", nil, &action{kind: "route"}
				found = append(found, r)
			}
		}
	}
	switch {
	case passes:
	case s.in != s.host.top && f.refuses():
		s.host.refusals = append(s.host.refusals, found...)
	default:
		s.host.rewritten = append(s.host.rewritten, found...)
	}
	switch {
	case why != "":
		return result.Manual, key, why
	case f.refuses() && doubt+inDoubt != "":
		return result.Manual, key, cmp.Or(doubt, inDoubt)
	case len(found) == 0:
		return result.Needless, "", "no request can match the conditions"
	case f.refuses() && (f.folds && strings.Trim(d.Arg(0), "^.*$/") != "" || slices.ContainsFunc(conditions, func(c condition) bool { return c.folds && c.what == "REQUEST_URI" })):
		return result.Manual, key, inSmallLetters
	case f.joins && strings.HasPrefix(f.status, "3") && strings.Contains(sub, "?") && !strings.Contains(sub, "?%{QUERY_STRING}"):
		return result.Manual, key, "the client's query string is dropped: a redirect can keep it or set its own, but cannot combine the two"
	case s.in != s.host.top && !f.refuses() && !passes && s.host == w.s.main && len(w.s.hosts) > 0:
		return result.Manual, key, "virtual hosts inherited this section: copy it into each of them and convert again"
	case found[0].key == keyToHTTPS:
		w.c.Warn("redirects from http to https use status 308, whereas httpd used 301 or 302")
	}
	return result.Converted, key, ""
}

// needlessBackslash matches one before a character that has no meaning. cPanel writes https\:\/\/a.example.
var needlessBackslash = regexp.MustCompile(`\\([^$%\\])`)

const keyToHTTPS = "redirect_to_https"

// rewritten gives a rule what a RewriteRule does. problem says why no rule can do it.
func (w *walk) rewritten(r *rule, d *source.Directive, sub string, f rewriteFlags, p *pattern, x *situation) (problem string) {
	r.key = keyAction
	if f.status != "" && f.status[0] != '3' {
		if f.status < "400" || f.status > "599" {
			return "rules cannot respond with this status. For the health check of a front-end load balancer, use traffic.ready_path"
		}
		r.act = &action{kind: "reject", status: f.status}
		return ""
	}
	to, keep, ok := substituted(sub, p, r, x)
	if f.drops && !strings.Contains(to, "?") {
		to += "?"
	}
	if !ok && f.status != "" && toHTTPS(sub) && r.scheme != "https" && (strings.HasSuffix(sub, "}") || r.path == "" && ruletemplate.Within("/", r.prefix)) {
		r.key, r.scheme, r.parts = keyToHTTPS, "", saying("", match{}, keyToHTTPS, "true").parts
		return ""
	}
	switch {
	case !ok:
		return "a rule can only use a fixed target, optionally followed by the rest of the path"
	case f.proxy:
		t, problem := w.targetOf(d, to)
		if problem != "" {
			return problem
		}
		if !keep && r.path == "" {
			return "rules can forward the path unchanged or replace its prefix, but cannot map many paths to one"
		}
		w.route(r, t, "")
	case !isTarget(completed(to)) || !isRedirect(f.status):
		return "the redirect target or status is not supported"
	default:
		w.leads(r, f.status, completed(to), keep)
	}
	return ""
}

// hostVariable is the name that a client asks for. With UseCanonicalName Off the name of the server is the same.
var hostVariable = regexp.MustCompile(`(?i)%\{(HTTP_HOST|SERVER_NAME)\}`)

// toHTTPS says whether a target is the same address by https.
func toHTTPS(sub string) bool {
	rest, ok := strings.CutPrefix(hostVariable.ReplaceAllString(strings.TrimSuffix(sub, "?%{QUERY_STRING}"), "HOST"), "https://HOST")
	return ok && slices.Contains([]string{"%{REQUEST_URI}", "$1", "/$1"}, strings.TrimPrefix(rest, ":443"))
}

// onSameHost leaves out the host of a target if it is the one that was asked for, by the same scheme.
func onSameHost(sub string, h *host) string {
	scheme := "http://HOST/"
	if h.tls.on != nil {
		scheme = "https://HOST/"
	}
	if rest, ok := strings.CutPrefix(hostVariable.ReplaceAllString(sub, "HOST"), scheme); ok {
		return "/" + rest
	}
	return sub
}

// forOtherHosts says whether two rules do the same for different hosts.
func (r *rule) forOtherHosts(o rule) bool {
	a, b := r.match, o.match
	a.hosts, b.hosts = nil, nil
	return len(r.hosts) > 0 && len(o.hosts) > 0 && r.key == o.key && r.act != nil && o.act != nil && *r.act == *o.act && a.covers(&b) && b.covers(&a) &&
		len(r.except) == 0 && len(o.except) == 0
}

// substituted returns the target of a RewriteRule for the requests of a rule. keep says whether the rest of the path is
// appended.
func substituted(sub string, p *pattern, r *rule, x *situation) (to string, keep, ok bool) {
	sub = strings.TrimSuffix(sub, "?%{QUERY_STRING}")
	if len(r.hosts) == 1 {
		sub = hostVariable.ReplaceAllString(sub, r.hosts[0])
	}
	for i := 1; i < len(x.groups) && i < 10; i++ {
		sub = strings.ReplaceAll(sub, "%"+strconv.Itoa(i), x.groups[i])
	}
	return p.leads(sub, r.match)
}

// socketsElsewhere says what to do if WebSockets went to another address than the other requests; "" if they did not.
func (w *walk) socketsElsewhere(d *source.Directive, s scope, to string) string {
	if i := strings.IndexAny(to, "$%"); i >= 0 {
		to = to[:i]
	}
	sockets, problem := memberOf(d, to)
	if problem != "" {
		return "" // a balancer
	}
	lists := [][]rule{w.s.proxiesOf(s.host), s.host.mounts}
	for _, in := range slices.Concat(w.s.main.located, s.host.located) {
		lists = append(lists, in.actions)
	}
	why := "WebSocket requests went to a different address, but quorate routes them like other requests for the same path: give them their own path and add a rule for it"
	for _, r := range slices.Concat(lists...) {
		if r.act == nil || r.act.target == nil {
			continue
		}
		for _, m := range r.act.target.pool.members {
			if m.url == sockets.url {
				return ""
			}
			if strings.HasPrefix(m.url, "ajp:") {
				why = "add the WebSocket address to upstream.upgrade.connectors"
			}
		}
	}
	return why
}
