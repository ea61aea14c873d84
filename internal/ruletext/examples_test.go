package ruletext

import (
	"slices"
	"testing"
)

func TestExamples(t *testing.T) {
	for pattern, want := range map[string][]string{
		"(":            nil,
		"^/Shop$":      {"/Shop"},
		"(?i)/Shop":    {"/shop"},
		"/a.(?s:.)":    {"/axx"},
		`\w\d[A-Z]`:    {"x1X"},
		"[b-d][v-x]":   {"bx"},
		"[!#-%][#-%m]": {"!m"},
		"/a(bc)?":      {"/abc", "/a"},
		"a*b+c{3,5}":   {"abccc"},
		"(ab|cd)e?":    {"abe", "cde", "ab", "cd"},
	} {
		if got := Examples(pattern); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", pattern, got, want)
		}
	}
}

func TestExamplesAreLimitedToTwelve(t *testing.T) {
	for _, pattern := range []string{"(ab|cd){1}(ef|gh)(ij|kl)(mn|op)", "aa|bb|cc|dd|ee|ff|gg|hh|ii|jj|kk|ll|mm"} {
		if got := Examples(pattern); len(got) != 12 {
			t.Errorf("%s: got %q", pattern, got)
		}
	}
}
