package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts Header and RequestHeader. httpd applies all matching directives in sequence,
// whereas quorate applies only the first rule that mentions a header. Each rule must therefore
// express the combined effect of all matching directives.

// headerChange is a Header or RequestHeader directive.
type headerChange struct {
	from   string
	action string // "set", "add" or "remove"
	name   string
	value  string
	scheme string // if not empty, the change applies only to this scheme
}

// headerRules returns the header rules of a virtual host.
func headerRules(sections []*section) (all []rule) {
	for i := len(sections); i > 0; i-- {
		all = append(all, lastSectionHeaderRules("request_headers", sections[:i], func(s *section) []headerChange { return s.request })...)
		all = append(all, lastSectionHeaderRules("response_headers", sections[:i], func(s *section) []headerChange { return s.response })...)
	}
	return all
}

// lastSectionHeaderRules returns rules for the headers that are changed by the last section in the
// list.
func lastSectionHeaderRules(key string, sections []*section, of func(*section) []headerChange) (all []rule) {
	last := sections[len(sections)-1]
	var seen []string
	for _, c := range of(last) {
		if name := strings.ToLower(c.name); !slices.Contains(seen, name) {
			seen = append(seen, name)
			for _, m := range last.where {
				all = append(all, mergedHeaderRules(key, c, sections, m, of)...)
			}
		}
	}
	return all
}

// mergedHeaderRules returns rules for the combined effect of all sections on the header c.name,
// limited to the requests that the where argument matches.
func mergedHeaderRules(key string, c headerChange, sections []*section, where match, of func(*section) []headerChange) []rule {
	var lines []headerChange
	byScheme := false
	for _, s := range sections {
		if !s.covers(&where) {
			continue
		}
		for _, l := range of(s) {
			if strings.EqualFold(l.name, c.name) {
				lines = append(lines, l)
				byScheme = byScheme || l.scheme != ""
			}
		}
	}
	made := func(m match) rule {
		return rule{from: c.from, match: m, key: key + " " + strings.ToLower(c.name), values: combineHeaderChanges(key, lines, m.scheme)}
	}
	if !byScheme || where.scheme != "" {
		return []rule{made(where)}
	}
	var both []rule
	for _, scheme := range []string{"https", "http"} {
		m := where
		m.scheme = scheme
		if r := made(m); len(r.values) > 0 {
			both = append(both, r)
		}
	}
	return both
}

// combineHeaderChanges combines successive changes to the same header into the values of a single
// rule.
func combineHeaderChanges(key string, lines []headerChange, scheme string) []ruleValue {
	var values []string
	dropped := false
	for _, l := range lines {
		if l.scheme != "" && l.scheme != scheme {
			continue
		}
		switch l.action {
		case "add":
			values = append(values, l.value)
			continue
		case "set":
			values = []string{l.value}
		default:
			values = nil
		}
		dropped = true
	}
	name := lines[0].name
	var parts []ruleValue
	switch {
	case dropped && values == nil:
		return []ruleValue{{keys: []string{key, "remove"}, value: name, item: true}}
	case dropped:
		parts, values = append(parts, ruleValue{keys: []string{key, "set", name}, value: values[0], quoted: true}), values[1:]
	}
	if len(values) > 0 {
		parts = append(parts, ruleValue{keys: []string{key, "add", name}, value: strings.Join(values, ", "), quoted: true})
	}
	return parts
}

// handleHeader converts Header and RequestHeader.
func handleHeader(w *walker, d *source.Directive, s scope) {
	key, list := "shared.rules[].response_headers", &s.section.response
	if d.Is("RequestHeader") {
		key, list = "shared.rules[].request_headers", &s.section.request
	}
	args := d.Args
	if len(args) > 0 && slices.Contains([]string{"always", "onsuccess"}, strings.ToLower(args[0])) {
		args = args[1:]
	}
	if len(args) < 2 {
		w.invalidValue(d, "an action followed by a header name")
		return
	}
	how, name := strings.ToLower(args[0]), strings.TrimSuffix(args[1], ":")
	value, options := "", args[2:]
	if how != "unset" && len(options) > 0 {
		value, options = options[0], options[1:]
	}
	if w.convertCertHeader(d, s, name, value) {
		return
	}
	if note, ok := w.isBuiltInHeader(d, how, name, value, s); ok {
		w.conv.Note(d, result.Needless, "", note)
		return
	}
	check := ruletext.CheckResponseHeader
	if d.Is("RequestHeader") {
		check = ruletext.CheckRequestHeader
	}
	reportManual := func(why string) {
		_, own := w.isBuiltInHeader(d, "unset", name, "", s)
		needed := how == "setifempty" || strings.EqualFold(name, "Cookie") || check("remove", name) != nil
		switch {
		case !d.Is("RequestHeader") || own:
		case needed: // removing a header such as Cookie would break the application
			why += "; a header of this name from the client is forwarded unchanged"
		default: // workers trust the value that httpd set, so clients must not be able to supply it
			*list = append(*list, headerChange{from: d.Where(), action: "remove", name: name})
			why += "; a header of this name from the client is removed"
		}
		w.conv.Note(d, result.Manual, key, why)
	}
	action, known := map[string]string{"set": "set", "add": "add", "append": "add", "merge": "add", "unset": "remove"}[how]
	if !known {
		reportManual("rules can set, add and remove headers, but do not support " + how)
		return
	}
	c := headerChange{from: d.Where(), action: action, name: name}
	for _, o := range options {
		if strings.EqualFold(o, "early") {
			continue
		}
		scheme, ok := schemeOf(o)
		if !ok {
			reportManual(o + ": rules cannot match on this condition")
			return
		}
		c.scheme = scheme
	}
	if how != "unset" && w.conv.IsSecret(name, value) {
		reportManual("the value looks like a secret: add it manually if it is acceptable that all replicas and backups store it")
		return
	}
	if action == "add" && strings.EqualFold(name, "Set-Cookie") && slices.ContainsFunc(*list, func(o headerChange) bool { return o.action == "add" && strings.EqualFold(o.name, name) }) {
		w.conv.Note(d, result.Manual, key, "a rule can add only one cookie")
		return
	}
	if strings.Contains(value, "${") {
		reportManual("the value contains an unresolved variable")
		return
	}
	values, ok := headerValues(value)
	if !ok {
		reportManual("only the variables $client_ip, $scheme, $host and $request_id are supported")
		return
	}
	if err := check(action, name); err != nil {
		kind := result.Manual
		if source.OneOf(name, "Connection Keep-Alive Transfer-Encoding Content-Length") {
			kind = result.Needless
		}
		w.conv.Note(d, kind, "", err.Error())
		return
	}
	for _, v := range values {
		c.value, c.scheme = v.value, cmp.Or(v.scheme, c.scheme)
		*list = append(*list, c)
	}
	w.conv.Note(d, result.Converted, key, "")
}

