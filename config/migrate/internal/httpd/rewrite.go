package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// rewriteFlags holds the RewriteRule flags that affect the conversion.
type rewriteFlags struct {
	status       string // HTTP status from the R, F or G flag; "" if the rule generates no response
	proxy        bool
	last         bool     // L, END or PT: the following rules are skipped
	passthrough  bool     // PT: httpd processes the rewritten path as a new URL path
	noCase       bool     // NC flag
	discardQuery bool     // QSD flag
	appendQuery  bool     // QSA flag
	unsupported  string   // the name of a flag that has no equivalent
	effect       string   // the name of a flag that modifies the response: CO, H or T
	variables    []string // assignments of the E flag
}

// deniesAccess reports whether the rule responds with a 4xx status.
func (f *rewriteFlags) deniesAccess() bool { return strings.HasPrefix(f.status, "4") }

func readFlags(text string) (f rewriteFlags) {
	for flag := range strings.SplitSeq(strings.Trim(text, "[]"), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(flag), "=")
		switch strings.ToUpper(name) {
		case "R", "REDIRECT":
			if f.status = "302"; value != "" {
				f.status, _ = parseStatus(value)
			}
		case "F", "FORBIDDEN":
			f.status = "403"
		case "G", "GONE":
			f.status = "410"
		case "P", "PROXY":
			f.proxy = true
		case "PT", "PASSTHROUGH":
			f.last, f.passthrough = true, true
		case "L", "LAST", "END":
			f.last = true
		case "NC", "NOCASE":
			f.noCase = true
		case "QSD", "QSDISCARD":
			f.discardQuery = true
		case "QSA", "QSAPPEND":
			f.appendQuery = true
		case "S", "SKIP", "C", "CHAIN", "N", "NEXT":
			f.unsupported = strings.ToUpper(name)
		case "CO", "COOKIE", "H", "HANDLER", "T", "TYPE":
			f.effect = strings.ToUpper(name)
		case "E", "ENV":
			f.variables = append(f.variables, value)
		}
	}
	return f
}

// handleRewriteRule defers the conversion of a RewriteRule, because its conditions depend on the
// names of all virtual hosts.
func handleRewriteRule(w *walker, d *source.Directive, s scope) {
	conditions := w.conditions
	w.conditions = nil
	s.host.lastRule = d
	w.deferred = append(w.deferred, func() {
		kind, path, note := w.convertRewrite(d, s, conditions)
		if lost := lostFlags(d); lost != "" && s.rewriteEngineOn(w.server.main) {
			kind, note = result.Manual, strings.TrimSuffix(lost+"; "+note, "; ")
		}
		if kind == result.Manual && !strings.Contains(note, result.RestrictionLost) && divertsSomeClients(d, conditions) {
			note = result.RestrictionLost + "clients that this rule redirected now reach the workers; " + note
		}
		w.conv.Note(d, kind, path, note)
		for _, c := range conditions {
			w.conv.Note(c.d, kind, path, map[bool]string{true: "see the RewriteRule that follows"}[kind != result.Needless])
		}
	})
}

// identityVariable matches the variables of a RewriteCond that identify a client.
var identityVariable = regexp.MustCompile(`(?i)REMOTE_|COOKIE|AUTH|SSL_CLIENT|X-Forwarded-For`)

