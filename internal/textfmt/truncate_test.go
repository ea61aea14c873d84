package textfmt

import "testing"

func TestTruncateKeepsWholeCharactersWithinTheLimit(t *testing.T) {
	for text, want := range map[string]string{"abcdef": "abcdef", "abcdefg": "abc…", "abéééé": "ab…"} {
		if got := Truncate(text, 6); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
