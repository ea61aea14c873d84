package rewrite

import (
	"bytes"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/ruletext"
)

// compileEdit returns nil for an invalid edit.
func compileEdit(e fsm.HeaderEdit) *ruletext.HeaderEdit {
	pattern, err := ruletext.CompilePattern(e.Regex)
	if err != nil {
		return nil
	}
	edit, _ := ruletext.ParseHeaderEdit(pattern, e.Replacement, e.All)
	return edit
}

func (all Headers) hasEdits() bool {
	return slices.ContainsFunc(all, func(h *Header) bool { return len(h.edits) > 0 })
}

// Edits reports whether the values of the named header are edited.
func (all Headers) Edits(name string) bool {
	return slices.ContainsFunc(all, func(h *Header) bool { return len(h.edits) > 0 && strings.EqualFold(h.Name, name) }) && !all.Drops(name)
}

// AppendEdited applies the edits for the named header to one value, in order, and appends the result
// to the given buffer. Edits must have returned true for the name.
func (all Headers) AppendEdited(to []byte, name, value string, v *ruletext.Values) []byte {
	start := len(to)
	to = append(to, value...)
	for _, edit := range all.find(name).edits {
		end := len(to)
		to = edit.Append(to, bytesconv.UnsafeString(to[start:]), v)
		to = append(to[:start], bytes.Trim(to[end:], " \t")...) // HTTP/2 forbids whitespace at either end
	}
	return to
}

// appendEditedLines appends an edited copy of each header line in head[from:] that has edits.
func (all Headers) appendEditedLines(head []byte, from int, v *ruletext.Values) []byte {
	if !all.hasEdits() {
		return head
	}
	for line := range bytes.Lines(head[from:]) {
		if name := lineName(line); all.Edits(name) {
			value := bytesconv.UnsafeString(bytes.Trim(line[len(name)+1:], " \t\r\n"))
			head = append(append(head, name...), ": "...)
			head = append(all.AppendEdited(head, name, value, v), "\r\n"...)
		}
	}
	return head
}

// lineName returns the name in a header line.
func lineName(line []byte) string {
	name, _, _ := strings.Cut(bytesconv.UnsafeString(line), ":")
	return name
}
