package fsm

import (
	"slices"
	"strings"
)

// Only the archives of schema version 5 or earlier, and the upgrade from such a version, need this file.

func requestsRedactionSchema(c Command) bool { return c.Op == OpSchema && c.Version >= redactionSchema }

// MayUnmask reports whether archives can show values after e that they masked before it. Archived
// then needs the original state. For any other entry, the archived state is sufficient.
func (e Entry) MayUnmask() bool {
	const firstWithHeaders = 3
	return e.Schema >= firstWithHeaders && e.Schema < redactionSchema && slices.ContainsFunc(e.Commands, requestsRedactionSchema)
}

func maskRuleInSchema5(r *Rule) {
	const m = masking5
	r.To = maskUserInfo(r.To)
	r.When = mapSlice(r.When, m.maskOperand)
	if base, query, ok := strings.Cut(r.Auth.URL, "?"); ok {
		r.Auth.URL = base + "?" + m.maskParameters(query, m.hasSecret)
	}
	if r.RewriteQuery != nil {
		isSecret := func(p Header) bool { return m.hasSecret(p) && !startsWithReference(p.Value) }
		r.RewriteQuery = new(m.maskParameters(*r.RewriteQuery, isSecret))
	}
	maskRequestValues(r, m.hasSecret)
}
