// Package result builds the output of a conversion: the new configuration, a report with an entry
// for each directive, and the secret files.
package result

import "slices"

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

// Access is the effect of a directive's conversion on the clients and workers that are allowed.
type Access string

const (
	Unchanged Access = ""
	Opened    Access = "open"   // quorate allows clients or workers that the old server denied
	Closed    Access = "closed" // requests are denied until the manual step is done
)

// OpenedIf returns the effect of omitting a directive or rule, given whether it restricts access.
func OpenedIf(restricts bool) Access {
	if restricts {
		return Opened
	}
	return Unchanged
}

// With returns the effect of both a and other. Opened takes precedence, because it must not be overlooked.
func (a Access) With(other Access) Access {
	if a == Opened || other == Unchanged {
		return a
	}
	return other
}

// Item is one entry of the report.
type Item struct {
	File      string `json:"file"`
	Line      int    `json:"line"`
	Directive string `json:"directive"`
	Value     string `json:"value"` // the arguments as written, with secrets redacted
	Kind      Kind   `json:"kind"`
	Path      string `json:"path"` // the key in the new configuration, or ""
	Note      string `json:"note"`
	Access    Access `json:"access,omitempty"`
}

// rank returns the position of the item's group in a report: opened paths, closed paths, and the rest.
func (i Item) rank() int { return accessRanks[i.Access] }

var accessRanks = map[Access]int{Opened: -2, Closed: -1}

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
