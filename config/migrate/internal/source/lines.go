package source

import (
	"fmt"
	"strings"
)

// Directive is a line of httpd's configuration, or a section with its contents. Attributes of
// WildFly's elements are turned into directives, too.
type Directive struct {
	File    string
	Line    int
	Name    string // as it was written
	Args    []string
	Section bool
	Body    []*Directive
	Unknown []string   // variables in it that have no value
	From    *Directive // what the report names instead: this one was made of it
	Mount   bool       // a ProxyPass that stands for a JkMount: it is not inherited, and a Redirect takes precedence
}

// Where is the place of d: FILE:LINE.
func (d *Directive) Where() string { return fmt.Sprintf("%s:%d", d.File, d.Line) }

// Errorf says why nothing can be converted because of d.
func (d *Directive) Errorf(format string, args ...any) error {
	return &Error{d.File, d.Line, fmt.Errorf(format, args...)}
}

// Is compares the name without regard to case, as httpd does.
func (d *Directive) Is(name string) bool { return strings.EqualFold(d.Name, name) }

// Arg is an argument by number, "" if there is none.
func (d *Directive) Arg(n int) string {
	if n < len(d.Args) {
		return d.Args[n]
	}
	return ""
}

// Limits of a configuration.
const (
	MaxDepth = 32 // sections in sections, and files that include files
	MaxLines = 100_000
	MaxLine  = 64 << 10 // bytes, with the values of variables
	MaxText  = 64 << 20 // all lines together
)

// Line is one line, with those that continue it.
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
	for raw := range strings.SplitSeq(string(text), "\n") {
		number++
		raw = strings.TrimSuffix(raw, "\r")
		if begun == 0 {
			begun = number
		}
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
	if s := strings.TrimSpace(whole.String()); s != "" && s[0] != '#' {
		all = append(all, Line{begun, s})
	}
	return all
}

// FirstWord is the first word of a line. The others may be secret.
func FirstWord(text string) string {
	if i := strings.IndexAny(text, " \t"); i >= 0 {
		return text[:i]
	}
	return text
}

// Words splits a line as httpd does. Blanks separate words, quotes of both kinds keep them
// together, and within quotes a backslash before a quote or a backslash is dropped. An unclosed quote,
// such as that of "D:\apps\", extends to the end of the line, and closed is false.
func Words(s string) (all []string, closed bool) {
	for s = strings.TrimLeft(s, " \t"); s != ""; s = strings.TrimLeft(s, " \t") {
		if quote := s[0]; quote == '"' || quote == '\'' {
			var b strings.Builder
			i := 1
			for ; i < len(s) && s[i] != quote; i++ {
				if s[i] == '\\' && i+1 < len(s) && (s[i+1] == quote || s[i+1] == '\\') {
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
		end := strings.IndexAny(s, " \t")
		if end < 0 {
			end = len(s)
		}
		all, s = append(all, s[:end]), s[end:]
	}
	return all, true
}

// OneOf reports whether a space-separated list contains a word, ignoring case.
func OneOf(word, list string) bool {
	for entry := range strings.FieldsSeq(list) {
		if strings.EqualFold(entry, word) {
			return true
		}
	}
	return false
}
