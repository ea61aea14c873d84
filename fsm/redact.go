package fsm

import (
	"slices"
	"strings"
)

// The history must not contain secrets. They can occur in the user info of a rule's target
// (https://user:password@host/ becomes https://*@host/), and in a value that a rule sets or tests
// or that a health check sends, such as that of Authorization (it becomes *). Apply does not
// interpret these, so a redacted entry has the same effect on a redacted state as the original
// entry had on the original state.

// Redacted returns e with its secrets and encrypted private keys masked.
func (e Entry) Redacted() Entry {
	if !slices.ContainsFunc(e.Commands, func(c Command) bool { return c.ACME != nil || c.Settings != nil && c.Settings.hasSecret() }) {
		return e
	}
	e.Commands = mapSlice(e.Commands, func(c Command) Command {
		if c.Settings != nil {
			c.Settings = c.Settings.Redacted()
		}
		if c.ACME != nil {
			c.ACME = c.ACME.redacted()
		}
		return c
	})
	return e
}

// Redacted returns s with its secrets and encrypted private keys masked. If s has any, the result
// has a different hash.
func (s *State) Redacted() *State {
	if s.redactedSettings == nil && len(s.acme.list) == 0 {
		return s
	}
	next := *s
	next.useACMERecords(s.redactedACME)
	if s.redactedSettings != nil {
		next.sum = next.sum.sub(s.settings.sum).add(s.redactedSettings.sum)
		next.settings, next.redactedSettings = *s.redactedSettings, nil
	}
	return &next
}

func (s *Settings) hasSecret() bool {
	for i := range s.Rules {
		r := &s.Rules[i]
		if slices.ContainsFunc(r.When, func(c Condition) bool { return c != c.Redacted() }) {
			return true
		}
		if r.RewriteQuery != nil && MaskQuery(*r.RewriteQuery) != *r.RewriteQuery || MaskURLQuery(r.Auth.URL) != r.Auth.URL {
			return true
		}
		if maskUserInfo(r.To) != r.To || slices.ContainsFunc(r.RequestHeaders.Set, Header.hasSecret) || slices.ContainsFunc(r.RequestHeaders.Add, Header.hasSecret) ||
			slices.ContainsFunc(r.AJPAttributes, Header.hasSecret) || slices.ContainsFunc(r.RequestHeaders.Edit, HeaderEdit.hasSecret) {
			return true
		}
	}
	return slices.ContainsFunc(s.Applications, func(a Application) bool { return slices.ContainsFunc(a.HealthCheck.Headers, Header.hasSecret) })
}

// Redacted returns a copy of s with its secrets masked, or s itself if it has none.
func (s *Settings) Redacted() *Settings {
	if !s.hasSecret() {
		return s
	}
	c := s.clone()
	for i := range c.Rules {
		r := &c.Rules[i]
		r.To, r.When = maskUserInfo(r.To), mapSlice(r.When, Condition.Redacted)
		r.Auth.URL = MaskURLQuery(r.Auth.URL)
		if r.RewriteQuery != nil {
			r.RewriteQuery = new(MaskQuery(*r.RewriteQuery))
		}
		for k, edit := range r.RequestHeaders.Edit {
			if edit.hasSecret() {
				r.RequestHeaders.Edit[k].Replacement = "*"
			}
		}
		maskHeaders(r.RequestHeaders.Set, r.RequestHeaders.Add, r.AJPAttributes)
	}
	for i := range c.Applications {
		maskHeaders(c.Applications[i].HealthCheck.Headers)
	}
	return &c
}

func maskHeaders(lists ...[]Header) {
	for _, list := range lists {
		for i := range list {
			if list[i].hasSecret() {
				list[i].Value = "*"
			}
		}
	}
}

// hasSecret guesses from the header's name whether its value is an unmasked secret.
func (h Header) hasSecret() bool { return h.Value != "" && h.Value != "*" && IsSecretName(h.Name) }

// IsSecretName guesses from the name of a header, cookie, attribute or parameter whether its value
// is a secret.
func IsSecretName(name string) bool {
	name = Lower(name)
	return slices.ContainsFunc([]string{"auth", "cookie", "credential", "key", "pass", "secret", "token"},
		func(word string) bool { return strings.Contains(name, word) })
}

func (e HeaderEdit) hasSecret() bool { return Header{e.Name, e.Replacement}.hasSecret() }

// MaskQuery replaces the values of the parameters whose names suggest a secret with "*". It keeps a
// value that starts with a capture or variable, because that value comes from the request.
func MaskQuery(query string) string { return maskParameters(query, true) }

// MaskURLQuery is like MaskQuery for the query of a URL that cannot contain variables.
func MaskURLQuery(url string) string {
	if base, query, ok := strings.Cut(url, "?"); ok {
		return base + "?" + maskParameters(query, false)
	}
	return url
}

func maskParameters(query string, keepReferences bool) string {
	parameters := strings.Split(query, "&")
	for i, p := range parameters {
		name, value, _ := strings.Cut(p, "=")
		isReference := keepReferences && strings.HasPrefix(value, "$") && !strings.HasPrefix(value, "$$")
		if (Header{name, value}).hasSecret() && !isReference {
			parameters[i] = name + "=*"
		}
	}
	return strings.Join(parameters, "&")
}

// maskUserInfo replaces the user info of a URL with "*". The result is never longer than url, so it
// cannot exceed a limit.
func maskUserInfo(url string) string {
	scheme, rest, ok := strings.Cut(url, "//")
	if !ok {
		return url
	}
	end := len(rest)
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		end = i
	}
	at := strings.LastIndexByte(rest[:end], '@')
	if at < 1 || rest[:at] == "*" {
		return url
	}
	return scheme + "//*" + rest[at:]
}
