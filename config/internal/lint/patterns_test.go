package lint

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/ruletext"
)

// A pattern that matches some text must not be reported as one that never does.
func FuzzCanMatch(f *testing.F) {
	for _, pattern := range []string{`^/a$`, `(?m)a$.^b`, `$`, `^.`, `^[^a]`, `(a|^)/`, `\b`, `(?-s)^.`} {
		f.Add(pattern, "/a\nb")
	}
	f.Fuzz(func(t *testing.T, pattern, text string) {
		if p, err := ruletext.CompilePattern(pattern); err == nil && p.MatchString(text) && !canMatch(pattern, strings.HasPrefix(text, "/")) {
			t.Errorf("%q matches %q", pattern, text)
		}
	})
}
