package ruletext

import (
	"errors"
	"fmt"
	"strings"
)

// A HeaderPattern is an item of `remove` that ends with "*", such as "X-B3-*". It matches the
// header names that start with the text before the asterisk.
type HeaderPattern string

// IsHeaderPattern reports whether name consists of a prefix and one final asterisk.
func IsHeaderPattern(name string) bool {
	return name != "" && strings.IndexByte(name, '*') == len(name)-1
}

// Matches reports whether p matches a header name, which is compared as by SameHeaderName.
func (p HeaderPattern) Matches(name string) bool {
	prefix := string(p[:len(p)-1])
	return len(name) >= len(prefix) && SameHeaderName(prefix, name[:len(prefix)])
}

// SameHeaderName compares two names, ignoring case and treating "_" as "-". Many applications read
// Remote_User as Remote-User, so a client could otherwise use the former to bypass a rule that
// removes the latter.
func SameHeaderName(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if a[i] != b[i] && normalizeNameByte(a[i]) != normalizeNameByte(b[i]) {
			return false
		}
	}
	return true
}

func normalizeNameByte(c byte) byte {
	switch {
	case 'A' <= c && c <= 'Z':
		return c + 'a' - 'A'
	case c == '_':
		return '-'
	}
	return c
}

// CheckHeaderWildcard returns an error if a name has an asterisk, unless it is a pattern in `remove`
// that matches only headers which rules can remove. The check argument is CheckRequestHeader or
// CheckResponseHeader.
func CheckHeaderWildcard(change, name string, check func(change, name string) error) error {
	switch {
	case !strings.Contains(name, "*"):
		return nil
	case change != Remove:
		return errors.New("only remove accepts a pattern with *; write the header's full name")
	case !IsHeaderPattern(name):
		return errors.New("* can only be the last character, as in X-B3-*; use such a prefix, or list the headers")
	}
	for _, protected := range append([]string{"Host", reservedPrefix + "*"}, framingHeaders...) {
		if HeaderPattern(name).Matches(protected) && check(Remove, protected) != nil {
			return fmt.Errorf("also matches %s, which rules cannot remove; use a longer prefix, or list the headers", protected)
		}
	}
	if HeaderPattern(reservedPrefix + "*").Matches(name) {
		return fmt.Errorf("header names that start with %s are reserved; delete this pattern", reservedPrefix)
	}
	return nil
}
