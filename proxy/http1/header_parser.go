package http1

import (
	"math"
	"slices"
)

// Limits of a head, in bytes. 0: no limit.
type Limits struct {
	Line   int // the first line, without its line end
	Header int // the field lines and the blank line, with their line ends
}

// A Field is one header line.
type Field struct {
	Name, Value Span // the value without blanks around it
	ID          Name
	Underscore  bool // the name has a "_", which some workers take for "-"
	Listed      bool // Connection lists the name, and so the header is removed
}

// lines parses header lines, one after the other.
type lines struct {
	line  int   // where the line begins
	at    int   // the first byte that was not looked at
	colon int   // its position in the line; 0: the name has not ended
	seen  class // all classes of the name so far

	answer bool // a value may go on in the next line
	lf     bool // lines end in LF alone
}

type found uint8

const (
	incomplete found = iota // the line has not ended
	field
	blank
)

func (s *lines) begin(at int) { s.line, s.at, s.colon, s.seen = at, at, 0, 0 }

// next parses one line of b into f. b ends where the limit of the message is.
func (s *lines) next(b []byte, f *Field) (found, *Error) {
	i := s.at
	if s.colon == 0 {
		seen := s.seen
		for i < len(b) {
			c := classes[b[i]]
			if c&inToken == 0 {
				break
			}
			seen |= c
			i++
		}
		s.seen = seen
		if i == len(b) {
			s.at = i
			return incomplete, nil
		}
		if b[i] != ':' || i == s.line {
			return s.unnamed(b, i)
		}
		s.colon = i
		i++
	}
	i = control(b, i) // as text does, but a call for each line costs more
	for i < len(b) && b[i] == '\t' {
		i = control(b, i+1)
	}
	next := i + 2
	if next >= len(b) || b[i] != '\r' || b[i+1] != '\n' || s.answer && (s.lf || isBlank(b[next])) {
		var err *Error
		if i, next, err = s.valueEnd(b, i); next == 0 {
			s.at = i
			return incomplete, err
		}
	}
	start, end := s.colon+1, i
	for start < end && isBlank(b[start]) {
		start++
	}
	for start < end && isBlank(b[end-1]) {
		end--
	}
	f.Name = span(s.line, s.colon)
	f.Value = span(start, end)
	f.ID = NameOf(b[s.line:s.colon])
	f.Underscore = s.seen&underscore != 0
	f.Listed = false
	s.begin(next)
	return field, nil
}

// valueEnd finds the end of a value whose text ends at i. next is where the next line begins; 0: more
// bytes are needed. In an answer a line that begins with a blank continues the value, and the line end
// before it becomes blanks (RFC 9112, section 5.2).
func (s *lines) valueEnd(b []byte, i int) (end, next int, err *Error) {
	for {
		n, err := s.lineEnd(b, i)
		next := i + n
		switch {
		case n == 0:
			return i, 0, err
		case !s.answer:
			return i, next, nil
		case next == len(b):
			return i, 0, nil
		case !isBlank(b[next]):
			return i, next, nil
		}
		b[i], b[next-1] = ' ', ' '
		i = text(b, next)
	}
}

// unnamed handles a line without a name: the empty line, or an error at byte i.
func (s *lines) unnamed(b []byte, i int) (found, *Error) {
	switch c := b[i]; {
	case i > s.line && (c == '\r' || c == '\n'):
		return incomplete, errNoColon
	case c == '\r' || c == '\n':
		n, err := s.lineEnd(b, i)
		if n == 0 {
			s.at = i
			return incomplete, err
		}
		s.begin(i + n)
		return blank, nil
	case i == s.line && isBlank(c):
		return incomplete, errFold
	case c < 0x20 && c != '\t' || c == 0x7f:
		return incomplete, errControl
	}
	return incomplete, errName
}

// text returns where the text that i is in ends: at the next control character that is no tab.
func text(b []byte, i int) int {
	i = control(b, i)
	for i < len(b) && b[i] == '\t' {
		i = control(b, i+1)
	}
	return i
}

// lineEnd returns the length of the line end at i. 0 without an error: more bytes are needed.
func (s *lines) lineEnd(b []byte, i int) (int, *Error) {
	switch {
	case i >= len(b):
		return 0, nil
	case b[i] == '\n' && s.lf:
		return 1, nil
	case b[i] == '\n' || b[i] == '\r' && s.lf:
		return 0, errLineEnd
	case b[i] != '\r':
		return 0, errControl
	case i+1 == len(b):
		return 0, nil
	case b[i+1] != '\n':
		return 0, errLineEnd
	}
	return 2, nil
}

// window is the part of b that may be looked at: limit bytes from start on.
func window(b []byte, start, limit int) []byte {
	if limit <= 0 || limit > math.MaxInt32 {
		limit = math.MaxInt32 // a Span holds no more
	}
	return b[:min(len(b), start+limit)]
}

// keptFields is the capacity that is kept for the next message. More is rare, and would stay with
// every connection that once had it.
const keptFields = 256

func emptied(f []Field) []Field {
	if cap(f) > keptFields {
		return nil
	}
	return f[:0]
}

// slot is the place behind the last field. A field is parsed right there, so it need not be copied.
func slot(list *[]Field) *Field {
	n := len(*list)
	if n == cap(*list) {
		*list = slices.Grow(*list, max(32, n))
	}
	return &(*list)[:n+1][n]
}
