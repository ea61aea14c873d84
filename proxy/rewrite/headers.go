// Package rewrite applies shared.rules to request and response headers. It sets, adds and removes
// headers, and maps the URLs and cookie paths in a response back when a rule has rewritten the
// request path. It does no I/O.
package rewrite

import (
	"bytes"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
)

// Header describes the changes to all headers with one name, or the removal of those that match a pattern.
type Header struct {
	Name  string
	Drop  bool            // remove the existing lines
	Lines []ruletext.Text // values to add
	File  string          // the file that holds the value, or ""

	edits     []*ruletext.HeaderEdit // changes to the existing lines
	isPattern bool                   // Name is a ruletext.HeaderPattern
	isLink    bool                   // see ruletext.IsLinkHeader
}

// Covers reports whether the changes are for the named header.
func (h *Header) Covers(name string) bool {
	if h.isPattern {
		return ruletext.HeaderPattern(h.Name).Matches(name)
	}
	return bytesconv.EqualFold(h.Name, name)
}

// Writes reports whether h sets, adds or edits a value, and does not just remove the header.
func (h *Header) Writes() bool { return len(h.Lines)+len(h.edits) > 0 }

// HasSubject reports whether a value of h contains $client_subject.
func (h *Header) HasSubject() bool { return slices.ContainsFunc(h.Lines, ruletext.Text.HasSubject) }

// Headers lists the changes to one header section. Each name occurs at most once.
type Headers []*Header

// ForRequests compiles a rule's request_headers, with the rule's patterns. It skips changes that are not allowed.
// Configuration validation normally rejects them, but an older version without that check may have
// written the rule to the Raft log.
func ForRequests(c *fsm.HeaderChanges, patterns ruletext.Patterns) Headers {
	return compileChanges(c, patterns, ruletext.CheckRequestHeader)
}

// WithFiles adds a rule's request_header_files to its request_headers.
func (all Headers) WithFiles(files []fsm.Header) Headers {
	for _, h := range files {
		if ruletext.CheckRequestHeader(ruletext.Add, h.Name) == nil && all.find(h.Name) == nil {
			all = append(all, &Header{Name: h.Name, Drop: true, Lines: []ruletext.Text{ruletext.FromFile(h.Value)}, File: h.Value})
		}
	}
	return all
}

// ForAnswers compiles a rule's response_headers, like ForRequests.
func ForAnswers(c *fsm.HeaderChanges, patterns ruletext.Patterns) Headers {
	return compileChanges(c, patterns, ruletext.CheckResponseHeader)
}

// ForService compiles a rule's auth.request_headers, like ForRequests.
func ForService(set []fsm.Header, patterns ruletext.Patterns) Headers {
	return compileChanges(&fsm.HeaderChanges{Set: set}, patterns, ruletext.CheckServiceHeader)
}

func compileChanges(c *fsm.HeaderChanges, patterns ruletext.Patterns, check func(change, name string) error) (all Headers) {
	byName := map[string]*Header{} // a stored rule can have 100,000 names
	headerNamed := func(name string) *Header {
		key := fsm.Lower(name)
		if byName[key] == nil {
			byName[key] = &Header{Name: name, isLink: ruletext.IsLinkHeader(name)}
			all = append(all, byName[key])
		}
		return byName[key]
	}
	change := func(how, name string, values ...fsm.Header) {
		if check(how, name) != nil {
			return
		}
		at := headerNamed(name)
		at.Drop = at.Drop || how != ruletext.Add
		// An earlier release can have stored a pattern that is not allowed, or one outside remove. It
		// remains a literal name.
		at.isPattern = ruletext.IsHeaderPattern(name) && ruletext.CheckHeaderWildcard(how, name, check) == nil
		for _, v := range values {
			if text, err := patterns.ParseValue(v.Value); err == nil {
				at.Lines = append(at.Lines, text)
			}
		}
	}
	for _, name := range c.Remove {
		change(ruletext.Remove, name)
	}
	for _, h := range c.Set {
		change(ruletext.Set, h.Name, h)
	}
	for _, h := range c.Add {
		change(ruletext.Add, h.Name, h)
	}
	for _, e := range c.Edit {
		if edit := compileEdit(e); edit != nil && check(ruletext.Edit, e.Name) == nil {
			at := headerNamed(e.Name)
			at.edits = append(at.edits, edit)
		}
	}
	return all
}

