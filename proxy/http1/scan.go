package http1

import (
	"encoding/binary"
	"math/bits"
)

// A Span is a range of offsets in the parsed buffer. It stays valid when the buffer's contents are
// copied to another buffer.
type Span struct{ Start, End uint32 }

// Of returns the bytes of s in b.
func (s Span) Of(b []byte) []byte { return b[s.Start:s.End] }

// Len returns the length of s in bytes.
func (s Span) Len() int { return int(s.End - s.Start) }

func newSpan(start, end int) Span { return Span{uint32(start), uint32(end)} }

// Text is the constraint for functions that accept either a string or a byte slice.
type Text interface{ ~string | ~[]byte }

// A charClass is a bit set of the grammar elements in which a byte is allowed.
type charClass uint8

const (
	inToken  charClass = 1 << iota // token character (RFC 9110, section 5.6.2)
	inTarget                       // 0x21-0xFF except '#' and 0x7F; high bytes because old clients send raw UTF-8
	inHost                         // RFC 3986 reg-name character, except "%" and "," (which rejects host lists)
	isDigit
	isHex
	underscore
	backslash
)

// classes maps each byte to its character classes. It is read-only after initialization.
var classes = buildClassTable()

func buildClassTable() (t [256]charClass) {
	for c := range 256 {
		letter := 'a' <= c|0x20 && c|0x20 <= 'z'
		digit := '0' <= c && c <= '9'
		if letter || digit {
			t[c] |= inToken | inHost
		}
		if digit {
			t[c] |= isDigit | isHex
		}
		if 'a' <= c|0x20 && c|0x20 <= 'f' {
			t[c] |= isHex
		}
		if 0x21 <= c && c != 0x7f && c != '#' {
			t[c] |= inTarget
		}
	}
	for _, c := range "!#$%&'*+-.^_`|~" {
		t[c] |= inToken
	}
	for _, c := range "-._~!$&'()*+;=" {
		t[c] |= inHost
	}
	t['_'] |= underscore
	t['\\'] |= backslash
	return t
}

// allInClass reports whether s is non-empty and all of its bytes are in class c.
func allInClass[T Text](s T, c charClass) bool {
	for i := range len(s) {
		if classes[s[i]]&c == 0 {
			return false
		}
	}
	return len(s) > 0
}

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// indexControlPortable returns the index of the first control character (0x00-0x1F, 0x7F) in b at or
// after i, or len(b) if there is none. It tests eight bytes at a time, because field values make up most
// of a header section. i must not exceed len(b).
func indexControlPortable(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		x := binary.LittleEndian.Uint64(b[i:])
		// The subtractions set the high bit of every control byte. A borrow can also flag later
		// bytes wrongly, but never an earlier one, so the first hit is always a real control
		// character.
		del := x ^ 0x7f*ones
		if hit := ((x-0x20*ones)&^x | (del-ones)&^del) & highs; hit != 0 {
			return i + bits.TrailingZeros64(hit)>>3
		}
	}
	for ; i < len(b); i++ {
		if c := b[i]; c < 0x20 || c == 0x7f {
			return i
		}
	}
	return i
}

// scanPlainLinesPortable stores the spans of the lines of the usual form that start at b[at:], and returns their
// number. Such a line has a name of letters and hyphens, a colon, one space, a value without control characters
// or surrounding spaces, and CRLF. The next line must have started, and not with whitespace, which would
// continue the value. The scan can stop early near the end of b.
func scanPlainLinesPortable(b []byte, at int, to []Field) int {
	for n := range to {
		colon := skipLettersAndHyphens(b, at)
		if colon == at || colon+2 >= len(b) || b[colon+2] <= ' ' || b[colon] != ':' || b[colon+1] != ' ' {
			return n
		}
		end := indexControl(b, colon+2)
		if end+2 >= len(b) || isBlank(b[end+2]) || b[end] != '\r' || b[end+1] != '\n' || b[end-1] == ' ' {
			return n
		}
		to[n], at = Field{Name: newSpan(at, colon), Value: newSpan(colon+2, end)}, end+2
	}
	return len(to)
}

// skipLettersAndHyphens returns an index at or after i, up to which b has only ASCII letters and hyphens,
// as most field names do. It tests eight bytes at a time, and leaves any shorter rest to its caller.
func skipLettersAndHyphens(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		x := binary.LittleEndian.Uint64(b[i:])
		// Only a byte of 0x80 or more can carry, and the scan stops there.
		fromA, notHyphen := (x|0x20*ones)+(0x80-'a')*ones, (x^'-'*ones)+0x7f*ones
		if stop := (x | (^fromA|(fromA-26*ones))&notHyphen) & highs; stop != 0 {
			return i + bits.TrailingZeros64(stop)>>3
		}
	}
	return i
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

// trimOWS removes optional whitespace (spaces and tabs) from both ends of s.
func trimOWS[T Text](s T) T {
	for len(s) > 0 && isBlank(s[0]) {
		s = s[1:]
	}
	for len(s) > 0 && isBlank(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// cutListElement returns the trimmed first element of a comma-separated list, and the rest of the
// list.
func cutListElement(list []byte) (first, rest []byte) {
	for i, c := range list {
		if c == ',' {
			return trimOWS(list[:i]), list[i+1:]
		}
	}
	return trimOWS(list), nil
}
