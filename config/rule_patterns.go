package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/internal/lint"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Condition is an item of a rule's `when`. It has one subject: Header, Cookie, Query or Field.
type Condition struct {
	Header string `key:"header" doc:"The request header to test"`
	Cookie string `key:"cookie" doc:"The cookie to test"`
	Query  string `key:"query" also:"parameter|param" doc:"The query parameter to test, after decoding"`
	Field  string `key:"field" oneof:"host|path|query|method|registered_balancer" doc:"The part of the request to test. query is the whole query string, without decoding. registered_balancer is the balancer of the registered application that has the path, and is absent if there is none"`
	Equals string `key:"equals" also:"value|is" rule:"verbatim" doc:"The required value, case-sensitive. Without equals and regex, the header, cookie, parameter or balancer only has to be present"`
	Regex  string `key:"regex" also:"pattern|matches" rule:"verbatim" doc:"A regular expression (RE2) that the value must match. Its named groups are captures"`
	Not    bool   `key:"not" also:"negate|invert" default:"false" doc:"Negate the condition"`
}

const (
	maxConditions       = 32      // per rule
	maxTotalPatternSize = 500_000 // the sum of Pattern.Size over all rules, which bounds their memory
)

// hasPatterns reports whether the rule has path_regex or conditions. Only then does `to` expand
// captures and variables; in the rules of earlier releases, a dollar sign is literal.
func (r *Rule) hasPatterns() bool { return r.PathRegex != "" || len(r.When) > 0 }

// expandsTarget reports whether the rule's `to` contains captures or variables.
func (r *Rule) expandsTarget() bool { return r.hasPatterns() && strings.Contains(r.To, "$") }

// isHostPattern reports whether s is a valid host pattern.
func isHostPattern(s string) bool {
	if !ruletext.IsHostPattern(s) || len(s) > 253 {
		return false
	}
	matchesEverything := strings.Trim(s, "*") == ""
	return !matchesEverything && hostForm.MatchString(ruletext.SampleHost(s))
}

// checkPatterns validates the rule's path_regex and conditions, and the templates that use their
// captures.
func (l *loader) checkPatterns(path string, r *Rule) {
	errorsBefore := len(l.errs.List)
	l.rejectEmptyText(path+".path_regex", r.PathRegex, "omit the setting to match all paths")
	l.rejectEmptyList(path+".when", len(r.When))
	if len(r.When) > maxConditions {
		l.addError(path+".when", fmt.Sprintf("must have at most %d conditions", maxConditions), "")
		return
	}
	patterns := ruletext.Patterns{{Pattern: l.compilePattern(path+".path_regex", r.PathRegex, true), Source: ruletext.FromPath}}
	if p := patterns[0].Pattern; p != nil && p.Prefix != "" && p.Prefix[0] != '/' {
		l.addError(path+".path_regex", "never matches, because a path starts with /", "start the pattern with ^/")
	}
	for i := range r.When {
		at, c := indexPath(path+".when", i), &r.When[i]
		l.checkCondition(at, c)
		p := ruletext.SourcedPattern{Pattern: l.compilePattern(at+".regex", c.Regex, c.Field == "path"), Source: ruletext.SourceOfField(c.Field)}
		if c.Not || c.Field == ruletext.RegisteredBalancer {
			p.Pattern = nil
		}
		patterns = append(patterns, p)
	}
	if len(l.errs.List) == errorsBefore && l.size.instructions <= maxTotalPatternSize {
		l.checkTemplates(path, r, patterns)
	}
}

// compilePattern compiles the pattern at path. It returns nil if the text is empty or invalid.
// If onPath is true, the pattern is applied to request paths.
func (l *loader) compilePattern(path, text string, onPath bool) *ruletext.Pattern {
	if text == "" || l.size.instructions > maxTotalPatternSize {
		return nil
	}
	p, err := ruletext.CompilePattern(text)
	if err != nil {
		l.addError(path, err.Error(), "")
		return nil
	}
	l.warnIfAny(path, lint.DeadPattern(text, onPath))
	l.size.patterns = append(l.size.patterns, p)
	l.size.instructions += p.Size
	if l.size.instructions > maxTotalPatternSize {
		l.addError(path, fmt.Sprintf("the patterns of all rules together exceed the limit of %d instructions", maxTotalPatternSize), "use path or path_prefix where no pattern is needed")
	}
	return p
}

// rejectEmptyText rejects an explicitly empty value, which would be treated as if it were omitted.
func (l *loader) rejectEmptyText(path, text, advice string) {
	if text == "" && l.cfg.positions.contains(path) && !l.hasError(path) {
		l.addError(path, "must not be empty", advice)
	}
}

