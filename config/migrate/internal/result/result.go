// Package result makes what a conversion gives: the new configuration, a report that has a line for each
// directive, and files for secrets.
package result

import (
	"slices"
	"strings"
)

// Kind says what became of a directive.
type Kind byte

const (
	Copied    Kind = '=' // the same value under another name
	Converted Kind = '~' // something that does the same, or nearly
	Manual    Kind = '!' // there is no equal: do it by hand, or do without it
	Needless  Kind = '-' // quorate needs no such thing
)

// MarshalText writes the kind as the report does.
func (k Kind) MarshalText() ([]byte, error) { return []byte{byte(k)}, nil }

// Item is one line of the report.
type Item struct {
	File      string `json:"file"`
	Line      int    `json:"line"`
	Directive string `json:"directive"`
	Value     string `json:"value"` // as it was written, without secrets
	Kind      Kind   `json:"kind"`
	Path      string `json:"path"` // in the document; "" for none
	Note      string `json:"note"`
}

// widens reports whether quorate admits clients or workers that the old server refused.
func (i Item) widens() bool { return strings.Contains(i.Note, NowOpen) }

// Secret is a file for a secret. The document has its name.
type Secret struct {
	Name string
	Text []byte
}

// Result is the result of a conversion. Everybody should read the Warnings.
type Result struct {
	Document []byte
	Items    []Item
	Warnings []string
	Hints    []string // optional advice about defaults, which applies to most conversions
	Secrets  []Secret
}

// Count returns how many directives are of these kinds.
func (r *Result) Count(kinds ...Kind) int {
	n := 0
	for _, i := range r.Items {
		if slices.Contains(kinds, i.Kind) {
			n++
		}
	}
	return n
}