func (all Headers) find(name string) *Header {
	for _, h := range all {
		if bytesconv.EqualFold(h.Name, name) {
			return h
		}
	}
	return nil
}

// With returns the receiver's changes merged with those of a later rule. For each header name, the
// earlier rule takes precedence.
func (all Headers) With(later Headers) Headers {
	earlier := all
	for _, h := range later {
		if !earlier.Covers(h.Name) {
			all = append(all, h)
		}
	}
	return all
}

// Covers reports whether any of the changes is for the named header.
func (all Headers) Covers(name string) bool {
	for _, h := range all {
		if h.Covers(name) {
			return true
		}
	}
	return false
}

// Drops reports whether headers with this name are removed.
func (all Headers) Drops(name string) bool {
	for i, h := range all {
		if h.isPattern {
			// A rule lists its removals first, so only an earlier rule can exempt a header from the pattern.
			if h.Covers(name) && all[:i].find(name) == nil {
				return true
			}
		} else if h.Drop && len(h.Name) == len(name) && ruletext.SameHeaderName(h.Name, name) {
			return true
		}
	}
	return false
}

// mayConcern is a fast test whether a header line can have one of the names, by the position of its colon.
func (all Headers) mayConcern(line []byte) bool {
	for _, h := range all {
		if n := len(h.Name); h.isPattern || (n < len(line) && line[n] == ':') {
			return true
		}
	}
	return false
}

// A lengthSet holds the lengths of header names, modulo 64. It rules out most names without a comparison.
type lengthSet uint64

func (s lengthSet) has(length int) bool { return s>>(length&63)&1 != 0 }

func (all Headers) nameLengths() (s lengthSet) {
	for _, h := range all {
		if h.isPattern {
			return ^lengthSet(0)
		}
		s |= 1 << (len(h.Name) & 63)
	}
	return s
}

// Alters reports whether Host or one of the fields, which were parsed from b, is removed or edited.
func (all Headers) Alters(fields []http1.Field, b []byte) bool {
	lengths := all.nameLengths()
	alters := func(name string) bool { return all.Drops(name) || all.Edits(name) }
	for i := range fields {
		if name := fields[i].Name; lengths.has(name.Len()) && alters(bytesconv.UnsafeString(name.Of(b))) {
			return true
		}
	}
	return lengths.has(len("Host")) && alters("Host")
}

// Value returns the value to which the rules set a header, or "" if they do not set it.
func (all Headers) Value(name string, v *ruletext.Values) string {
	if h := all.find(name); h != nil && h.Drop && len(h.Lines) > 0 {
		return h.Lines[0].String(v)
	}
	return ""
}

// FirstLine returns the first value that the rules set or add for a header, or "" if there is none.
func (all Headers) FirstLine(name string, v *ruletext.Values) string {
	if h := all.find(name); h != nil && len(h.Lines) > 0 {
		return h.Lines[0].String(v)
	}
	return ""
}

// Request applies the changes in place to the header lines in head[from:], which must not yet
// include the final empty line. The lines argument is the number of header lines. Request returns
// the updated buffer and line count.
func (all Headers) Request(head []byte, from, lines int, v *ruletext.Values) ([]byte, int) {
	if len(all) == 0 {
		return head, lines
	}
	// Edited lines are appended first, because they can grow. Their originals are then dropped.
	end := len(head)
	head = all.appendEditedLines(head, from, v)
	to := from // end of the retained lines
	for next := from; next < len(head); {
		line := head[next:]
		line = line[:bytes.IndexByte(line, '\n')+1]
		switch {
		case all.mayConcern(line) && all.Drops(lineName(line)):
			lines--
		case next < end && end < len(head) && all.Edits(lineName(line)):
		case to == next:
			to += len(line)
		default:
			to += copy(head[to:], line)
		}
		next += len(line)
	}
	head = head[:to]
	for _, h := range all {
		for _, value := range h.Lines {
			head = append(append(head, h.Name...), ": "...)
			head = append(value.Append(head, v), "\r\n"...)
			lines++
		}
	}
	return head, lines
}
