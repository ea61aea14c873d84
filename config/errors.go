package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// An Error is one validation failure. Place is FILE:LINE, "env NAME", "--set" or "default". Key and
// Value are empty for a syntax error. Advice is optional.
type Error struct {
	Place, Key, Value, Rule, Advice string

	IsDenied bool // Value is a file that this process has no permission to read

	order int64
}

// String returns PLACE: KEY: VALUE: RULE, and the advice on further, indented lines.
func (e Error) String() string { return e.Place + ": " + e.Message() }

// Line returns the line in Place, or 0 if the value is not from a file.
func (e Error) Line() int {
	_, number, _ := strings.CutLast(e.Place, ":")
	line, _ := strconv.Atoi(number)
	return line
}

// Message is like String, but omits Place.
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

// Errors holds all validation failures of a configuration, ordered by source: the file, then the
// environment, then --set.
type Errors struct {
	File string // path of the configuration file, or "" if no file was read
	List []Error
}

// Error returns one error per line, followed by the number of errors.
func (e Errors) Error() string {
	var b strings.Builder
	for _, x := range e.List {
		b.WriteString(x.String() + "\n")
	}
	name := cmp.Or(e.File, "configuration")
	fmt.Fprintf(&b, "%s: %d error", name, len(e.List))
	if len(e.List) != 1 {
		b.WriteByte('s')
	}
	return b.String()
}

func (e *Errors) sort() {
	slices.SortStableFunc(e.List, func(a, b Error) int { return cmp.Compare(a.order, b.order) })
}

// maxShown is the maximum number of bytes of a value that an error shows.
const maxShown = 120

// oneLine quotes and truncates a key or value as needed to display it on one line.
func oneLine(s string) string {
	isUnprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	fits := s != "" && len(s) <= maxShown
	if fits && goodText(s) && !strings.ContainsFunc(s, isUnprintable) {
		return s
	}
	if len(s) > maxShown {
		s = strings.ToValidUTF8(s[:maxShown], "") + "..."
	}
	return strconv.Quote(s)
}
