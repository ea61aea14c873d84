// Package result builds the output of a conversion: the new configuration, a report with an entry
// for each directive, and the secret files.
package result

import (
	"slices"
	"strings"
)

// Kind classifies the outcome of converting a directive.
type Kind byte

const (
	Copied    Kind = '=' // the same value under another name
	Converted Kind = '~' // replaced by an equivalent or nearly equivalent setting
	Manual    Kind = '!' // no equivalent; it needs manual review
	Needless  Kind = '-' // not needed in quorate
)

// MarshalText returns the symbol that represents the kind in the report.
func (k Kind) MarshalText() ([]byte, error) { return []byte{byte(k)}, nil }

// Item is one entry of the report.
type Item struct {
	File      string `json:"file"`
	Line      int    `json:"line"`
	Directive string `json:"directive"`
	Value     string `json:"value"` // the arguments as written, with secrets redacted
	Kind      Kind   `json:"kind"`
	Path      string `json:"path"` // the key in the new configuration, or ""
	Note      string `json:"note"`
}

// rank returns the position of the item's group in a report: opened paths, closed paths, and the rest.
func (i Item) rank() int {
	if i.widensAccess() {
		return -2
	}
	if strings.Contains(i.Note, RestrictionClosed) {
		return -1
	}
	return 0
}

// widensAccess reports whether quorate allows clients or workers that the old server denied.
func (i Item) widensAccess() bool { return strings.Contains(i.Note, RestrictionLost) }

// Secret is a secret file that the new configuration refers to by name.
type Secret struct {
	Name string
	Text []byte
}

// Result is the result of a conversion. Callers should always show the Warnings to the user.
type Result struct {
	Document []byte
	Items    []Item
	Warnings []string
	Hints    []string // optional advice about defaults, which applies to most conversions
	Secrets  []Secret
}

// Count returns the number of items that have one of the given kinds.
func (r *Result) Count(kinds ...Kind) int {
	n := 0
	for _, i := range r.Items {
		if slices.Contains(kinds, i.Kind) {
			n++
		}
	}
	return n
}
