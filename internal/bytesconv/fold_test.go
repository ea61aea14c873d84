package bytesconv

import "testing"

func TestFoldingAffectsOnlyASCIILetters(t *testing.T) {
	for _, c := range []struct {
		s, lower string
		want     bool
	}{
		{"", "", true},
		{"Keep-Alive", "keep-alive", true},
		{"AZ", "az", true},
		{"keep", "keep-alive", false},
		{"keep\ralive", "keep-alive", false}, // CR and "-" differ only in the case bit
		{"@[", "`{", false},
		{"\u212a", "k", false},
		{"\xc9", "\xe9", false},
	} {
		if got := EqualLower([]byte(c.s), c.lower); got != c.want {
			t.Errorf("EqualLower(%q, %q) = %t, want %t", c.s, c.lower, got, c.want)
		}
		if got := EqualFold(c.lower, c.s); got != c.want {
			t.Errorf("EqualFold(%q, %q) = %t, want %t", c.lower, c.s, got, c.want)
		}
	}
}

func TestWordsAreFoldedLikeBytes(t *testing.T) {
	for size := range 20 {
		for at := range size {
			for c := range 256 {
				s, lower := []byte("AZ@[az`{-_AZ@[az`{-_")[:size], []byte("az@[az`{-_az@[az`{-_")[:size]
				s[at] = byte(c)
				if got, want := EqualLower(s, string(lower)), ToLower(s[at]) == lower[at]; got != want {
					t.Fatalf("EqualLower(%q, %q) = %t", s, lower, got)
				}
				lower[at] = ToLower(s[at])
				if LowerInPlace(s); string(s) != string(lower) {
					t.Fatalf("LowerInPlace gives %q, want %q", s, lower)
				}
			}
		}
	}
}
