package rules

import (
	"slices"

	"github.com/quorate/quorate/proxy/rewrite"
)

// The response headers that describe the requested content, by what they state about it. See also lifetime.go.
var (
	formatHeaders = []string{"Content-Language", "Content-Type"}
	bodyHeaders   = []string{"Content-Digest", "Content-Disposition", "Content-Encoding", "Content-Location",
		"Content-MD5", "Digest", "ETag", "Last-Modified", "Repr-Digest"}
)

// DropContentChanges prepares m.Response for a response that quorate generates instead of the
// requested content. It removes the changes that describe that content, because they would make
// an error cacheable or unreadable. The changes that are meant for such a response stay: all those
// of the rule that rejects or redirects, the lifetime of a redirect, and the format of an error page.
func (m *Matched) DropContentChanges(status int) {
	m.Response = slices.DeleteFunc(m.Response, func(h *rewrite.Header) bool {
		switch {
		case m.respondsLocally() && slices.Contains(m.ruleForKey[keyAction].response, h):
			return false
		case isLifetime(h):
			return status/100 != 3
		case isAnyHeader(h, formatHeaders):
			r, _ := m.findErrorPage(status)
			return r == nil || r.Action == "files" || r.Action == "respond" || !slices.Contains(r.response, h)
		}
		return isAnyHeader(h, bodyHeaders)
	})
}

func isAnyHeader(h *rewrite.Header, names []string) bool {
	return slices.ContainsFunc(names, h.Covers)
}
