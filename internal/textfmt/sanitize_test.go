package textfmt

import (
	"bytes"
	"testing"
)

func TestPlainEscapesControlCharacters(t *testing.T) {
	for s, want := range map[string]string{
		"":                                   "",
		"app-1 Grüße 日本 ✓":                   "app-1 Grüße 日本 ✓",
		"a\nb\tc":                            `a\nb\tc`,
		"\x1b]0;title\x07":                   `\x1b]0;title\a`,
		"a\u009b2Jb\x7f":                     `a\u009b2Jb\x7f`,
		"\u202eback\u202c \u2066x\u2069":     `\u202eback\u202c \u2066x\u2069`,
		"a\u200fb\u2028c\ufeff":              `a\u200fb\u2028c\ufeff`,
		"caf\xe9 \x9b":                       "caf\ufffd \ufffd",
		Colour(true).Red("dead"):             "\x1b[31mdead\x1b[0m",
		"\x1b[2J" + Colour(true).Green("up"): `\x1b[2J` + "\x1b[32mup\x1b[0m",
	} {
		if got := Plain(s); got != want {
			t.Errorf("%q: %q, want %q", s, got, want)
		}
	}
	if got := Lines("a\n\tb\rc\n"); got != "a\n\tb\\rc\n" {
		t.Errorf("lines: %q", got)
	}
}

func TestStreamSanitizesUnlessExact(t *testing.T) {
	var b bytes.Buffer
	exact := false
	s := &Stream{Writer: &b, Exact: func() bool { return exact }}
	for _, exact = range []bool{false, true} {
		if n, err := s.Write([]byte("\u202ea\n")); n != 5 || err != nil {
			t.Errorf("%d, %v", n, err)
		}
	}
	if _, err := Exact(s).Write([]byte("\u202eb\n")); err != nil {
		t.Error(err)
	}
	if got, want := b.String(), "\\u202ea\n\u202ea\n\u202eb\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
