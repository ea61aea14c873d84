package rules

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// A Sample holds the parts of a request that probably satisfy the methods and conditions of a rule.
type Sample struct {
	Method  string
	Query   string // percent-encoded
	Cookies []string
	Headers Headers

	Hosts []string // examples for the conditions on the host, if there are any
	Paths []string // the same for the path
}

// Sample returns the parts of a request for r. A negated condition holds if its subject is absent, and a condition on
// registered_balancer depends on the workers, so neither contributes a value.
func (r *Rule) Sample() Sample {
	s := Sample{Method: r.sampleMethod()}
	headers := sampleHeaders{}
	var query []string
	for i := range r.conditions {
		c := &r.conditions[i]
		values := c.examples()
		if c.Not || len(values) == 0 {
			continue
		}
		switch {
		case c.Header != "":
			headers[strings.ToLower(c.Header)] = values[0]
		case c.Cookie != "":
			s.Cookies = append(s.Cookies, c.Cookie+"="+values[0])
		case c.Query != "":
			query = append(query, url.QueryEscape(c.Query)+"="+url.QueryEscape(values[0]))
		case c.Field == "query":
			query = append(query, values[0])
		case c.Field == "host":
			s.Hosts = append(s.Hosts, values...)
		case c.Field == "path":
			s.Paths = append(s.Paths, values...)
		}
	}
	s.Query, s.Headers = strings.Join(query, "&"), headers
	return s
}

// sampleMethod returns a method that r matches, or GET if it finds none.
func (r *Rule) sampleMethod() string {
	methods := r.Methods
	if len(methods) == 0 {
		methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodPatch, http.MethodOptions, http.MethodTrace}
	}
	for _, method := range methods {
		excludes := func(c condition) bool { return c.Field == "method" && c.Accepts(method) == c.Not }
		if !slices.ContainsFunc(r.conditions, excludes) {
			return method
		}
	}
	return http.MethodGet
}

// examples returns values that c accepts.
func (c *condition) examples() []string {
	switch {
	case c.pattern != nil:
		return slices.DeleteFunc(ruletext.Examples(c.Regex), func(value string) bool { return !c.Accepts(value) })
	case c.Equals != "":
		return []string{c.Equals}
	}
	return []string{"1"}
}

// sampleHeaders holds one value for each header, by its name in lower case.
type sampleHeaders map[string]string

// HeaderValue implements Headers.
func (h sampleHeaders) HeaderValue(name string, at int) (value string, next int) {
	value, exists := h[strings.ToLower(name)]
	if !exists || at > 0 {
		return "", 0
	}
	return value, 1
}
