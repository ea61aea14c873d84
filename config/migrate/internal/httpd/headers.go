package httpd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts Header and RequestHeader. httpd applies all matching directives in sequence,
// whereas quorate applies only the first rule that mentions a header. Each rule must therefore
// express the combined effect of all matching directives.

// headerChange is a Header or RequestHeader directive.
type headerChange struct {
	from   string
	action string // "set", "add", "remove" or "edit"
	name   string
	value  string
	regex  string // for an edit
	all    bool   // the edit replaces every match
	merges bool   // the value is added only if it is absent
	when   match  // the requests to which the change applies
	always bool   // httpd also applies the change to its own redirects and errors
	late   bool   // httpd evaluates the condition after other changes to the request's headers
}

// testsPath reports whether the change has a condition on the path, which httpd can have replaced by then.
func (c headerChange) testsPath() bool {
	return c.when.prefix != "/" || slices.ContainsFunc(c.when.when, func(p predicate) bool { return p.kind == "field" && p.name == "path" })
}

// headerRules returns the header rules of a virtual host.
func headerRules(sections []*section) (all []rule) {
	var keys []string
	changes := map[string][]headerChange{} // by rule key, in the order in which httpd applies them
	for _, s := range sections {
		for i, c := range slices.Concat(s.request, s.response) {
			list := "response_headers"
			if i < len(s.request) {
				list = "request_headers"
			}
			key := list + " " + strings.ToLower(c.name)
			for _, c.when = range intersectAll(s.where, []match{c.when}) {
				keys, changes[key] = appendNew(keys, key), append(changes[key], c)
			}
		}
	}
	for _, key := range keys {
		var layers []layer
		for _, c := range slices.Backward(changes[key]) {
			layers = append(layers, layer{c.when, c.from, 1, map[string]int{"set": 1, "remove": 1}[c.action]})
		}
		areas, ok := areasOf(layers)
		if !ok {
			areas = layers
		}
		for _, a := range areas {
			r := rule{from: a.from, match: a.match, key: key}
			if !ok {
				r.problem = noteTooManyAreas
			}
			applied := slices.DeleteFunc(slices.Clone(changes[key]), func(c headerChange) bool { return !c.when.covers(&a.match) })
			r.combineHeaderChanges(slices.CompactFunc(applied, func(a, b headerChange) bool { // the matches of a section can overlap
				return a.from == b.from && a.action == b.action && a.value == b.value && a.regex == b.regex
			}))
			all = append(all, r)
		}
	}
	return all
}

// combineHeaderChanges sets the values of r to the combined effect of changes to one header.
func (r *rule) combineHeaderChanges(lines []headerChange) {
	key, _, _ := strings.Cut(r.key, " ")
	var values []string
	var edits []ruleValue
	dropped := false
	for _, l := range lines {
		switch l.action {
		case "add":
			if !l.merges || !slices.Contains(values, l.value) {
				values = append(values, l.value)
			}
		case "edit":
			edit := []any{"name", l.name, "regex", l.regex, "replacement", l.value, "all", trueOrOmitted(l.all)}
			if values != nil {
				r.problem = "the values that rules set or add are not edited: write them in their final form"
			}
			if !dropped && !slices.ContainsFunc(edits, func(v ruleValue) bool { return slices.Equal(v.fields, edit) }) {
				edits = append(edits, ruleValue{keys: []string{key, "edit"}, item: true, fields: edit})
			}
		default:
			dropped = true
			edits = nil
			values = nil
			if l.action == "set" {
				values = []string{l.value}
			}
		}
	}
	name := lines[0].name
	r.values = edits
	switch {
	case dropped && values == nil:
		r.values = listValues([]string{name}, key, "remove")
	case dropped:
		r.values = []ruleValue{{keys: []string{key, "set", name}, value: values[0], quoted: true}}
		values = values[1:]
	}
	if len(values) > 0 {
		r.values = append(r.values, ruleValue{keys: []string{key, "add", name}, value: strings.Join(values, ", "), quoted: true})
	}
}

