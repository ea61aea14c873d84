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
	for _, got := range []int{skipLettersAndHyphens(b, from), skipLettersAndHyphensPortable(b, from)} {
		if got > want || got < from || got < want && len(b)-got >= 16 {
			t.Fatalf("%q from %d: the letters end at %d, want %d", b, from, got, want)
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
	f.Fuzz(func(t *testing.T, b []byte, from uint16) { checkScans(t, b, min(int(from), len(b))) })
}
