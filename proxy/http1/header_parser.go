package http1

import (
	"math"
	"slices"
)

// Limits bounds the size of a header section, in bytes. Zero means no limit.
type Limits struct {
	Line   int // maximum length of the request or status line, without its line ending
	Header int // maximum size of all header lines and the final empty line, with line endings
}

// A Field is one header line. scan_amd64.s must set each of its fields.
type Field struct {
	Name, Value Span // Value excludes surrounding whitespace
	ID          Name
	Underscore  bool // the name contains "_", which some workers treat as "-"
	Listed      bool // a Connection header lists the name, so the field is not forwarded
}

// headerParser parses field lines incrementally.
type headerParser struct {
	line  int       // offset of the current line
	at    int       // offset of the first byte not yet examined
	colon int       // offset of the current line's colon; 0 while reading the name
	seen  charClass // union of the character classes in the field name so far

	allowObsFold bool // accept obsolete line folding (responses only)
	bareLF       bool // lines end in LF instead of CRLF
}

type lineKind uint8

const (
	incomplete lineKind = iota // more data is needed to finish the line
	field
	blank
)

func (s *headerParser) startLine(at int) {
	s.line = at
	s.at = at
	s.colon = 0
	s.seen = 0
}

// parseLines appends the complete lines of b to list, up to the empty line or an error. The caller truncates
// b to the size limit of the header section. Only lines of an unusual form need parseLine.
func (s *headerParser) parseLines(b []byte, list *[]Field) (lineKind, *Error) {
	for {
		if at := s.at; at == s.line && !s.bareLF {
			spare := (*list)[len(*list):cap(*list)]
			found := spare[:scanPlainLines(b, at, spare)]
			for i := range found {
				f := &found[i]
				f.ID, at = nameOf(f.Name.Of(b)), int(f.Value.End)+2
			}
			*list = (*list)[:len(*list)+len(found)]
			if at+2 <= len(b) && string(b[at:at+2]) == "\r\n" {
				s.startLine(at + 2)
				return blank, nil
			}
			s.startLine(at)
		}
		if what, err := s.parseLine(b, nextFieldSlot(list)); what != field {
			return what, err
		}
		*list = (*list)[:len(*list)+1]
	}
}

// parseLine parses the next line of b into f.
func (s *headerParser) parseLine(b []byte, f *Field) (lineKind, *Error) {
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
			return s.parseUnnamedLine(b, i)
		}
		s.colon = i
		i++
	}
	i, next, err := s.valueEnd(b, scanText(b, i))
	if next == 0 {
		s.at = i
		return incomplete, err
	}
	start, end := s.colon+1, i
	for start < end && isBlank(b[start]) {
		start++
	}
	for start < end && isBlank(b[end-1]) {
		end--
	}
	f.Name = newSpan(s.line, s.colon)
	f.Value = newSpan(start, end)
	f.ID = NameOf(b[s.line:s.colon])
	f.Underscore = s.seen&underscore != 0
	f.Listed = false
	s.startLine(next)
	return field, nil
}

// valueEnd finds the end of a field value whose text stops at offset i. The result named next is
// the offset of the following line, or 0 if more data is needed. In a response, a line that starts
// with whitespace continues the value (obs-fold), and the line ending before it is overwritten with
// spaces (RFC 9112, section 5.2).
func (s *headerParser) valueEnd(b []byte, i int) (end, next int, err *Error) {
	for {
		n, err := s.lineEnd(b, i)
		next := i + n
		switch {
		case n == 0:
			return i, 0, err
		case !s.allowObsFold:
			return i, next, nil
		case next == len(b):
			return i, 0, nil
		case !isBlank(b[next]):
			return i, next, nil
		}
		b[i], b[next-1] = ' ', ' '
		i = scanText(b, next)
	}
}

// parseUnnamedLine handles a line without a valid field name. It is either the empty line that ends
// the section, or malformed at offset i.
func (s *headerParser) parseUnnamedLine(b []byte, i int) (lineKind, *Error) {
	switch c := b[i]; {
	case i > s.line && (c == '\r' || c == '\n'):
		return incomplete, errNoColon
	case c == '\r' || c == '\n':
		n, err := s.lineEnd(b, i)
		if n == 0 {
			s.at = i
			return incomplete, err
		}
		s.startLine(i + n)
		return blank, nil
	case i == s.line && isBlank(c):
		return incomplete, errFold
	case (c < 0x20 && c != '\t') || c == 0x7f:
		return incomplete, errControl
	}
	return incomplete, errName
}

// scanText returns the index of the first control character other than tab at or after i.
func scanText(b []byte, i int) int {
	i = indexControl(b, i)
	for i < len(b) && b[i] == '\t' {
		i = indexControl(b, i+1)
	}
	return i
}

// lineEnd returns the length of the line ending at i. It returns 0 and no error if more data is
// needed.
func (s *headerParser) lineEnd(b []byte, i int) (int, *Error) {
	switch {
	case i >= len(b):
		return 0, nil
	case b[i] == '\n' && s.bareLF:
		return 1, nil
	case b[i] == '\n' || (b[i] == '\r' && s.bareLF):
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

// limitBuffer truncates b to at most start+limit bytes.
func limitBuffer(b []byte, start, limit int) []byte {
	if limit <= 0 || limit > math.MaxInt32-start {
		limit = math.MaxInt32 - start // keeps offsets within the range of a Span and of a 32-bit int
	}
	return b[:min(len(b), start+limit)]
}

// maxRetainedFields is the largest capacity of a field slice that is reused for the next message.
// Larger slices are rarely needed, and would occupy memory for the lifetime of the connection.
const maxRetainedFields = 256

func resetFields(f []Field) []Field {
	if cap(f) > maxRetainedFields {
		return nil
	}
	return f[:0]
}

// nextFieldSlot returns the spare element after the last field, growing the slice if necessary.
// Parsing directly into it avoids a copy.
func nextFieldSlot(list *[]Field) *Field {
	n := len(*list)
	if n == cap(*list) {
		*list = slices.Grow(*list, max(16, n))
	}
	return &(*list)[:n+1][n]
}
