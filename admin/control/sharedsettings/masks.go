package sharedsettings

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// Under most names, an asterisk is both a valid value and the mask of a secret. Package config
// accepts it, because only the current settings show whether it replaces a secret.

// A secretValue is a value that a printed configuration can mask.
type secretValue struct {
	name, text string
	isAsterisk bool
}

// A secretHolder is a rule or a health check that has such values.
type secretHolder struct {
	key     string // such as shared.rules[2]
	content string // identifies it at any position
	values  []secretValue
}

// checkMasks returns an error if a change removes a secret, and a new or changed rule or health check has an
// asterisk under its name.
func checkMasks(now, next *fsm.Settings) error {
	before, after := secretHolders(now), secretHolders(next)
	removed := map[secretValue]int{}
	unchanged := map[string]int{}
	for _, h := range before {
		unchanged[h.content]++
		for _, v := range h.values {
			removed[v]++
		}
	}
	for _, h := range after {
		for _, v := range h.values {
			removed[v]--
		}
	}
	losesSecret := map[string]bool{}
	for v, count := range removed {
		if count > 0 && !v.isAsterisk {
			losesSecret[v.name] = true
		}
	}
	for _, h := range after {
		if unchanged[h.content] > 0 {
			unchanged[h.content]--
			continue
		}
		for _, v := range h.values {
			if v.isAsterisk && losesSecret[v.name] {
				err := fmt.Errorf("%s: the * in %s is the mask of a secret that this change would remove; "+
					"restore the secret, or for a literal *, first remove the secret in a separate change", h.key, v.name)
				return endpoint.WithCode(api.InvalidRequestError{Field: h.key, Err: err}, endpoint.MaskedSecret)
			}
		}
	}
	return nil
}

// checkArchivedMasks returns an error if settings from the history have an asterisk that can be a mask.
func checkArchivedMasks(schema uint16, then *fsm.Settings) error {
	const firstWithAllMasks = 8 // package config refuses the masks of earlier schema versions
	if schema < firstWithAllMasks {
		return nil
	}
	for _, h := range secretHolders(then) {
		for _, v := range h.values {
			if v.isAsterisk && (v.name == queryPatternName || fsm.IsSecretName(v.name)) {
				return forgottenSecretError(h.key)
			}
		}
	}
	return nil
}

func secretHolders(s *fsm.Settings) (holders []secretHolder) {
	add := func(key string, item any, values []secretValue) {
		if len(values) > 0 {
			content, _ := json.Marshal(item) // plain data cannot fail
			holders = append(holders, secretHolder{key, string(content), values})
		}
	}
	for i, r := range s.Rules {
		add(fmt.Sprintf("shared.rules[%d]", i), r, secretsOfRule(r))
	}
	for i, a := range s.Applications {
		values := secretsAmong(slices.Concat(a.HealthCheck.Headers, parametersOf(a.HealthCheck.Path)))
		add(fmt.Sprintf("shared.applications[%d].health_check", i), a, values)
	}
	return holders
}

func secretsOfRule(r fsm.Rule) (values []secretValue) {
	named := slices.Concat(r.RequestHeaders.Set, r.RequestHeaders.Add, r.AJPAttributes, r.Auth.RequestHeaders,
		parametersOf(r.To), parametersOf(r.RewritePath), parametersOf(r.Auth.URL), parametersOf(r.Auth.SignInURL))
	named = append(named, fsm.Header{Name: "the body", Value: r.Body})
	if r.RewriteQuery != nil {
		named = append(named, parametersOf(*r.RewriteQuery)...)
	}
	for _, edit := range r.RequestHeaders.Edit {
		isAsterisk := edit.Replacement == "*" || edit.Regex == fsm.MaskedPattern
		values = append(values, secretValue{fsm.Lower(edit.Name), edit.Regex + "\n" + edit.Replacement, isAsterisk})
	}
	for _, c := range r.When {
		if c.Field == "query" {
			named = append(named, parametersOf(c.Equals)...)
			values = append(values, secretsOfPattern(c.Regex)...)
		}
		if operand := c.Equals + c.Regex; operand != "" {
			name := cmp.Or(fsm.Lower(c.Header+c.Cookie+c.Query), "the condition on the "+c.Field)
			isAsterisk := c.Equals == "*" || strings.HasPrefix(c.Regex, fsm.MaskedPattern+"(?P<")
			values = append(values, secretValue{name, operand, isAsterisk})
		}
	}
	return append(values, secretsAmong(named)...)
}

func secretsAmong(named []fsm.Header) (values []secretValue) {
	for _, h := range named {
		if h.Value != "" {
			values = append(values, secretValue{fsm.Lower(h.Name), h.Value, h.Value == "*"})
		}
	}
	return values
}

const queryPatternName = "the query pattern"

// secretsOfPattern treats a pattern for a whole query as one value, which can have both a secret and an asterisk.
func secretsOfPattern(pattern string) (values []secretValue) {
	const marker = "\x00\x00"
	mask := func(p string) string { return fsm.Condition{Field: "query", Regex: p}.Redacted().Regex }
	if mask(pattern) != pattern {
		values = append(values, secretValue{queryPatternName, pattern, false})
	}
	if strings.Count(mask(strings.ReplaceAll(pattern, `\*`, marker)), marker) < strings.Count(pattern, `\*`) {
		values = append(values, secretValue{queryPatternName, pattern, true})
	}
	return values
}

// urlParameter matches NAME=VALUE in a path, query or fragment. A slash can start a value, and otherwise ends it.
var urlParameter = regexp.MustCompile(`([^?&;#=]+)=(/?[^?&;#/]*)`)

func parametersOf(url string) (parameters []fsm.Header) {
	for _, match := range urlParameter.FindAllStringSubmatch(url, -1) {
		parameters = append(parameters, fsm.Header{Name: match[1], Value: match[2]})
	}
	return parameters
}