// handleHeader converts Header and RequestHeader.
func handleHeader(w *walker, d *source.Directive, s scope) outcome {
	key, list := "shared.rules[].response_headers", &s.section.response
	if d.Is("RequestHeader") {
		key, list = "shared.rules[].request_headers", &s.section.request
	}
	args := d.Args
	if len(args) > 0 && slices.Contains([]string{"always", "onsuccess"}, strings.ToLower(args[0])) {
		args = args[1:]
	}
	if len(args) < 2 {
		return invalid("an action followed by a header name")
	}
	how, name := strings.ToLower(args[0]), strings.TrimSuffix(args[1], ":")
	if strings.Contains(name, "*") {
		return manual(key, "httpd takes * in a header name literally, whereas it is a wildcard in quorate")
	}
	value, options := "", args[2:]
	if how != "unset" && len(options) > 0 {
		value, options = options[0], options[1:]
	}
	if o, ok := w.convertCertHeader(d, s, name, value); ok {
		return o
	} else if d.Is("Header") && strings.EqualFold(name, "Set-Cookie") && routeCookie.MatchString(value) {
		return w.convertRouteCookie(d, s, value)
	} else if note, ok := w.isBuiltInHeader(d, how, name, value, s); ok {
		return needless(note)
	}
	check := ruletext.CheckResponseHeader
	if d.Is("RequestHeader") {
		check = ruletext.CheckRequestHeader
	}
	unconverted := func(why string) outcome {
		_, own := w.isBuiltInHeader(d, "unset", name, "", s)
		needed := how == "setifempty" || strings.EqualFold(name, "Cookie") || check("remove", name) != nil
		switch {
		case !d.Is("RequestHeader") || own:
		case needed: // removing a header such as Cookie would break the application
			why += "; a header of this name from the client is forwarded unchanged"
		default: // workers trust the value that httpd set, so clients must not be able to supply it
			*list = append(*list, headerChange{from: d.Where(), action: "remove", name: name, when: everything})
			why += "; a header of this name from the client is removed"
		}
		return manual(key, why)
	}
	actions := map[string]string{"set": "set", "add": "add", "append": "add", "merge": "add", "unset": "remove", "edit": "edit", "edit*": "edit"}
	c := headerChange{
		from:   d.Where(),
		action: actions[how],
		name:   name,
		all:    how == "edit*",
		merges: how == "merge",
		always: strings.EqualFold(d.Arg(0), "always"),
	}
	when := []match{everything}
	switch {
	case how == "setifempty" && d.Is("RequestHeader"):
		c.action = "set"
		when = []match{matchWhen(predicate{kind: "header", name: name, not: true})}
	case c.action == "" || (c.action == "edit" && len(options) == 0):
		return unconverted("rules do not support " + how + " for these headers")
	case c.action == "edit":
		c.regex = value
		value = options[0]
		options = options[1:]
		if checkRegex(c.regex) != "" {
			return unconverted(checkRegex(c.regex))
		}
	}
	if capture, ok := w.server.captureOf(s.host, value, options); ok && d.Is("Header") && c.action == "set" && check(c.action, name) == nil {
		c.value = capture.value
		c.when = capture.when
		*list = append(*list, c)
		return converted(key, "quorate also adds the request header to Vary")
	}
	for _, o := range options {
		some, ok := []match{everything}, strings.EqualFold(o, "early")
		if variable, is := strings.CutPrefix(o, "env="); is {
			some, ok = w.server.matchVariables(s.host, variable)
		} else if expression, is := strings.CutPrefix(o, "expr="); is {
			some, ok = w.server.matchExpression(s.host, expression)
			c.late = true
		}
		when = intersectAll(when, some)
		mustApplyOnce := c.action == "add" || c.action == "edit"
		if !ok || (len(when) > 1 && mustApplyOnce) {
			return unconverted(o + ": " + cannotMatch + "this condition")
		}
	}
	if how != "unset" && w.conv.IsSecret(name, value) {
		return unconverted("the value looks like a secret: add it manually if it is acceptable that all replicas and backups store it")
	}
	if c.action == "add" && strings.EqualFold(name, "Set-Cookie") && slices.ContainsFunc(*list, func(o headerChange) bool { return o.action == "add" && strings.EqualFold(o.name, name) }) {
		return manual(key, "a rule can add only one cookie")
	}
	if strings.Contains(value, "${") {
		return unconverted("the value contains an unresolved variable")
	}
	values, ok := headerValues(value, c.action == "edit")
	if !ok {
		return unconverted("a variable in the value has no equivalent: use the variables and captures of rules")
	}
	if d.Is("RequestHeader") && strings.Contains(values[0].value, "$client_subject") && ruletext.CheckSubjectHeader(name) != nil {
		return unconverted(ruletext.CheckSubjectHeader(name).Error())
	}
	if err := check(c.action, name); err != nil {
		if source.OneOf(name, "Connection Keep-Alive Transfer-Encoding Content-Length") {
			return needless(err.Error())
		}
		return manual("", err.Error())
	}
	if how == "merge" {
		w.conv.Warn("%s: quorate adds the value of a merge even if the client or the worker has already sent it", d.Where())
	}
	for _, v := range values {
		for _, c.when = range intersectAll(when, []match{v.when}) {
			c.value = v.value
			*list = append(*list, c)
		}
	}
	return converted(key, "")
}

