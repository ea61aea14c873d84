package fsm

import (
	"slices"
	"strings"
)

// Secrets in the settings must be neither shown nor archived. Apply does not interpret them, so a
// redacted entry has the same effect on a redacted state as the original entry had on the original
// state. The hashes in archives depend on what is masked: see redact_archive.go before changing it.

// maskCommands returns a masked copy of commands, or commands itself if none can have a secret.
func (m masking) maskCommands(commands []Command) []Command {
	if !mayHaveSecrets(commands) {
		return commands
	}
	commands = slices.Clone(commands)
	for i := range commands {
		c := &commands[i]
		if c.Settings != nil {
			c.Settings = m.maskSettings(c.Settings)
		}
		c.redactPayload()
	}
	return commands
}

func mayHaveSecrets(commands []Command) bool {
	for i := range commands {
		if commands[i].Settings != nil || commands[i].hasSecretPayload() {
			return true
		}
	}
	return false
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

// Redacted returns a copy of s with its secrets masked, or s itself if it has none.
func (s *Settings) Redacted() *Settings { return latestMasking.maskSettings(s) }

func (m masking) maskSettings(s *Settings) *Settings {
	if m == masking5 {
		return s.masked(maskRuleInSchema5, func(c *HealthCheck) { maskHeaders(c.Headers, m.hasSecret) })
	}
	return s.masked(m.maskRule, m.maskHealthCheck)
}

// masked returns a copy of s that the given functions have edited, or s itself if they change nothing.
func (s *Settings) masked(rule func(*Rule), check func(*HealthCheck)) *Settings {
	application := func(a *Application) { check(&a.HealthCheck) }
	if !ruleFields.changesAny(s.Rules, rule) && !applicationFields.changesAny(s.Applications, application) {
		return s
	}
	c := s.clone()
	for i := range c.Rules {
		rule(&c.Rules[i])
	}
	for i := range c.Applications {
		application(&c.Applications[i])
	}
	return &c
}

func (m masking) maskRule(r *Rule) {
	r.To = m.maskURL(r.To, r.PathRegex != "" || len(r.When) > 0)
	r.Auth.URL = m.maskURL(r.Auth.URL, false)
	r.Auth.SignInURL = m.maskURL(r.Auth.SignInURL, true)
	r.When = mapSlice(r.When, m.maskCondition)
	if r.RewriteQuery != nil {
		r.RewriteQuery = new(m.maskParameters(*r.RewriteQuery, m.hasSecretInParameter))
	}
	if m >= masking8 {
		r.ReplacePrefix = m.maskPathParameters(r.ReplacePrefix, m.hasSecretLiteral)
		r.RewritePath = m.maskPathParameters(r.RewritePath, m.hasSecretInParameter)
	}
	maskRequestValues(r, m.hasSecretInTemplate)
	if m == maskingAll {
		r.RequestHeaders.Edit = mapSlice(r.RequestHeaders.Edit, maskWholeEdit)
	}
	if m == maskingAll && r.Body != "" { // access rules can keep it from the reader
		r.Body = "*"
	}
}

func (m masking) maskHealthCheck(c *HealthCheck) {
	c.Path = m.maskURL(c.Path, false)
	maskHeaders(c.Headers, m.hasSecretLiteral)
}

// maskRequestValues masks the headers and attributes that a rule sends to workers and to its authentication service.
func maskRequestValues(r *Rule, isSecret func(Header) bool) {
	maskHeaders(r.RequestHeaders.Set, isSecret)
	maskHeaders(r.RequestHeaders.Add, isSecret)
	maskHeaders(r.AJPAttributes, isSecret)
	maskHeaders(r.Auth.RequestHeaders, isSecret)
	for i, edit := range r.RequestHeaders.Edit {
		if isSecret(Header{edit.Name, edit.Replacement}) {
			r.RequestHeaders.Edit[i].Replacement = "*"
		}
	}
}

func maskHeaders(list []Header, isSecret func(Header) bool) {
	for i := range list {
		if isSecret(list[i]) {
			list[i].Value = "*"
		}
	}
}

// Redacted returns c with the probable secrets in its operand masked, such as the value of X-Api-Key.
func (c Condition) Redacted() Condition { return latestMasking.maskCondition(c) }

// RedactedInSchema is like Redacted, but masks only what the archives of a schema version mask. The version must be at least 6.
func (c Condition) RedactedInSchema(schema uint16) Condition {
	return maskingOf(schema).maskCondition(c)
}

func (m masking) maskCondition(c Condition) Condition {
	switch {
	case m == maskingAll:
		return maskWholeOperand(c)
	case c.Field == "query":
		c.Equals = m.maskParameters(c.Equals, m.hasSecretLiteral)
		c.Regex = m.maskQueryPattern(c.Regex)
		return c
	case isSwitch(c.Equals):
		return c
	}
	return m.maskOperand(c)
}

// maskOperand returns c with equals: * if the name of its subject suggests a secret. A pattern with a
// named group is kept, because the rule's templates need it.
func (m masking) maskOperand(c Condition) Condition {
	hasNamedGroup := strings.Contains(c.Regex, "(?P<") || strings.Contains(c.Regex, "(?<")
	if m.hasSecret(Header{c.Header + c.Cookie + c.Query, c.Equals + c.Regex}) && !hasNamedGroup {
		c.Equals, c.Regex = "*", ""
	}
	return c
}
