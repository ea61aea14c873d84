package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// Header and RequestHeader. httpd carries out all lines that count for a request, one after the other. For quorate
// the first rule counts that has the name, so a rule says what all lines together come to.

// change is a Header or RequestHeader.
type change struct {
	from   string
	how    string // set, add, remove
	name   string
	value  string
	scheme string // it is for http or https only
}

// headerRules are the rules about headers of a host.
func headerRules(sections []*section) (all []rule) {
	for i := len(sections); i > 0; i-- {
		all = append(all, changed("request_headers", sections[:i], func(s *section) []change { return s.request })...)
		all = append(all, changed("response_headers", sections[:i], func(s *section) []change { return s.response })...)
	}
	return all
}

// changed returns the rules for the names in the last one of some sections.
func changed(key string, sections []*section, of func(*section) []change) (all []rule) {
	last := sections[len(sections)-1]
	var seen []string
	for _, c := range of(last) {
		if name := strings.ToLower(c.name); !slices.Contains(seen, name) {
			seen = append(seen, name)
			for _, m := range last.where {
				all = append(all, together(key, c, sections, m, of)...)
			}
		}
	}
	return all
}

// together returns what becomes of a header in an area.
func together(key string, c change, sections []*section, where match, of func(*section) []change) []rule {
	var lines []change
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
		return rule{from: c.from, match: m, key: key + " " + strings.ToLower(c.name), parts: outcome(key, lines, m.scheme)}
	}
	if !byScheme || where.scheme != "" {
		return []rule{made(where)}
	}
	var both []rule
	for _, scheme := range []string{"https", "http"} {
		m := where
		m.scheme = scheme
		if r := made(m); len(r.parts) > 0 {
			both = append(both, r)
		}
	}
	return both
}

// outcome is what some changes of one header come to.
func outcome(key string, lines []change, scheme string) []part {
	var values []string
	dropped := false
	for _, l := range lines {
		if l.scheme != "" && l.scheme != scheme {
			continue
		}
		switch l.how {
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
	var parts []part
	switch {
	case dropped && values == nil:
		return []part{{at: []string{key, "remove"}, value: name, item: true}}
	case dropped:
		parts, values = append(parts, part{at: []string{key, "set", name}, value: values[0], text: true}), values[1:]
	}
	if len(values) > 0 {
		parts = append(parts, part{at: []string{key, "add", name}, value: strings.Join(values, ", "), text: true})
	}
	return parts
}

// changes converts a Header or a RequestHeader.
func changes(w *walk, d *source.Directive, s scope) {
	key, list := "shared.rules[].response_headers", &s.in.response
	if d.Is("RequestHeader") {
		key, list = "shared.rules[].request_headers", &s.in.request
	}
	args := d.Args
	if len(args) > 0 && slices.Contains([]string{"always", "onsuccess"}, strings.ToLower(args[0])) {
		args = args[1:]
	}
	if len(args) < 2 {
		w.wrong(d, "an action followed by a header name")
		return
	}
	how, name := strings.ToLower(args[0]), strings.TrimSuffix(args[1], ":")
	value, options := "", args[2:]
	if how != "unset" && len(options) > 0 {
		value, options = options[0], options[1:]
	}
	if note, ok := w.builtIn(d, how, name, value, s); ok {
		w.c.Note(d, result.Needless, "", note)
		return
	}
	check := ruletemplate.CheckResponseHeader
	if d.Is("RequestHeader") {
		check = ruletemplate.CheckRequestHeader
	}
	byHand := func(why string) {
		_, own := w.builtIn(d, "unset", name, "", s)
		needed := how == "setifempty" || strings.EqualFold(name, "Cookie") || check("remove", name) != nil
		switch {
		case !d.Is("RequestHeader") || own:
		case needed: // without cookies nobody could log in
			why += "; a header of this name from the client is forwarded unchanged"
		default: // workers trust what httpd makes of it
			*list = append(*list, change{from: d.Where(), how: "remove", name: name})
			why += "; a header of this name from the client is removed"
		}
		w.c.Note(d, result.Manual, key, why)
	}
	action, known := map[string]string{"set": "set", "add": "add", "append": "add", "merge": "add", "unset": "remove"}[how]
	if !known {
		byHand("rules can set, add and remove headers, but do not support " + how)
		return
	}
	c := change{from: d.Where(), how: action, name: name}
	for _, o := range options {
		if strings.EqualFold(o, "early") {
			continue
		}
		scheme, ok := schemeOf(o)
		if !ok {
			byHand(o + ": rules cannot match on this condition")
			return
		}
		c.scheme = scheme
	}
	if how != "unset" && w.c.IsSecret(name, value) {
		byHand("the value looks like a secret: add it manually if it is acceptable that all replicas and backups store it")
		return
	}
	if action == "add" && strings.EqualFold(name, "Set-Cookie") && slices.ContainsFunc(*list, func(o change) bool { return o.how == "add" && strings.EqualFold(o.name, name) }) {
		w.c.Note(d, result.Manual, key, "a rule can add only one cookie")
		return
	}
	if strings.Contains(value, "${") {
		byHand("the value contains an unresolved variable")
		return
	}
	values, ok := headerValues(value)
	if !ok {
		byHand("only the variables $client_ip, $scheme, $host and $request_id are supported")
		return
	}
	if err := check(action, name); err != nil {
		kind := result.Manual
		if source.OneOf(name, "Connection Keep-Alive Transfer-Encoding Content-Length") {
			kind = result.Needless
		}
		w.c.Note(d, kind, "", err.Error())
		return
	}
	for _, v := range values {
		c.value, c.scheme = v.value, cmp.Or(v.scheme, c.scheme)
		*list = append(*list, c)
	}
	w.c.Note(d, result.Converted, key, "")
}

// variable is one in the value of a header.
var variable = regexp.MustCompile(`%\{([^}]*)\}([a-z])?|%%|%[a-z]`)

// headerValues translates a value. If it has %{HTTPS}, it has one value for https and one for http.
func headerValues(text string) (values []change, ok bool) {
	known := map[string]string{"remote_addr": "$client_ip", "request_scheme": "$scheme", "http_host": "$host", "server_name": "$host",
		"unique_id": "$request_id"}
	for _, scheme := range []string{"https", "http"} {
		byScheme := false
		ok = true
		value := variable.ReplaceAllStringFunc(strings.ReplaceAll(strings.TrimPrefix(text, "expr="), "$", "$$"), func(v string) string {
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
			return []change{{value: value}}, ok
		}
		values = append(values, change{value: value, scheme: scheme})
	}
	return values, ok
}

// schemeOf reads a condition that asks for https.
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

// routeCookie matches the session cookie of mod_proxy_balancer's manual: ROUTEID=.%{BALANCER_WORKER_ROUTE}e.
var routeCookie = regexp.MustCompile(`^([^=;\s]+)=[^;]*%\{BALANCER_WORKER_ROUTE\}e`)

// builtIn says whether quorate does by itself what a line asks for.
func (w *walk) builtIn(d *source.Directive, how, name, value string, s scope) (note string, ok bool) {
	if d.Is("Header") {
		if m := routeCookie.FindStringSubmatch(value); m != nil && strings.EqualFold(name, "Set-Cookie") {
			w.s.routeCookies = append(w.s.routeCookies, m[1])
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
	case "proxy": // the header of httpoxy
		return "quorate always removes this header", how == "unset"
	}
	return "", false
}