// headerVariable matches a format specifier or variable in a header value.
var headerVariable = regexp.MustCompile(`%\{([^}]*)\}([a-z])?|%%|%[a-z]`)

// headerValues translates the variables in a header value. A value that contains %{HTTPS} yields
// one result for https and one for http. ok is false if a variable is not supported.
func headerValues(text string) (values []headerChange, ok bool) {
	known := map[string]string{"remote_addr": "$client_ip", "request_scheme": "$scheme", "http_host": "$host", "server_name": "$host",
		"unique_id": "$request_id"}
	for _, scheme := range []string{"https", "http"} {
		byScheme := false
		ok = true
		value := headerVariable.ReplaceAllStringFunc(strings.ReplaceAll(strings.TrimPrefix(text, "expr="), "$", "$$"), func(v string) string {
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
			return []headerChange{{value: value}}, ok
		}
		values = append(values, headerChange{value: value, scheme: scheme})
	}
	return values, ok
}

// schemeOf returns the scheme that a header condition such as env=HTTPS selects.
func schemeOf(option string) (scheme string, ok bool) {
	text := strings.ToLower(strings.Map(func(r rune) rune {
		if strings.ContainsRune(` '"`, r) {
			return -1
		}
		return r
	}, option))
	scheme, ok = map[string]string{
		"env=https": "https", "env=!https": "http",
		"expr=%{https}==on": "https", "expr=%{https}!=on": "http", "expr=%{https}==off": "http", "expr=%{https}!=off": "https",
		"expr=%{request_scheme}==https": "https", "expr=%{request_scheme}==http": "http",
	}[text]
	return scheme, ok
}

// routeCookie matches a Set-Cookie value that stores the worker's route, as in the
// mod_proxy_balancer documentation: ROUTEID=.%{BALANCER_WORKER_ROUTE}e.
var routeCookie = regexp.MustCompile(`^([^=;\s]+)=[^;]*%\{BALANCER_WORKER_ROUTE\}e`)

// isBuiltInHeader reports whether quorate already makes this header change automatically. If so,
// note is the text for the report.
func (w *walker) isBuiltInHeader(d *source.Directive, how, name, value string, s scope) (note string, ok bool) {
	if d.Is("Header") {
		if m := routeCookie.FindStringSubmatch(value); m != nil && strings.EqualFold(name, "Set-Cookie") {
			w.server.routeCookies = append(w.server.routeCookies, m[1])
			return "replaced by session_cookie in shared.workers", true
		}
		return "", false
	}
	value = strings.ToLower(value)
	switch strings.ToLower(name) {
	case "x-real-ip":
		return "quorate manages this header automatically", how == "unset"
	case "x-forwarded-for":
		return "quorate manages this header automatically", how == "unset" || strings.Contains(value, "remote_addr")
	case "x-forwarded-host", "x-forwarded-server":
		return "quorate manages this header automatically", how == "unset" || strings.Contains(value, "http_host") || strings.Contains(value, "server_name")
	case "x-forwarded-proto":
		return "quorate manages this header automatically", how == "unset" || strings.Contains(value, "request_scheme") || s.host.tls.on != nil && value == "https"
	case "x-forwarded-port":
		return "quorate manages this header automatically", how == "unset" || strings.Contains(value, "server_port")
	case "proxy": // the header that the httpoxy vulnerability exploits
		return "quorate always removes this header", how == "unset"
	}
	return "", false
}
