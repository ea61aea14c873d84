package ruletext

import (
	"strings"
	"testing"
)

func TestWithinMatchesWholeSegments(t *testing.T) {
	for prefix, paths := range map[string]string{ // "!" marks paths that must not match
		"":     "/ /a",
		"/":    "/ /a",
		"/a":   "/a /a/ /a/b !/ !/ab !/A",
		"/a/":  "/a/ /a/b !/a !/ab",
		"/a*":  "/a /a/b /ab !/ !/b",
		"/a/*": "/a/ /a/b !/a",
		"*":    "/ /a",
	} {
		for path := range strings.FieldsSeq(paths) {
			path, not := strings.CutPrefix(path, "!")
			if Within(path, prefix) == not {
				t.Errorf("%s in %q: %v", path, prefix, !not)
			}
		}
	}
	matched := true
	if n := testing.AllocsPerRun(100, func() { matched = Within("/shop/cart", "/shop*") && matched }); n > 0 || !matched {
		t.Errorf("%v allocations", n)
	}
}
