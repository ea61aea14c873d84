package rewrite

import (
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
)

// Answer describes the changes to a response's headers.
type Answer struct {
	Headers Headers
	Back    Back
}

// Head applies the changes to a copy of the response's header section. It copies from b, the buffer
// from which r was parsed, into the buffer named to, and updates r to refer to the returned copy.
// New text is appended after the original, so the spans of unchanged fields remain valid.
func (a *Answer) Head(r *http1.Response, b, to []byte, v *ruletext.Values) []byte {
	end := r.Reason.End
	if n := len(r.Fields); n > 0 {
		end = r.Fields[n-1].Value.End
	}
	to = append(to[:0], b[:end]...)
	fields := r.Fields[:0]
	edits := a.Headers.hasEdits()
	lengths := a.Headers.nameLengths() | 1<<len(contentLocation)
	for i, all := 0, r.Fields; i < len(all); i++ {
		f := &all[i]
		if !lengths.has(f.Name.Len()) && f.ID != http1.Location && f.ID != http1.SetCookie {
			fields = append(fields, *f)
			continue
		}
		name, start := bytesconv.UnsafeString(f.Name.Of(b)), len(to)
		switch {
		case a.Headers.Drops(name):
			continue
		case f.ID == http1.Location, f.ID == http1.Other && bytesconv.EqualFold(name, contentLocation):
			to = a.Back.appendURL(to, bytesconv.UnsafeString(f.Value.Of(b)))
			f.Value = newSpan(start, len(to))
		case f.ID == http1.SetCookie && a.Back.Public != a.Back.Worker:
			to = a.Back.appendCookie(to, bytesconv.UnsafeString(f.Value.Of(b)))
			f.Value = newSpan(start, len(to))
		}
		if edits && a.Headers.Edits(name) {
			start = len(to)
			to = a.Headers.AppendEdited(to, name, bytesconv.UnsafeString(f.Value.Of(to)), v)
			f.Value = newSpan(start, len(to))
		}
		fields = append(fields, *f)
	}
	for _, h := range a.Headers {
		for _, text := range h.Lines {
			to = append(to, "\r\n"...) // as complete lines, http1.Copier can copy them together
			start := len(to)
			to = append(append(to, h.Name...), ": "...)
			value := len(to)
			if h.isLink {
				to = text.AppendLink(to, v)
			} else {
				to = text.Append(to, v)
			}
			fields = append(fields, http1.Field{ID: http1.NameOf(h.Name), Name: newSpan(start, value-2), Value: newSpan(value, len(to))})
		}
	}
	r.Fields = fields
	return to
}

func newSpan(start, end int) http1.Span { return http1.Span{Start: uint32(start), End: uint32(end)} }

const contentLocation = "Content-Location"
