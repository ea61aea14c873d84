package rules

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
)

// A rule's cache lifetime is meant for the requested content, so an error never gets it. A response of quorate
// itself already has no-store, and the rule's changes are dropped. A worker's error can have a lifetime of its own
// that the rule was meant to override, so there they are replaced.

var lifetimeHeaders = []string{"Cache-Control", "CDN-Cache-Control", "Expires", "Surrogate-Control", "X-Accel-Expires"}

// isLifetime reports whether h changes a header that tells caches how long to keep a response. That includes the headers for
// one CDN, such as Cloudflare-CDN-Cache-Control (RFC 9213).
func isLifetime(h *rewrite.Header) bool {
	const suffix = "-Cache-Control"
	return isAnyHeader(h, lifetimeHeaders) || strings.EqualFold(h.Name[max(0, len(h.Name)-len(suffix)):], suffix)
}

// DropLifetimeChanges removes the changes from m.Response that could make the response cacheable.
func (m *Matched) DropLifetimeChanges() { m.Response = slices.DeleteFunc(m.Response, isLifetime) }

var (
	noStore = literalText("no-store")
	expired = literalText("0")
)

func literalText(s string) []ruletext.Text {
	text, _ := ruletext.Patterns{}.ParseValue(s)
	return []ruletext.Text{text}
}

// ReplaceLifetimeChanges prepares m.Response for a worker's error. Each change that could give it a lifetime forbids
// caching instead.
func (m *Matched) ReplaceLifetimeChanges(v *ruletext.Values) {
	for i, h := range m.Response {
		if !h.Writes() || !isLifetime(h) || grantsNoLifetime(h, v) {
			continue
		}
		m.Response[i] = &rewrite.Header{Name: h.Name, Drop: true, Lines: noStore}
		if h.Covers("Expires") || h.Covers("X-Accel-Expires") {
			m.Response[i].Lines = expired
		}
	}
}

// grantsNoLifetime reports whether the value that h writes forbids caching already, or is not about caching: without
// max-age, Surrogate-Control only asks for processing, such as that of Edge Side Includes.
func grantsNoLifetime(h *rewrite.Header, v *ruletext.Values) bool {
	has := func(directive string) bool {
		return slices.ContainsFunc(h.Lines, func(t ruletext.Text) bool { return strings.Contains(strings.ToLower(t.String(v)), directive) })
	}
	return has("no-store") || (h.Covers("Surrogate-Control") && len(h.Lines) > 0 && !has("max-age"))
}