// divertsSomeClients reports whether a RewriteRule sends clients elsewhere depending on who they are, for example to a
// login page.
func divertsSomeClients(d *source.Directive, conditions []condition) bool {
	f := readFlags(d.Arg(2))
	return !f.deniesAccess() && !f.proxy && (d.Arg(1) != "-" || f.status != "") &&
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

// discardConditions reports and drops the pending RewriteCond directives, which no RewriteRule
// follows.
func (w *walker) discardConditions() {
	for _, c := range w.conditions {
		w.conv.Note(c.d, result.Needless, "", "no RewriteRule follows this condition")
	}
	w.conditions = nil
}

// handleRewriteOptions records whether a virtual host inherits the RewriteRules of the main server.
func handleRewriteOptions(w *walker, d *source.Directive, s scope) {
	s.host.inherits = s.host.inherits || slices.ContainsFunc(d.Args, func(o string) bool { return strings.HasPrefix(strings.ToLower(o), "inherit") })
	s.host.inheritsFirst = s.host.inheritsFirst || slices.ContainsFunc(d.Args, func(o string) bool { return source.OneOf(o, "InheritBefore InheritDownBefore") })
	w.conv.Note(d, result.Needless, "", "see RewriteRule")
}

// rewriteEngineOn reports whether RewriteEngine is on in scope s. A nested section can inherit the
// setting from another section.
func (s scope) rewriteEngineOn(main *host) bool {
	return isOn(cmp.Or(s.host.rewriteEngine, main.rewriteEngine)) || s.section != s.host.top && (s.host.sectionEngine || main.sectionEngine)
}

// convertRewrite adds the rules for a RewriteRule and returns the contents of its report entry.
func (w *walker) convertRewrite(d *source.Directive, s scope, conditions []condition) (kind result.Kind, path, note string) {
	const key = "shared.rules"
	if !s.rewriteEngineOn(w.server.main) {
		return result.Needless, "", "RewriteEngine is off here"
	}
	f := readFlags(d.Arg(2))
	sub := redundantBackslash.ReplaceAllString(d.Arg(1), "$1")
	external := strings.HasPrefix(strings.ToLower(sub), "http://") || strings.HasPrefix(strings.ToLower(sub), "https://")
	if f.status == "" && !f.proxy && external {
		f.status = "302"
	}
	passes := f.status == "" && !f.proxy && sub == "-"
	if passes && f.unsupported == "" && (!f.last || s.host.lastRule == d) {
		return result.Needless, "", "this rule only sets variables"
	}
	if !f.deniesAccess() && slices.ContainsFunc(conditions, func(c condition) bool { return c.variable == fixedFile }) {
		return result.Manual, key, "quorate cannot make a rule depend on whether a file exists: for maintenance mode, use `quorate hold --context / --page FILE` instead"
	}
	if f.proxy && slices.ContainsFunc(conditions, func(c condition) bool { return c.variable == "HTTP:UPGRADE" && !c.not }) {
		w.allowUpgrades(d, []string{"websocket"})
		if problem := w.checkWebSocketTarget(d, s, sub); problem != "" {
			return result.Manual, "upstream.upgrade", problem
		}
		return result.Converted, "upstream.upgrade.protocols", "WebSocket requests are routed like other requests for the same path"
	}
	p, patternCaveat, ok := readRulePattern(d.Arg(0), f.noCase, f.deniesAccess() && !s.inLocation)
	for i := range conditions {
		conditions[i].denies = f.deniesAccess()
	}
	areas := p.matches()
	if s.inLocation {
		ok = ok && slices.Contains(p.paths, "/") && !p.exact
		areas = s.section.where
	}
	sub = trimSameHost(sub, s.host)
	matched, caveat, why := w.server.matchConditions(s.host, conditions, hostVariable.MatchString(sub) && !isHTTPSRedirect(sub) || strings.Contains(sub, "%1"))
	switch {
	case f.unsupported != "":
		why = "the flag " + f.unsupported + " is not supported: rules cannot be chained, skipped or repeated"
	case !ok && f.deniesAccess():
		return result.Manual, key, result.RestrictionLost + notePatternUnsupported
	case !ok:
		return result.Manual, key, notePatternUnsupported
	case passes && (s.inLocation || p.except != nil || slices.ContainsFunc(matched, func(x conditionMatch) bool { return x.except != nil })):
		why = "this exception cannot be expressed as a rule, so the following RewriteRules also apply to these requests"
	case f.status == "" && !f.proxy && !passes:
		if why = "internal rewrites are not converted: set replace_prefix on the rule for this path"; f.passthrough && !s.inLocation {
			why += ". The access restrictions of the target path also apply to this path"
			s.host.addPassthrough(d, &p, sub)
		}
	}
	if why != "" {
		if !f.deniesAccess() {
			return result.Manual, key, why
		}
		if slices.ContainsFunc(areas, func(m match) bool { return m.path == "" && m.prefix == "/" }) {
			return result.Manual, key, result.RestrictionLost + why
		}
		matched = []conditionMatch{{match: match{prefix: "/"}}}
		why = "all requests for these paths are denied: " + why
	}
	var found []rule
	for _, x := range matched {
		for _, area := range areas {
			m, ok := area.intersect(x.match)
			if !ok {
				continue
			}
			r := rule{from: d.Where(), match: m, except: slices.Concat(p.except, x.except)}
			if passes {
				found = append(found, r)
				s.host.rewriteExempt = append(s.host.rewriteExempt, m)
				continue
			}
			// Exemptions do not apply to RewriteRules inside a <Location>, which httpd evaluates in
			// a later phase.
			if !s.inLocation {
				r.except = append(r.except, s.host.rewriteExempt...)
			}
			if problem := w.setRewriteAction(&r, d, sub, f, &p, &x); problem != "" {
				return result.Manual, key, problem
			}
			if i := slices.IndexFunc(found, r.differsOnlyInHosts); i >= 0 {
				found[i].hosts = append(found[i].hosts, r.hosts...)
				continue
			}
			found = append(found, r)
			// Also add a no-op route for http, so that a later redirect or reject rule does not
			// take precedence over the redirect to https.
			if r.key == keyToHTTPS {
				r.key, r.scheme, r.values, r.act = keyAction, "http", nil, &action{kind: "route"}
				found = append(found, r)
			}
		}
	}
	switch {
	case passes:
	case s.section != s.host.top && f.deniesAccess():
		s.host.refusals = append(s.host.refusals, found...)
	default:
		s.host.rewriteRules = append(s.host.rewriteRules, found...)
	}
	switch {
	case why != "":
		return result.Manual, key, why
	case f.deniesAccess() && caveat+patternCaveat != "":
		return result.Manual, key, cmp.Or(caveat, patternCaveat)
	case len(found) == 0:
		return result.Needless, "", "no request can match the conditions"
	case f.deniesAccess() && (f.noCase && strings.Trim(d.Arg(0), "^.*$/") != "" || slices.ContainsFunc(conditions, func(c condition) bool { return c.noCase && c.variable == "REQUEST_URI" })):
		return result.Manual, key, noteCaseSensitive
	case f.appendQuery && strings.HasPrefix(f.status, "3") && strings.Contains(sub, "?") && !strings.Contains(sub, "?%{QUERY_STRING}"):
		return result.Manual, key, "the client's query string is dropped: a redirect can keep it or set its own, but cannot combine the two"
	case s.section != s.host.top && !f.deniesAccess() && !passes && s.host == w.server.main && len(w.server.hosts) > 0:
		return result.Manual, key, "httpd also applied this section to the virtual hosts: copy the section into each virtual host and convert again"
	case found[0].key == keyToHTTPS:
		w.conv.Warn("redirects from http to https use status 308, whereas httpd used 301 or 302")
	}
	return result.Converted, key, ""
}

// redundantBackslash matches a backslash before a character that needs no escaping. cPanel
// generates targets such as https\:\/\/a.example.
var redundantBackslash = regexp.MustCompile(`\\([^$%\\])`)

const keyToHTTPS = "redirect_to_https"

// setRewriteAction sets the action of r to the effect of a RewriteRule. If rules cannot express
// that effect, it returns the reason.
func (w *walker) setRewriteAction(r *rule, d *source.Directive, sub string, f rewriteFlags, p *pattern, x *conditionMatch) (problem string) {
	r.key = keyAction
	if f.status != "" && f.status[0] != '3' {
		if f.status < "400" || f.status > "599" {
			return "rules cannot respond with this status. For the health check of a front-end load balancer, use traffic.ready_path"
		}
		r.act = &action{kind: "reject", status: f.status}
		return ""
	}
	to, keep, ok := expandSubstitution(sub, p, r, x)
	if f.discardQuery && !strings.Contains(to, "?") {
		to += "?"
	}
	if !ok && f.status != "" && isHTTPSRedirect(sub) && r.scheme != "https" && (strings.HasSuffix(sub, "}") || r.path == "" && ruletext.Within("/", r.prefix)) {
		r.key, r.scheme, r.values = keyToHTTPS, "", ruleWith("", match{}, keyToHTTPS, "true").values
		return ""
	}
	switch {
	case !ok:
		return "a rule can only use a fixed target, optionally followed by the rest of the path"
	case f.proxy:
		t, problem := w.parseTarget(d, to)
		if problem != "" {
			return problem
		}
		if !keep && r.path == "" {
			return "rules can forward the path unchanged or replace its prefix, but cannot map many paths to one"
		}
		w.setRoute(r, t, "")
	case !isRedirectTarget(withRootPath(to)) || !isRedirectStatus(f.status):
		return "the redirect target or status is not supported"
	default:
		w.setRedirect(r, f.status, withRootPath(to), keep)
	}
	return ""
}

// hostVariable matches the variables that hold the requested hostname. With UseCanonicalName Off,
// SERVER_NAME equals HTTP_HOST.
var hostVariable = regexp.MustCompile(`(?i)%\{(HTTP_HOST|SERVER_NAME)\}`)

// isHTTPSRedirect reports whether a substitution is the request URL with the scheme https.
func isHTTPSRedirect(sub string) bool {
	rest, ok := strings.CutPrefix(hostVariable.ReplaceAllString(strings.TrimSuffix(sub, "?%{QUERY_STRING}"), "HOST"), "https://HOST")
	return ok && slices.Contains([]string{"%{REQUEST_URI}", "$1", "/$1"}, strings.TrimPrefix(rest, ":443"))
}

// trimSameHost reduces a substitution to its path if it has the same scheme and host as the
// request.
func trimSameHost(sub string, h *host) string {
	scheme := "http://HOST/"
	if h.tls.on != nil {
		scheme = "https://HOST/"
	}
	if rest, ok := strings.CutPrefix(hostVariable.ReplaceAllString(sub, "HOST"), scheme); ok {
		return "/" + rest
	}
	return sub
}

// differsOnlyInHosts reports whether two rules are equal except for their hostnames.
func (r *rule) differsOnlyInHosts(o rule) bool {
	a, b := r.match, o.match
	a.hosts, b.hosts = nil, nil
	return len(r.hosts) > 0 && len(o.hosts) > 0 && r.key == o.key && r.act != nil && o.act != nil && *r.act == *o.act && a.covers(&b) && b.covers(&a) &&
		len(r.except) == 0 && len(o.except) == 0
}

// expandSubstitution returns the target of a RewriteRule for the requests that r matches. The keep
// result reports whether the rest of the request path is appended to the target.
func expandSubstitution(sub string, p *pattern, r *rule, x *conditionMatch) (to string, keep, ok bool) {
	sub = strings.TrimSuffix(sub, "?%{QUERY_STRING}")
	if len(r.hosts) == 1 {
		sub = hostVariable.ReplaceAllString(sub, r.hosts[0])
	}
	for i := 1; i < len(x.groups) && i < 10; i++ {
		sub = strings.ReplaceAll(sub, "%"+strconv.Itoa(i), x.groups[i])
	}
	return p.expandTarget(sub, r.match)
}

// checkWebSocketTarget returns a note for the report if httpd sent WebSocket requests to a
// different address than other requests, and "" otherwise.
func (w *walker) checkWebSocketTarget(d *source.Directive, s scope, to string) string {
	if i := strings.IndexAny(to, "$%"); i >= 0 {
		to = to[:i]
	}
	sockets, problem := parseMember(d, to)
	if problem != "" {
		return "" // the target is a balancer
	}
	lists := [][]rule{w.server.proxiesOf(s.host), s.host.mounts}
	for _, in := range slices.Concat(w.server.main.locations, s.host.locations) {
		lists = append(lists, in.actions)
	}
	why := "WebSocket requests went to a different address, but quorate routes them like other requests for the same path: give them their own path and add a rule for it"
	for _, r := range slices.Concat(lists...) {
		if r.act == nil || r.act.target == nil {
			continue
		}
		for _, m := range r.act.target.balancer.members {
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
