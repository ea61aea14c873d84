package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Error is one broken rule. Place is FILE:LINE, "env NAME", "--set" or "default". If the file is
// not YAML, Key and Value are empty. Advice may be empty.
type Error struct {
	Place, Key, Value, Rule, Advice string

	order int64
}

// String returns PLACE: KEY: VALUE: RULE, and the advice on further, indented lines.
func (e Error) String() string { return e.Place + ": " + e.Message() }

// Message is String without the place.
func (e Error) Message() string {
	var b strings.Builder
	if e.Key != "" {
		b.WriteString(oneLine(e.Key) + ": " + oneLine(e.Value) + ": ")
	}
	b.WriteString(e.Rule)
	if e.Advice != "" {
		b.WriteString("\n  " + strings.ReplaceAll(e.Advice, "\n", "\n  "))
	}
	return b.String()
}

// Errors are all broken rules of one configuration, in the order of the file, then
// of the environment, then of --set.
type Errors struct {
	File string // "" = none was read
	List []Error
}

// Error returns all errors, one a line, and their number on the last line.
func (e Errors) Error() string {
	var b strings.Builder
	for _, x := range e.List {
		b.WriteString(x.String() + "\n")
	}
	name := e.File
	if name == "" {
		name = "configuration"
	}
	fmt.Fprintf(&b, "%s: %d error", name, len(e.List))
	if len(e.List) != 1 {
		b.WriteByte('s')
	}
	return b.String()
}

func (e *Errors) sort() {
	slices.SortStableFunc(e.List, func(a, b Error) int { return cmp.Compare(a.order, b.order) })
}

// maxShown is how much of a value an error shows, in bytes.
const maxShown = 120

// oneLine makes a key or value readable in one line.
func oneLine(s string) string {
	if s != "" && len(s) <= maxShown && goodText(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return s
	}
	if len(s) > maxShown {
		s = strings.ToValidUTF8(s[:maxShown], "") + "..."
	}
	return strconv.Quote(s)
}
