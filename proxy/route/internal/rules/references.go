package rules

import (
	"slices"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// Headers and bodies can refer to captures, $query and $request_uri. They are written long after Match, when
// the request has been rewritten and its buffer may have moved, so Match stores these values.

// A reference is a part of a header value or of a body whose value Match stores.
type reference struct {
	*ruletext.Part
	isInBody bool // the body escapes the value itself
}

// A storedValue locates the value of a reference in rareScratch.text.
type storedValue struct {
	part       *ruletext.Part
	start, end int
}

// The characters that a header value takes unchanged from a URL. The others could end a line, a quoted string or
// a <link>. A decoded value also cannot start another attribute or list item.
const (
	safeFromDecoded = urlpath.UnreservedChars + "/!$&*+=:@"
	safeFromEncoded = safeFromDecoded + "%?,;()[]{}|^"
)

func (r *Rule) listReferences() (list []reference) {
	parts := slices.Concat(referencesIn(r.request), referencesIn(r.response))
	if r.auth != nil {
		parts = append(parts, referencesIn(r.auth.ServiceHeaders)...)
	}
	for _, a := range r.attributes {
		parts = append(parts, a.value.References()...)
	}
	for _, p := range parts {
		list = append(list, reference{Part: p})
	}
	if r.fixed != nil {
		for _, p := range r.fixed.Body.Text.References() {
			list = append(list, reference{Part: p, isInBody: true})
		}
	}
	return list
}

func referencesIn(headers rewrite.Headers) (parts []*ruletext.Part) {
	for _, h := range headers {
		for _, line := range h.Lines {
			parts = append(parts, line.References()...)
		}
	}
	return parts
}

// storeValues stores the values of the references of r, which matches f with the given path.
func (m *Matched) storeValues(r *Rule, f *Request, path string) {
	matching := *f
	matching.Path.Match = path
	e := expansion{Rule: r, request: &matching}
	memory := m.scratch()
	for _, ref := range r.references {
		start := len(memory.text)
		if ref.isInBody {
			memory.text = append(memory.text, e.value(*ref.Part)...)
		} else {
			memory.text = e.appendHeaderValue(memory.text, *ref.Part)
		}
		memory.values = append(memory.values, storedValue{ref.Part, start, len(memory.text)})
	}
}

// appendHeaderValue appends the value of p in the form for a header. What comes from the URL is percent-encoded.
// What comes from a header or a cookie is unchanged, because the parser has accepted it as a header value.
func (e *expansion) appendHeaderValue(b []byte, p ruletext.Part) []byte {
	isParameter := p.Source == ruletext.FromValue && e.conditions[p.Pattern-1].Query != ""
	switch {
	case p.Source == ruletext.FromPath || isParameter:
		return urlpath.AppendEscapedExcept(b, e.value(p), safeFromDecoded)
	case p.Source == ruletext.FromQuery || p.Source == ruletext.FromTarget:
		return urlpath.AppendEscapedExcept(b, e.value(p), safeFromEncoded)
	}
	return append(b, e.value(p)...)
}

// ReferenceValue returns the stored value of a reference. It is valid until Reset.
func (m *Matched) ReferenceValue(p *ruletext.Part) string {
	memory := m.scratch()
	for _, v := range memory.values {
		if v.part == p {
			return bytesconv.UnsafeString(memory.text[v.start:v.end])
		}
	}
	return ""
}

// readRequest stores the values that the effective rules need, and adds Vary. For a client without a certificate,
// it drops the request headers with $client_subject, because an application might take an empty one for a login.
func (m *Matched) readRequest(s *Set, f *Request) {
	for _, r := range m.effective {
		if !r.readsRequest {
			continue
		}
		m.storeValues(r, f, f.Path.Match)
		if !f.Certificate {
			m.Request = slices.DeleteFunc(m.Request, (*rewrite.Header).HasSubject)
		}
	}
	if s.varying != nil {
		m.addVary(s.varying, f)
	}
}
