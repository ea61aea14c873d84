package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Directive is an httpd directive, or a section with its contents. WildFly elements and attributes
// are also represented as directives in the report.
type Directive struct {
	File    string
	Line    int
	Name    string // in its original letter case
	Args    []string
	Section bool
	Body    []*Directive
	Unknown []string   // variables in the line that have no value
	From    *Directive // for a generated directive, the original one, which the report shows instead
	Mount   bool       // a ProxyPass generated from a JkMount; virtual hosts do not inherit it, and a Redirect overrides it
	Within  string     // for an exclusion generated from a JkUnMount, a regular expression that the path must also match
}

// Where returns the FILE:LINE of d.
func (d *Directive) Where() string { return fmt.Sprintf("%s:%d", d.File, d.Line) }

// Errorf returns an *Error at the location of d.
func (d *Directive) Errorf(format string, args ...any) error {
	return &Error{d.File, d.Line, fmt.Errorf(format, args...)}
}

// Is reports whether d has the given name, ignoring case as httpd does.
func (d *Directive) Is(name string) bool { return strings.EqualFold(d.Name, name) }

// Arg returns argument n, counted from 0, or "" if there is none.
func (d *Directive) Arg(n int) string {
	if n >= 0 && n < len(d.Args) {
		return d.Args[n]
	}
	return ""
}

// Limits of a configuration.
const (
	MaxDepth = 32 // nesting of sections and of includes
	MaxLines = 100_000
	MaxLine  = 64 << 10 // bytes in a line after variable substitution
	MaxText  = 64 << 20 // bytes in all lines
)

// Line is a logical line, including its continuation lines.
type Line struct {
	Number int
	Text   string
}

// Lines splits a file into lines, without comments and empty lines. A line that ends in a
// backslash continues on the next one.
func Lines(text []byte) []Line {
	var all []Line
	var whole strings.Builder
	begun, number := 0, 0
	for raw := range strings.SplitSeq(string(text)+"\n", "\n") {
		number++
		raw = strings.TrimSuffix(raw, "\r")
		begun = cmp.Or(begun, number)
		if more, ok := strings.CutSuffix(raw, `\`); ok {
			whole.WriteString(more)
			continue
		}
		whole.WriteString(raw)
		if s := strings.TrimSpace(whole.String()); s != "" && s[0] != '#' {
			all = append(all, Line{begun, s})
		}
		whole.Reset()
		begun = 0
	}
	return all
}

// FirstWord returns the first word of a line. Error messages quote only this word, because the rest
// of the line can contain secrets.
func FirstWord(text string) string {
	word, _, _ := strings.Cut(text, " ")
	word, _, _ = strings.Cut(word, "\t")
	return word
}

// Words splits a line as httpd does. Whitespace separates words, single or double quotes group
// them, and within quotes a backslash escapes the quote or another backslash. An unclosed quote,
// such as that in "D:\apps\", extends to the end of the line and makes the second result false.
func Words(s string) (all []string, closed bool) {
	for s = strings.TrimLeft(s, " \t"); s != ""; s = strings.TrimLeft(s, " \t") {
		if quote := s[0]; quote == '"' || quote == '\'' {
			var b strings.Builder
			i := 1
			for ; i < len(s) && s[i] != quote; i++ {
				mayEscape := s[i] == '\\' && i+1 < len(s)
				if mayEscape && (s[i+1] == quote || s[i+1] == '\\') {
					i++
				}
				b.WriteByte(s[i])
			}
			if i >= len(s) {
				return append(all, b.String()), false
			}
			all, s = append(all, b.String()), s[i+1:]
			continue
		}
		word := FirstWord(s)
		all, s = append(all, word), s[len(word):]
	}
	return all, true
}

// OneOf reports whether a space-separated list contains a word, ignoring case.
func OneOf(word, list string) bool {
	return slices.ContainsFunc(strings.Fields(list), func(entry string) bool { return strings.EqualFold(entry, word) })
}
