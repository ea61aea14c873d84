package textfmt

import (
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names, reasons and errors come from workers, operators and other replicas. They may have characters that
// steer a terminal, or that turn the rest of a line round. People see such a character as an escape.

// Plain shows a text on one line: what is not printable is written as Go writes it, such as \n or \u202e.
// The colours of Colour stay.
func Plain(s string) string { return plain(s, "") }

// Lines is Plain for a text of several lines.
func Lines(s string) string { return plain(s, "\n\t") }

func plain(s, keep string) string {
	odd := func(r rune) bool { return !unicode.IsPrint(r) && !strings.ContainsRune(keep, r) }
	if !strings.ContainsFunc(s, odd) && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for s != "" {
		if c := colourAt(s); c != "" {
			b.WriteString(c)
			s = s[len(c):]
			continue
		}
		r, size := utf8.DecodeRuneInString(s)
		s = s[size:]
		if odd(r) {
			escape := strconv.QuoteRune(r)
			b.WriteString(escape[1 : len(escape)-1])
		} else {
			b.WriteRune(r) // in place of a byte that is not UTF-8 the replacement character, as in JSON
		}
	}
	return b.String()
}

// colourAt returns the sequence of Colour with which a text begins, if it begins with one.
func colourAt(s string) string {
	for _, c := range [...]string{green, yellow, red, normal} {
		if strings.HasPrefix(s, c) {
			return c
		}
	}
	return ""
}

// Stream is an output for people: what is written to it passes Lines. Each Write must have whole characters.
type Stream struct {
	io.Writer
	Exact func() bool // true: a program reads it, and nothing is changed; nil: never
}

func (s *Stream) Write(b []byte) (int, error) {
	if s.Exact != nil && s.Exact() {
		return s.Writer.Write(b)
	}
	if _, err := io.WriteString(s.Writer, Lines(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Exact returns the output below a Stream, for a file that a program will read. A terminal keeps its Stream.
func Exact(w io.Writer) io.Writer {
	if s, ok := w.(*Stream); ok && !IsTerminal(w) {
		return s.Writer
	}
	return w
}

// File returns the file that an output writes to, if it is one.
func File(stream any) (*os.File, bool) {
	if s, ok := stream.(*Stream); ok {
		stream = s.Writer
	}
	f, ok := stream.(*os.File)
	return f, ok
}
