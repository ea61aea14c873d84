package ruletext

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Edit is the header operation that changes existing values by pattern.
const Edit = "edit"

// maxEditedBytes bounds the result of a HeaderEdit. Without it, a pattern that matches at every
// position could multiply the size of a value.
const maxEditedBytes = 64 << 10

// A HeaderEdit replaces the matches of a pattern in a header value.
type HeaderEdit struct {
	pattern     *Pattern
	replacement []replacementPart
	maxMatches  int // negative: no limit
}

// A replacementPart is a template followed by a group of the pattern.
type replacementPart struct {
	text  Text
	group int // negative: none
}

// groupReference also matches $$, so that $$1 is not mistaken for a reference.
var groupReference = regexp.MustCompile(`\$(\$|[0-9]|\{\w+\})`)

// ParseHeaderEdit returns an edit that replaces the first match of pattern, or all matches. In
// addition to the variables of Parse, the replacement can contain $0 to $9 and ${name}.
func ParseHeaderEdit(pattern *Pattern, replacement string, all bool) (*HeaderEdit, error) {
	if hasControlChars(replacement) {
		return nil, errControlChars
	}
	e := &HeaderEdit{pattern: pattern, maxMatches: 1}
	if all {
		e.maxMatches = -1
	}
	var errs []error
	addPart := func(template string, group int) {
		text, err := Parse(template)
		e.replacement, errs = append(e.replacement, replacementPart{text, group}), append(errs, err)
	}
	from := 0
	for _, at := range groupReference.FindAllStringIndex(replacement, -1) {
		reference := replacement[at[0]:at[1]]
		if reference == "$$" {
			continue
		}
		name := strings.Trim(reference, "${}")
		group, err := strconv.Atoi(name)
		if err != nil {
			group = pattern.SubexpIndex(name)
		}
		if group < 0 || group > pattern.NumSubexp() {
			return nil, fmt.Errorf("%s is not a group of the pattern %s", reference, pattern)
		}
		addPart(replacement[from:at[0]], group)
		from = at[1]
	}
	addPart(replacement[from:], -1)
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return e, nil
}

// Append appends the edited value to the given buffer. If the result would exceed 64 KiB, it
// appends the value unchanged.
func (e *HeaderEdit) Append(to []byte, value string, v *Values) []byte {
	start, from := len(to), 0
	for _, match := range e.pattern.FindAllStringSubmatchIndex(value, e.maxMatches) {
		to = append(to, value[from:match[0]]...)
		for _, part := range e.replacement {
			to = part.text.Append(to, v)
			if g := 2 * part.group; g >= 0 && match[g] >= 0 {
				to = append(to, value[match[g]:match[g+1]]...)
			}
			if len(to)-start+len(value)-match[1] > maxEditedBytes {
				return append(to[:start], value...)
			}
		}
		from = match[1]
	}
	return append(to, value[from:]...)
}

var errControlChars = errors.New("a header value must be a single line without control characters")

func hasControlChars(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return (r < ' ' && r != '\t') || r == 0x7f })
}