func (l *loader) checkCondition(path string, c *Condition) {
	l.rejectEmptyText(path+".equals", c.Equals, "to match an empty value, use regex: '^$'")
	l.rejectEmptyText(path+".regex", c.Regex, "to match an empty value, use '^$'")
	l.warnIfAny(path+".equals", lint.TypographicQuotes(c.Equals))
	switch {
	case l.hasError(path):
	case len(textfmt.NonEmpty(c.Header, c.Cookie, c.Query, c.Field)) != 1:
		l.addError(path, "must have exactly one of header, cookie, query and field", "")
	case c.Equals != "" && c.Regex != "":
		l.addError(path+".regex", "cannot be combined with equals", "")
	case c.Equals == "*" && isMaskReserved(c.Header+c.Cookie+c.Query):
		l.addError(path+".equals", maskedSecret, `restore the secret; to match a literal *, use regex: '^\*$'`)
	case c.Field != "" && c.Field != ruletext.RegisteredBalancer && c.Equals == "" && c.Regex == "":
		l.addError(path+".field", "requires equals or regex", "")
	case c.Field == "host" && c.Equals != strings.ToLower(c.Equals):
		l.addError(path+".equals", "must be in lower case, because the host is converted to lower case", "")
	case c.Field == ruletext.RegisteredBalancer && c.Equals != strings.ToLower(c.Equals):
		l.addError(path+".equals", "must be in lower case, because the names of balancers are converted to lower case", "")
	case c.Header != "" && !tokenForm.MatchString(c.Header):
		l.addError(path+".header", "must be a header name", "")
	case strings.ContainsAny(c.Cookie, "=; "):
		l.addError(path+".cookie", "must be a cookie name", "put the value into equals")
	}
}

func (l *loader) checkTemplates(path string, r *Rule, patterns ruletext.Patterns) {
	if must := checkRedirectTarget(r, patterns); must != "" {
		l.addError(path+".to", must, "")
	}
	l.checkRuleValues(path, r, patterns)
	l.checkBody(path, r, patterns)
	if must := checkRewritePath(r, patterns); must != "" {
		l.addError(path+".rewrite_path", must, "")
	}
	switch query, err := patterns.ParseTemplate(r.RewriteQuery.Value); {
	case err != nil:
		l.addError(path+".rewrite_query", err.Error(), "")
	case !isVisibleASCII(query.Sample()) || strings.Contains(query.Sample(), "#") || strings.HasPrefix(query.Sample(), "?"):
		l.addError(path+".rewrite_query", "must be a percent-encoded query string, without a leading ?", "")
	}
}

// checkRedirectTarget returns why the rule's `to` is invalid, or "". It checks only a target with a
// dollar sign, which checkText cannot judge without the rest of the rule.
func checkRedirectTarget(r *Rule, patterns ruletext.Patterns) string {
	sample := r.To
	if !strings.Contains(sample, "$") {
		return ""
	}
	if r.hasPatterns() {
		redirect, err := patterns.ParseRedirect(r.To)
		if err != nil {
			return err.Error()
		}
		if slices.ContainsFunc(strings.Split(redirect.Path.Sample(), "/"), func(s string) bool { return s == "." || s == ".." }) {
			return "must not contain dot segments"
		}
		sample = redirect.Sample()
	}
	return checkTarget(r.To, sample)
}

// checkRewritePath returns why the rule's rewrite_path is invalid, or "".
func checkRewritePath(r *Rule, patterns ruletext.Patterns) string {
	switch template, err := patterns.ParsePath(r.RewritePath); {
	case r.RewritePath == "":
		return ""
	case err != nil:
		return err.Error()
	case r.ReplacePrefix != "":
		return "cannot be combined with replace_prefix"
	case strings.Contains(r.RewritePath, "?"):
		return "must be a path without ?; put the query into rewrite_query"
	default:
		return cmp.Or(checkPathSyntax(template.SamplePath()), checkPathCanMatch(template.SamplePath()))
	}
}

// coversPatterns reports whether the path_regex and conditions of r are certain to match every
// request that o matches.
func (r *Rule) coversPatterns(o *Rule) bool {
	if slices.ContainsFunc(r.When, func(c Condition) bool { return !slices.Contains(o.When, c) }) {
		return false
	}
	if r.PathRegex == "" || r.PathRegex == o.PathRegex {
		return true
	}
	p, err := ruletext.CompilePattern(r.PathRegex)
	return err == nil && o.Path != "" && p.MatchString(o.Path)
}
