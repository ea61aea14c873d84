package http1

import (
	"bytes"
	"slices"
	"testing"
)

// checkScans compares the vector and word scans of b with loops over its bytes.
func checkScans(t *testing.T, b []byte, from int) {
	index := func(stop func(c byte) bool) int {
		if i := slices.IndexFunc(b[from:], stop); i >= 0 {
			return from + i
		}
		return len(b)
	}
	want := index(func(c byte) bool { return c < 0x20 || c == 0x7f })
	if got, portable := indexControl(b, from), indexControlPortable(b, from); got != want || portable != want {
		t.Fatalf("%q from %d: control character at %d and %d, want %d", b, from, got, portable, want)
	}
	want = index(func(c byte) bool { return c != '-' && (c|0x20 < 'a' || c|0x20 > 'z') })
	if got := skipLettersAndHyphens(b, from); got > want || got < from || (got < want && len(b)-got >= 8) {
		t.Fatalf("%q from %d: the letters end at %d, want %d", b, from, got, want)
	}
}

// checkPlainLines compares the lines that both scans accept with those of parseLine, and returns the smaller count.
func checkPlainLines(t *testing.T, b []byte, from int) int {
	var counts []int
	for _, scan := range []func([]byte, int, []Field) int{scanPlainLines, scanPlainLinesPortable} {
		dirty := Field{ID: Host, Underscore: true, Listed: true}
		fields, plain := slices.Repeat([]Field{dirty}, 4), headerParser{line: from, at: from, allowObsFold: true}
		n := scan(b, from, fields[:3])
		for i, got := range fields {
			want := dirty
			if i < n {
				plain.parseLine(bytes.Clone(b), &want)
				want.ID = Other
			}
			if got != want {
				t.Fatalf("%q from %d: field %d of %d is %v, want %v", b, from, i, n, got, want)
			}
		}
		counts = append(counts, n)
	}
	return slices.Min(counts)
}

func TestPlainLinesMatchTheParserAfterAnyChangeOrCut(t *testing.T) {
	const lines = "A: b\r\nUpgrade-Insecure-Requests: a value of over 16 bytes\r\nHost: c\r\nOne-Too-Many: d\r\n\r\n"
	if n := checkPlainLines(t, []byte(lines), 0); n != 3 {
		t.Fatalf("%d lines, want 3", n)
	}
	for at := range len(lines) {
		b := []byte(lines)
		checkPlainLines(t, b[:at], 0)
		checkPlainLines(t, b[:at:at], 0)
		for c := range 256 {
			b[at] = byte(c)
			checkPlainLines(t, b, 0)
		}
	}
}

func TestScansFindEveryByteAtEveryOffset(t *testing.T) {
	for size := range 36 {
		for at := range size {
			b := bytes.Repeat([]byte("Az-aZ"), 8)[:size]
			for c := range 256 {
				b[at] = byte(c)
				for _, from := range []int{0, at, at + 1} {
					checkScans(t, b, from)
				}
			}
		}
	}
}

func FuzzScans(f *testing.F) {
	f.Add([]byte(browserHead), uint16(20))
	f.Fuzz(func(t *testing.T, b []byte, offset uint16) {
		at := min(int(offset), len(b))
		checkScans(t, b, at)
		checkPlainLines(t, b, at)
		checkPlainLines(t, b[:at], 0)
	})
}
