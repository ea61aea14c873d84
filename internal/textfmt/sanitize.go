package textfmt

import (
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names, reasons and errors come from workers, operators and other replicas. They can contain
// terminal control sequences or bidirectional overrides, so such characters are escaped in
// human-readable output.

// Plain returns s as a single line, with unprintable characters replaced by Go escapes such as \n
// or \u202e. The sequences produced by Colour are preserved.
func Plain(s string) string { return escapeUnprintable(s, "") }

// Lines is like Plain, but preserves newlines and tabs.
func Lines(s string) string { return escapeUnprintable(s, "\n\t") }

func escapeUnprintable(s, keep string) string {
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
			b.WriteRune(r) // invalid UTF-8 becomes the replacement character, as in JSON
		}
	}
	return b.String()
}

// colourAt returns the Colour sequence at the start of s, or "" if there is none.
func colourAt(s string) string {
	for _, c := range [...]string{green, yellow, red, normal} {
		if strings.HasPrefix(s, c) {
			return c
		}
	}
	return ""
}

// A Stream is a writer for human-readable output that sanitizes everything with Lines. A Write must
// not split a UTF-8 sequence.
type Stream struct {
	io.Writer
	Exact func() bool // if it returns true, the output is machine-readable and is not sanitized; optional

	Edit func(string) string // changes the text of each Write, unless the output is machine-readable; optional
}

func (s *Stream) Write(b []byte) (int, error) {
	if s.Exact != nil && s.Exact() {
		return s.Writer.Write(b)
	}
	text := string(b)
	if s.Edit != nil {
		text = s.Edit(text)
	}
	if _, err := io.WriteString(s.Writer, Lines(text)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Exact returns the writer underlying a Stream, for machine-readable output. Output to a terminal
// remains sanitized.
func Exact(w io.Writer) io.Writer {
	if s, ok := w.(*Stream); ok && !IsTerminal(w) {
		return s.Writer
	}
	return Unedited(w)
}

// Unedited returns w without the Edit function of a Stream, for data that must be shown as it is stored.
func Unedited(w io.Writer) io.Writer {
	if s, ok := w.(*Stream); ok && s.Edit != nil {
		return &Stream{Writer: s.Writer, Exact: s.Exact}
	}
	return w
}

// File returns the file that stream writes to, if any.
func File(stream any) (*os.File, bool) {
	if s, ok := stream.(*Stream); ok {
		stream = s.Writer
	}
	f, ok := stream.(*os.File)
	return f, ok
}

// HeaderValue replaces control characters with spaces, so that s is a valid header value.
func HeaderValue(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 || r == 0x7f {
			return ' '
		}
		return r
	}, s)
}
