package regex

import (
	"regexp"
	"slices"
	"testing"
)

func TestRemaindersCompleteExactlyTheMatchesOfThePattern(t *testing.T) {
	// All patterns are anchored, so every match starts within the prefix.
	for _, pattern := range []string{`^/a/b$`, `^/(a|b)/[^/]+$`, `^(/a){2,3}$`, `^/(a*/?)*b$`, `^/a`, `(?i)^/A/B?$`} {
		whole := regexp.MustCompile(pattern)
		for _, prefix := range []string{"/", "/a", "/a/", "/c/"} {
			remainders := Remainders(pattern, prefix)
			for _, rest := range []string{"", "a", "b", "/a", "/b", "a/a", "a/b", "a/a/a"} {
				got := slices.ContainsFunc(remainders, func(r string) bool { return regexp.MustCompile("^(?:" + r + ")").MatchString(rest) })
				if want := whole.MatchString(prefix + rest); got != want {
					t.Errorf("%s after %s leaves %q: a match of %q is %t, want %t", pattern, prefix, remainders, rest, got, want)
				}
			}
		}
	}
}