// headerVariable matches a format specifier or variable in a header value.
var headerVariable = regexp.MustCompile(`%\{([^}]*)\}([a-z])?|%%|%[a-z]`)

var escapedGroup = regexp.MustCompile(`\$\$([0-9])`)

// headerValues translates the variables in a header value. A value that contains %{HTTPS} yields
// one result for https and one for http. ok is false if a variable is not supported.
func headerValues(text string, isEdit bool) (values []headerChange, ok bool) {
	text = strings.ReplaceAll(strings.TrimPrefix(text, "expr="), "$", "$$")
	if isEdit {
		text = escapedGroup.ReplaceAllString(text, "$$$1")
	}
	known := map[string]string{"remote_addr": "$client_ip", "request_scheme": "$scheme", "http_host": "$host", "server_name": "$host",
		"unique_id": "$request_id"}
	if !isEdit {
		known["ssl_client_s_dn"] = "$client_subject"
	}
	for _, scheme := range []string{"https", "http"} {
		byScheme := false
		ok = true
		value := headerVariable.ReplaceAllStringFunc(text, func(v string) string {
			name, _, _ := strings.Cut(strings.TrimPrefix(v, "%{"), "}")
			switch name = strings.ToLower(name); {
			case v == "%%":
				return "%"
			case name == "https":
				byScheme = true
				return map[string]string{"https": "on", "http": "off"}[scheme]
			}
			to, is := known[name]
			ok = ok && is
			return to
		})
		if !byScheme {
			return []headerChange{{value: value, when: everything}}, ok
		}
		values = append(values, headerChange{value: value, when: match{prefix: "/", scheme: scheme}})
	}
	return values, ok
}

// routeCookie matches a Set-Cookie value that stores the worker's route, as in the
// mod_proxy_balancer documentation: ROUTEID=.%{BALANCER_WORKER_ROUTE}e.
var routeCookie = regexp.MustCompile(`^([^=;\s]+)=[^;]*%\{BALANCER_WORKER_ROUTE\}e`)

// convertRouteCookie converts the Set-Cookie value with which httpd stored the worker's route.
func (w *walker) convertRouteCookie(d *source.Directive, s scope, cookie string) outcome {
	const key = "shared.workers[].affinity_cookie"
	cookieName := routeCookie.FindStringSubmatch(cookie)[1]
	w.server.routeCookies = append(w.server.routeCookies, cookieName)
	secure, sameSite := "auto", "auto"
	var lost []string
	for _, attribute := range strings.Split(cookie, ";")[1:] {
		name, value, _ := strings.Cut(strings.TrimSpace(attribute), "=")
		switch strings.ToLower(name) {
		case "secure":
			secure = "true"
		case "samesite":
			sameSite = strings.ToLower(value)
		case "domain":
			if !w.server.keepCookieDomain(cookieName, value) {
				lost = append(lost, name)
			}
		case "", "path", "httponly":
		default:
			lost = append(lost, name)
		}
	}
	w.setScoped(d, s, "shared.affinity.secure", secure)
	w.setScoped(d, s, "shared.affinity.same_site", sameSite)
	if lost != nil {
		return manual(key, "quorate sets the cookie for one browser session, without "+strings.Join(lost, " and "))
	}
	return converted(key, "")
}

