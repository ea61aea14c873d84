package route

import (
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
)

// Headers gives the conditions of rules access to the request headers as the client sent them.
type Headers interface {
	// HeaderValue returns the first value of the named header at or after position at, and the
	// position at which to continue. That position is 0 if there is no such value.
	HeaderValue(name string, at int) (value string, next int)
}

// A condition is a compiled item of a rule's `when`.
type condition struct {
	fsm.Condition
	pattern *ruletext.Pattern // nil without Regex
}

// rulePatterns holds the compiled patterns, conditions and templates of a rule.
type rulePatterns struct {
	pathRegex  *ruletext.Pattern
	conditions []condition
	capturing  ruletext.Patterns

	redirect     *ruletext.Redirect // nil if `to` is literal
	rewritePath  ruletext.Template
	rewriteQuery ruletext.Template
}

func compilePatterns(r *fsm.Rule) (p rulePatterns, err error) {
	if r.PathRegex != "" {
		if p.pathRegex, err = ruletext.CompilePattern(r.PathRegex); err != nil {
			return p, err
		}
	}
	if r.PathRegex != "" || len(r.When) > 0 {
		p.capturing = ruletext.Patterns{{Pattern: p.pathRegex, Source: ruletext.FromPath}}
	}
	for _, when := range r.When {
		c, capturing := condition{Condition: when}, ruletext.SourcedPattern{Source: ruletext.SourceOfField(when.Field)}
		if c.Regex != "" {
			if c.pattern, err = ruletext.CompilePattern(c.Regex); err != nil {
				return p, err
			}
		}
		if !c.Not {
			capturing.Pattern = c.pattern
		}
		p.conditions, p.capturing = append(p.conditions, c), append(p.capturing, capturing)
	}
	return p, p.compileTemplates(r)
}

// failClosed returns the rule that replaces r if its patterns or templates do not compile. Package
// config rejects such a rule, but ignoring it here could remove an access restriction.
func failClosed(r *fsm.Rule) fsm.Rule {
	return fsm.Rule{Hosts: r.Hosts, Ports: r.Ports, PathPrefix: r.PathPrefix, Path: r.Path, Action: "reject", Status: http.StatusInternalServerError}
}

// matchesPatterns reports whether path_regex matches and all conditions hold.
func (r *rule) matchesPatterns(f *Request, path string) bool {
	if r.pathRegex != nil && !r.pathRegex.MatchString(path) {
		return false
	}
	holds, disputed := r.testConditions(f, path)
	f.disputed = f.disputed || disputed
	return holds
}

// testConditions reports whether all conditions hold. A repeated header, cookie or parameter
// satisfies a condition if one of its values does. If another value does not, the match is
// disputed, because the worker may read either value; see Matched.addGuards.
func (r *rule) testConditions(f *Request, path string) (holds, disputed bool) {
	for i := range r.conditions {
		some, all := r.conditions[i].test(f, path)
		if !some {
			return false, false
		}
		disputed = disputed || !all
	}
	return true, disputed
}

// test reports whether the condition holds for some and for all values of its subject.
func (c *condition) test(f *Request, path string) (some, all bool) {
	present, all := false, true
	c.eachValue(f, path, func(value string) {
		holds := c.accepts(value) != c.Not
		present, some, all = true, some || holds, all && holds
	})
	if !present {
		return c.Not, c.Not
	}
	return some, all
}

// accepts reports whether a value satisfies equals or regex, regardless of Not.
func (c *condition) accepts(value string) bool {
	if c.pattern != nil {
		return c.pattern.MatchString(value)
	}
	return c.Equals == "" || c.Equals == value
}

// eachValue calls visit for each value of the condition's subject, in the order of the request.
func (c *condition) eachValue(f *Request, path string, visit func(string)) {
	switch {
	case c.Header != "" && f.Headers != nil:
		for value, at := f.Headers.HeaderValue(c.Header, 0); at > 0; value, at = f.Headers.HeaderValue(c.Header, at) {
			visit(value)
		}
	case c.Cookie != "":
		for _, line := range f.Cookies {
			for pair := range strings.SplitSeq(line, ";") {
				if name, value, _ := strings.Cut(pair, "="); strings.Trim(name, " \t") == c.Cookie {
					visit(bytesconv.TrimQuotes(strings.Trim(value, " \t")))
				}
			}
		}
	case c.Query != "":
		for pair := range strings.SplitSeq(f.Path.rawQuery(), "&") {
			if name, value, _ := strings.Cut(pair, "="); decodeQuery(name) == c.Query {
				visit(decodeQuery(value))
			}
		}
	case c.Field == "host":
		visit(f.host)
	case c.Field == "path":
		visit(path)
	case c.Field == "query":
		visit(f.Path.rawQuery())
	case c.Field == "method":
		visit(f.Method)
	}
}

// rawQuery returns the query string without its "?".
func (p *Path) rawQuery() string { return strings.TrimPrefix(p.Query(), "?") }

// decodeQuery decodes part of a query string. Unlike url.QueryUnescape, it keeps an invalid escape
// and decodes the rest, as lenient workers do.
func decodeQuery(s string) string {
	if !strings.ContainsAny(s, "%+") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '+' {
			c = ' '
		} else if c == '%' && i+2 < len(s) && unhex(s[i+1])|unhex(s[i+2]) < 16 {
			c, i = unhex(s[i+1])<<4|unhex(s[i+2]), i+2
		}
		b = append(b, c)
	}
	return string(b)
}

// listsHost reports whether a name or pattern in the rule's hosts matches host. It ignores "*".
func (r *rule) listsHost(host string) bool {
	return matchesHost(r.hosts, host) || slices.ContainsFunc(r.hostPatterns, func(p string) bool { return ruletext.MatchHost(p, host) })
}

// listsHosts reports whether the rule's hosts has an item other than "*".
func (r *rule) listsHosts() bool { return len(r.hosts)+len(r.hostPatterns) > 0 }
