package rewrite

import (
	"bytes"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
)

// withEdits compiles edits and adds them to the changes. Like compileChanges, it skips invalid ones.
func (all Headers) withEdits(edits []fsm.HeaderEdit) Headers {
	for _, e := range edits {
		pattern, err := ruletext.CompilePattern(e.Regex)
		if err != nil || ruletext.CheckResponseHeader(ruletext.Edit, e.Name) != nil {
			continue
		}
		edit, err := ruletext.ParseHeaderEdit(pattern, e.Replacement, e.All)
		if err != nil {
			continue
		}
		h := all.find(e.Name)
		if h == nil {
			h = &Header{Name: e.Name}
			all = append(all, h)
		}
		h.edits = append(h.edits, edit)
	}
	return all
}

// applyEdits applies the edits for the named header to one value in buf, in order. It appends the
// results to buf, and returns the extended buffer and the span of the final value.
func (all Headers) applyEdits(name string, buf []byte, value http1.Span, v *ruletext.Values) ([]byte, http1.Span) {
	for _, h := range all {
		if len(h.edits) == 0 || !strings.EqualFold(h.Name, name) {
			continue
		}
		for _, edit := range h.edits {
			start := len(buf)
			buf = edit.Append(buf, bytesconv.UnsafeString(value.Of(buf)), v)
			// HTTP/2 forbids whitespace at either end of a value.
			buf = append(buf[:start], bytes.Trim(buf[start:], " \t")...)
			value = newSpan(start, len(buf))
		}
	}
	return buf, value
}
