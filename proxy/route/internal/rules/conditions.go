package rules

import (
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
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
	fixed        *FixedResponse // nil unless the action is respond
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
		c := condition{Condition: when}
		capturing := ruletext.SourcedPattern{Source: ruletext.SourceOfField(when.Field)}
		if c.Regex != "" {
			if c.pattern, err = ruletext.CompilePattern(c.Regex); err != nil {
				return p, err
			}
		}
		if !c.Not && !c.testsRegistry() {
			capturing.Pattern = c.pattern
		}
		p.conditions = append(p.conditions, c)
		p.capturing = append(p.capturing, capturing)
	}
	return p, p.compileTemplates(r)
}

// failClosed returns the rule that replaces r if its patterns or templates do not compile. Package
// config rejects such a rule, but ignoring it here could remove an access restriction.
func failClosed(r *fsm.Rule) fsm.Rule {
	return fsm.Rule{Hosts: r.Hosts, Ports: r.Ports, PathPrefix: r.PathPrefix, Path: r.Path, Action: "reject", Status: http.StatusInternalServerError}
}

// matchesPatterns reports whether path_regex matches and all conditions hold.
func (r *Rule) matchesPatterns(f *Request, path string) bool {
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
func (r *Rule) testConditions(f *Request, path string) (holds, disputed bool) {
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
	if c.testsRegistry() {
		var holds bool
		if f.destination != nil {
			holds = f.destination.hasApplication(c) != c.Not
		} else {
			holds = c.testRegistry(f.registry, f.Host, path)
		}
		return holds, holds
	}
	present := false
	all = true
	c.eachValue(f, path, func(value string) {
		holds := c.Accepts(value) != c.Not
		present = true
		if holds {
			some = true
		} else {
			all = false
		}
	})
	if !present {
		return c.Not, c.Not
	}
	return some, all
}

// Accepts reports whether a value satisfies equals or regex, regardless of Not.
func (c *condition) Accepts(value string) bool {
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
		for pair := range strings.SplitSeq(f.Path.RawQuery(), "&") {
			if name, value, _ := strings.Cut(pair, "="); urlpath.DecodeQuery(name) == c.Query {
				visit(urlpath.DecodeQuery(value))
			}
		}
	case c.Field == "host":
		visit(f.Host)
	case c.Field == "path":
		visit(path)
	case c.Field == "query":
		visit(f.Path.RawQuery())
	case c.Field == "method":
		visit(f.Method)
	}
}

// ListsHost reports whether a name or pattern in the rule's hosts matches host. It ignores "*".
func (r *Rule) ListsHost(host string) bool {
	return hostname.Matches(r.HostNames, host) || slices.ContainsFunc(r.HostPatterns, func(p string) bool { return ruletext.MatchHost(p, host) })
}

// ListsHosts reports whether the rule's hosts has an item other than "*".
func (r *Rule) ListsHosts() bool { return len(r.HostNames)+len(r.HostPatterns) > 0 }
