package http1

import (
	"encoding/binary"
	"math/bits"
)

// A Span is a part of the buffer that was parsed. It stays valid when all the bytes move to another
// buffer.
type Span struct{ Start, End uint32 }

// Of returns the bytes of s in b.
func (s Span) Of(b []byte) []byte { return b[s.Start:s.End] }

// Len is the number of bytes.
func (s Span) Len() int { return int(s.End - s.Start) }

func span(start, end int) Span { return Span{uint32(start), uint32(end)} }

// Text is what the validators accept.
type Text interface{ ~string | ~[]byte }

// A class says where a byte may be used.
type class uint8

const (
	inToken  class = 1 << iota // RFC 9110, section 5.6.2
	inTarget                   // 21-FF without '#' and 7F: old clients send UTF-8 as it is
	inHost                     // reg-name without "%" and ",": a list of hosts is refused
	isDigit
	isHex
	underscore
	backslash
)

// classes and lower are tables. They are made once and never changed.
var (
	classes = classify()
	lower   = fold()
)

func classify() (t [256]class) {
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

func fold() (t [256]byte) {
	for c := range 256 {
		t[c] = byte(c)
		if 'A' <= c && c <= 'Z' {
			t[c] += 'a' - 'A'
		}
	}
	return t
}

// isFold reports whether s equals t without regard to case. t is in lower case.
func isFold[T Text](s T, t string) bool {
	if len(s) != len(t) {
		return false
	}
	for i := range len(t) {
		if lower[s[i]] != t[i] {
			return false
		}
	}
	return true
}

// sameFold compares two parts of a message without regard to case.
func sameFold[T Text](a, b T) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if lower[a[i]] != lower[b[i]] {
			return false
		}
	}
	return true
}

// all reports whether all bytes of s are of class c, and s is not empty.
func all[T Text](s T, c class) bool {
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

// control returns the position of the first control character (00-1F, 7F) of b from i on, or
// len(b). It reads eight bytes at a time, because values are most of a head.
func control(b []byte, i int) int {
	for ; i+8 <= len(b); i += 8 {
		x := binary.LittleEndian.Uint64(b[i:])
		// A subtraction borrows only upwards, so the lowest bit that is set is right.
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

func isBlank(c byte) bool { return c == ' ' || c == '\t' }

// trim removes blanks and tabs at both ends.
func trim[T Text](s T) T {
	for len(s) > 0 && isBlank(s[0]) {
		s = s[1:]
	}
	for len(s) > 0 && isBlank(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// element cuts the first element off a comma-separated list.
func element(list []byte) (first, rest []byte) {
	for i, c := range list {
		if c == ',' {
			return trim(list[:i]), list[i+1:]
		}
	}
	return trim(list), nil
}
