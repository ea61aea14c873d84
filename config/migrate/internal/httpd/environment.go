package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file handles request environment variables. A user-defined variable has an effect only
// through the directives that read it, which match on the conditions of its setters. httpd and its proxy
// modules also read some variables directly.

var (
	// tuningVariable matches the variables that only affect connection handling, buffering or compression.
	tuningVariable = regexp.MustCompile(`(?i)^(force-(response-1\.0|proxy-request-1\.0|no-vary|gzip)|proxy-(nokeepalive|initial-not-pooled|sendcl|sendchunk(s|ed)|flushall)|no-(gzip|brotli|cache))$`)
	// reservedVariable matches the variable names that httpd modules interpret.
	reservedVariable = regexp.MustCompile(`(?i)^(AJP_|JK_|SSL_|BALANCER_|proxy-|force-|no-|rate-|(HTTPS|REMOTE_USER)$)`)
)

// excludesFromProxy reports whether an assignment keeps mod_jk or mod_proxy from forwarding a request.
func excludesFromProxy(assignment string) bool {
	return source.OneOf(variableName(assignment), "no-jk no-proxy")
}

// variableName returns the name in NAME, NAME=VALUE or NAME:VALUE.
func variableName(text string) string { return text[:strings.IndexAny(text+"=", "=:")] }

// lostEffect describes the effect of the variable assignments on proxied requests, which the
// conversion loses. It returns "" if they have no effect.
func lostEffect(assignments []string) (effect string) {
	for _, a := range assignments {
		switch name := variableName(a); {
		case excludesFromProxy(a):
			return name + " prevented these requests from reaching the workers: add a rule with action: reject"
		case reservedVariable.MatchString(name) && !tuningVariable.MatchString(name):
			effect = name + " changed how httpd forwarded requests, and quorate has no such variable"
		}
	}
	return effect
}

// assignmentsOf returns the variable assignments that a directive makes.
func assignmentsOf(d *source.Directive) []string {
	skip := 0
	switch strings.ToLower(d.Name) {
	case "setenv":
		return []string{d.Arg(0)}
	case "rewriterule":
		return readFlags(d.Arg(2)).variables
	case "passenv":
	case "setenvifexpr", "browsermatch", "browsermatchnocase":
		skip = 1
	case "setenvif", "setenvifnocase":
		skip = 2
	default:
		return nil
	}
	return d.Args[min(skip, len(d.Args)):]
}

// setter is a directive that sets or unsets a variable.
type setter struct {
	d     *source.Directive
	host  *host
	plain bool // the directive is outside all sections and does not unset the variable
}

// conditionOf returns the requests for which SetEnvIf or a similar directive makes its assignments.
func (s *server) conditionOf(d *source.Directive, h *host) (list []match, ok bool) {
	c := condition{variable: strings.ToUpper(d.Arg(0)), pattern: d.Arg(1), noCase: strings.HasSuffix(strings.ToLower(d.Name), "nocase")}
	// Without such a header, httpd tests the variable of that name.
	testsVariable := slices.ContainsFunc(s.setters[strings.ToLower(d.Arg(0))], func(by setter) bool { return by.d != d })
	switch {
	case d.Is("SetEnvIfExpr"):
		return s.matchExpression(h, d.Arg(0))
	case d.Is("BrowserMatch"), d.Is("BrowserMatchNoCase"):
		c.variable, c.pattern = "HTTP:USER-AGENT", d.Arg(0)
	case (!d.Is("SetEnvIf") && !d.Is("SetEnvIfNoCase")) || testsVariable:
		return nil, false
	case headerName.MatchString(c.variable):
		c.variable = "HTTP:" + c.variable
	case !source.OneOf(c.variable, "Request_URI Request_Method Remote_Addr"):
		return nil, false
	}
	list, why := s.matchCondition(h, &c)
	return list, why == ""
}

var headerName = regexp.MustCompile(`^[A-Z0-9-]+$`)

// matchVariables returns the requests for which one of the variables is set, or unset if its name
// starts with "!". It returns false unless plain conditions determine the variables.
func (s *server) matchVariables(h *host, names ...string) (all []match, ok bool) {
	for _, name := range names {
		name, not := strings.CutPrefix(strings.ToLower(name), "!")
		var list []match
		if name == "https" {
			list = []match{{prefix: "/", scheme: "https"}}
		} else if s.setters[name] == nil { // a module might set it
			return nil, false
		}
		for _, by := range s.setters[name] {
			appliesToHost := by.host == h || by.host == s.main
			if !appliesToHost && h != s.main {
				continue
			}
			some, ok := s.conditionOf(by.d, by.host)
			if !ok || !by.plain || !appliesToHost {
				return nil, false
			}
			list = appendAlternatives(list, some)
		}
		if not {
			if list, ok = negate(list...); !ok {
				return nil, false
			}
		}
		all = append(all, list...)
	}
	return all, true
}

// moduleVariable matches the variables that modules set without a directive that names them.
var moduleVariable = regexp.MustCompile(`(?i)^(GEOIP|MM_|REDIRECT_|REMOTE_|OIDC_|MELLON_|AUTHENTICATE_|UNIQUE_ID$|H2|HTTP2$)`)