// keepCookieDomain records the Domain attribute of a route cookie. It returns false if quorate does not
// accept the domain, or if the cookie already has another.
func (s *server) keepCookieDomain(cookie, domain string) bool {
	domain = strings.ToLower(strings.TrimPrefix(domain, "."))
	if earlier, ok := s.cookieDomains[cookie]; ok {
		return earlier == domain
	}
	settings := fmt.Sprintf("shared: {applications: [{context: /, affinity_cookie: %q, affinity_cookie_domain: %q}]}", cookie, domain)
	if _, err := config.LoadShared("", []byte(settings)); err != nil {
		return false
	}
	if s.cookieDomains == nil {
		s.cookieDomains = map[string]string{}
	}
	s.cookieDomains[cookie] = domain
	return true
}

// mayUseAJP reports whether a directive of h can apply to the requests for a static AJP worker.
func (s *server) mayUseAJP(h *host) bool {
	if h.mentionsAJP || s.main.mentionsAJP {
		return true
	}
	return h == s.main && slices.ContainsFunc(s.hosts, func(o *host) bool { return o.mentionsAJP })
}

// isBuiltInHeader reports whether quorate already makes this header change automatically. If so,
// note is the text for the report.
func (w *walker) isBuiltInHeader(d *source.Directive, how, name, value string, s scope) (note string, ok bool) {
	if d.Is("Header") {
		return "", false
	}
	value = strings.ToLower(value)
	if strings.EqualFold(name, "Expect") {
		return "quorate handles Expect: 100-continue", how == "unset"
	}
	if strings.EqualFold(name, "Proxy") { // the header that the httpoxy vulnerability exploits
		return "quorate always removes this header", how == "unset"
	}
	host := strings.Contains(value, "http_host") || strings.Contains(value, "server_name")
	same, managed := map[string]bool{
		"x-real-ip": false, "x-forwarded-for": strings.Contains(value, "remote_addr"), "x-forwarded-host": host, "x-forwarded-server": host,
		"x-forwarded-proto": strings.Contains(value, "request_scheme") || (s.host.tls.on != nil && value == "https"), "x-forwarded-port": strings.Contains(value, "server_port"),
	}[strings.ToLower(name)]
	if w.server.mayUseAJP(s.host) || (w.server.cluster && strings.EqualFold(name, "X-Forwarded-Proto")) {
		same = false // quorate adds these headers only for HTTP workers
	}
	return "quorate manages this header automatically", same || (managed && how == "unset")
}

// handleAddDefaultCharset reports AddDefaultCharset, which httpd also applies to the responses of
// workers.
func handleAddDefaultCharset(w *walker, d *source.Directive, s scope) outcome {
	const effect = "text/html and text/plain responses without a charset no longer have one added: set the charset in the application"
	switch {
	case isOff(d.Arg(0)):
		return needless("")
	case s.section == w.server.main.top && strings.EqualFold(d.Arg(0), "UTF-8"): // part of Red Hat's default configuration
		w.conv.Warn("%s: %s", d.Where(), effect)
		return converted("", "see the warning about the charset")
	default:
		return manual("", effect)
	}
}

// handleProxyVia converts ProxyVia.
func handleProxyVia(w *walker, d *source.Directive, s scope) outcome {
	switch {
	case strings.EqualFold(d.Arg(0), "Block"):
		s.section.request = append(s.section.request, headerChange{from: d.Where(), action: "remove", name: "Via", when: everything})
	case !isOff(d.Arg(0)):
		via := headerChange{from: d.Where(), action: "add", name: "Via", value: "1.1 $host", when: everything}
		s.section.request = append(s.section.request, via)
		s.section.response = append(s.section.response, via)
	}
	return converted("shared.rules", "")
}
