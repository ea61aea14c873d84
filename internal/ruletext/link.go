package ruletext

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// A link must not choose the host to which a response header leads. CheckLink keeps captures within the
// path and the query, and AppendLink keeps the path from starting with "//".

// IsLinkHeader reports whether a browser follows the URL in the named response header.
func IsLinkHeader(name string) bool {
	return strings.EqualFold(name, "Location") || strings.EqualFold(name, "Refresh")
}

// afterHost matches the start of such a header's value that ends in the path or the query of its URL.
var afterHost = regexp.MustCompile(`^(\d[^/=]*=[ "']*)?(/$|/[^/]|([^/]*:)?//[^/]+/|[^?#]*[?#])`)

// CheckLink returns an error if a capture could choose the host in the value of a link header.
func (t Text) CheckLink() error {
	var before string
	for _, p := range t {
		before += p.text
		switch r := p.reference; {
		case r != nil && r.Source == FromTarget:
			return nil // it starts the path
		case r != nil && r.isChosenByLink() && !afterHost.MatchString(before):
			return errors.New(r.Text + " would let a link redirect to any site: put a / before it, or use action: redirect")
		}
		before += "x"
	}
	return nil
}

// AppendLink is like Append for the value of a link header.
func (t Text) AppendLink(to []byte, v *Values) []byte {
	beforeURL := strings.TrimSuffix(t[0].text, "/")
	start := len(to) + len(beforeURL)
	to = t.Append(to, v)
	if strings.ContainsAny(beforeURL, "/?#") {
		return to // the rule itself has started the URL
	}
	slashes := len(to[start:]) - len(bytes.TrimLeft(to[start:], "/"))
	return slices.Delete(to, start, start+max(slashes-1, 0))
}
