package config

import (
	"iter"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// A ruleValue is a header or an AJP attribute that a rule sets.
type ruleValue struct {
	section    string // relative to the rule, such as request_headers.set
	name, text string
}

func (v ruleValue) path(rule string) string { return joinPath(joinPath(rule, v.section), v.name) }

// carriesSubject reports whether v passes $client_subject to workers in a header.
func (v ruleValue) carriesSubject() bool {
	return strings.HasPrefix(v.section, "request_headers") && strings.Contains(strings.ReplaceAll(v.text, "$$", " "), "$client_subject")
}

// values yields the headers and attributes whose values can contain variables and captures.
func (r *Rule) values() iter.Seq[ruleValue] {
	return func(yield func(ruleValue) bool) {
		var serviceHeaders map[string]string
		if r.Auth != nil {
			serviceHeaders = r.Auth.RequestHeaders
		}
		for _, section := range []struct {
			key    string
			values map[string]string
		}{
			{"request_headers.set", r.RequestHeaders.Set},
			{"request_headers.add", r.RequestHeaders.Add},
			{"response_headers.set", r.ResponseHeaders.Set},
			{"response_headers.add", r.ResponseHeaders.Add},
			{"ajp_attributes", r.AJPAttributes},
			{"auth.request_headers", serviceHeaders},
		} {
			for _, name := range sortedNames(section.values) {
				if !yield(ruleValue{section.key, name, section.values[name]}) {
					return
				}
			}
		}
	}
}

// checkRuleValues validates the variables and captures in the values of the rule at path.
func (l *loader) checkRuleValues(path string, r *Rule, patterns ruletext.Patterns) {
	for v := range r.values() {
		text, err := patterns.ParseValue(v.text)
		if err == nil && strings.HasPrefix(v.section, "response_headers") && ruletext.IsLinkHeader(v.name) {
			err = text.CheckLink()
		}
		if err == nil && v.carriesSubject() {
			err = ruletext.CheckSubjectHeader(v.name)
		}
		if err != nil && !l.hasError(v.path(path)) {
			l.addError(v.path(path), err.Error(), "")
		}
		l.checkTextSize(v.path(path), text)
	}
}

// checkTextSize reports a value with too many captures and variables.
func (l *loader) checkTextSize(path string, text ruletext.Text) {
	if err := text.CheckSize(); err != nil {
		l.refuseChange(path, err.Error(), "remove some, or write $$ for a literal dollar sign")
	}
}
