package source

import (
	"slices"
	"testing"
)

func TestWordsAreSplitAsByHTTPD(t *testing.T) {
	for _, c := range []struct {
		line     string
		want     []string
		unclosed bool
	}{
		{line: " a\tb  c ", want: []string{"a", "b", "c"}},
		{line: `"a b" 'c "d"' ""`, want: []string{"a b", `c "d"`, ""}},
		{line: `"a\"b" 'c\'d' "e\\f"`, want: []string{`a"b`, "c'd", `e\f`}},
		{line: `"a\.b" "c\'d"`, want: []string{`a\.b`, `c\'d`}},
		{line: `"D:\apps\" x`, want: []string{`D:\apps" x`}, unclosed: true},
		{line: `"a\`, want: []string{`a\`}, unclosed: true},
	} {
		got, closed := Words(c.line)
		if !slices.Equal(got, c.want) || closed == c.unclosed {
			t.Errorf("%s: %q, closed: %t", c.line, got, closed)
		}
	}
}