// isNeverSet reports whether no directive and no known module sets a variable. It is false for a negated name.
func (s *server) isNeverSet(name string) bool {
	if s.setters[strings.ToLower(name)] != nil || strings.HasPrefix(name, "!") {
		return false
	}
	return !reservedVariable.MatchString(name) && !moduleVariable.MatchString(name)
}

// appendAlternatives appends matches to a list, and joins successive patterns for the same header.
func appendAlternatives(list, more []match) []match {
	for _, m := range more {
		if last := len(list) - 1; last >= 0 {
			if joined, ok := joinHeaderPatterns(list[last], m); ok {
				list[last] = joined
				continue
			}
		}
		list = append(list, m)
	}
	return list
}

// joinHeaderPatterns returns one match for the requests of m and n, if both test a pattern for the same
// header on all paths.
func joinHeaderPatterns(m, n match) (joined match, ok bool) {
	if len(m.when) != 1 || len(n.when) != 1 || n.prefix+m.prefix != "//" {
		return match{}, false
	}
	a, b := m.when[0], n.when[0]
	sameHeader := a.kind == "header" && a.name == b.name
	if !sameHeader || a.not || b.not {
		return match{}, false
	}
	alternatives := a.regex + ")|(?:" + b.regex
	testsOnlyHeader := m.covers(&match{prefix: "/", when: m.when})
	if len(alternatives) >= 1000 || !testsOnlyHeader {
		return match{}, false
	}
	return matchWhen(predicate{kind: a.kind, name: a.name, regex: "(?:" + alternatives + ")"}), true
}

// handleSetEnv converts SetEnv, SetEnvIf and similar directives.
func handleSetEnv(w *walker, d *source.Directive, s scope) outcome {
	when, known := w.server.conditionOf(d, s.host)
	if d.Is("SetEnv") {
		when, known = []match{everything}, true
	}
	kind := result.Needless
	note := "quorate has no request environment variables: see the directives that read this variable"
	for _, a := range assignmentsOf(d) {
		name, value, assigned := strings.Cut(a, "=")
		if d.Is("SetEnv") {
			value, assigned = d.Arg(1), true
		}
		attribute, isAttribute := strings.CutPrefix(name, "AJP_")
		isAttribute = isAttribute || slices.Contains(w.server.jkVariables, name)
		isComputed := !known || strings.Contains(value, "$")
		// SetEnv, and any directive in a section, runs after mod_jk has claimed the request.
		precedesJK := s.section == s.host.top && !d.Is("SetEnv")
		switch requests := intersectAll(s.section.where, when); {
		case isAttribute && (isComputed || w.conv.IsSecret(name, value)):
			return manual("shared.rules[].ajp_attributes", "AJP workers no longer receive the request attribute "+attribute+", because its value is computed or secret")
		case isAttribute:
			sent := "1"
			if assigned {
				sent = value
			}
			for _, m := range when {
				s.section.others = append(s.section.others, attributeRule(d, m, attribute, sent))
			}
			kind, note = result.Converted, "sent to AJP workers as a request attribute"
		case known && name == "no-jk" && precedesJK:
			for _, m := range requests {
				s.host.unmounted = append(s.host.unmounted, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "decline"}})
			}
			kind, note = result.Converted, "no JkMount forwards these requests"
		case known && name == "no-gzip" && !slices.ContainsFunc(w.server.setters[name], func(by setter) bool { return slices.Contains(by.d.Args, "!no-gzip") }):
			for _, m := range requests {
				s.host.exemptions = append(s.host.exemptions, ruleWith(d.Where(), m, "compress", "false"))
			}
		case lostEffect([]string{a}) != "":
			return omitted("", lostEffect([]string{a}), excludesFromProxy(a))
		}
	}
	return outcome{kind: kind, path: map[result.Kind]string{result.Converted: "shared.rules"}[kind], note: note}
}

// attributeRule returns a rule that sends a request attribute to AJP workers.
func attributeRule(d *source.Directive, m match, name, value string) rule {
	return rule{from: d.Where(), match: m, key: "ajp_attributes " + name, values: []ruleValue{{keys: []string{"ajp_attributes", name}, value: value, quoted: true}}}
}

// handleJkEnvVar converts the default value of a variable that mod_jk forwards. handleSetEnv
// converts the other values.
func handleJkEnvVar(w *walker, d *source.Directive, s scope) outcome {
	name := d.Arg(0)
	value := cmp.Or(map[string]string{"REMOTE_ADDR": "$client_ip", "UNIQUE_ID": "$request_id"}[name], strings.ReplaceAll(d.Arg(1), "$", "$$"))
	setters := w.server.setters[strings.ToLower(name)]
	hasNoSource := value == "" && setters == nil
	isSetByRewrite := slices.ContainsFunc(setters, func(by setter) bool { return by.d.Is("RewriteRule") })
	isComputed := hasNoSource || reservedVariable.MatchString(name) || isSetByRewrite
	if isComputed || w.conv.IsSecret(name, value) {
		return manual("shared.rules[].ajp_attributes", "AJP workers no longer receive this request attribute, because its value is computed or secret")
	}
	if value != "" {
		s.host.top.others = slices.Insert(s.host.top.others, 0, attributeRule(d, everything, name, value))
	}
	return converted("shared.rules[].ajp_attributes", "")
}
