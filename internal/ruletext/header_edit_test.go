package ruletext

import (
	"strings"
	"testing"
)

func TestHeaderEdit(t *testing.T) {
	long := strings.Repeat("a", 1000)
	for _, c := range []struct {
		pattern, replacement string
		all                  bool
		value, want          string
	}{
		{"a", "b", false, "a-a", "b-a"},
		{"a", "b", true, "a-a", "b-b"},
		{"x", "b", true, "a-a", "a-a"},
		{`(\w)=(?P<value>\w)(;)?`, "${value}$1x$3 $$1 $0@$host", false, "<k=v>", "<vkx $1 k=v@h>"},
		{"a", long, true, long, long}, // the result would be too large
	} {
		pattern, err := CompilePattern(c.pattern)
		if err != nil {
			t.Fatal(err)
		}
		e, err := ParseHeaderEdit(pattern, c.replacement, c.all)
		if err != nil {
			t.Fatal(err)
		}
		if got := string(e.Append([]byte(">"), c.value, &Values{Host: "h"})); got != ">"+c.want {
			t.Errorf("%s in %.20s: %.40s, want %.40s", c.pattern, c.value, got, c.want)
		}
	}
}

func FuzzHeaderEdit(f *testing.F) {
	f.Add(`(a)|(?P<b>b)`, "$1${b}$$2$host${2}", "abc")
	f.Fuzz(func(t *testing.T, pattern, replacement, value string) {
		re, err := CompilePattern(pattern)
		if err != nil || hasControlChars(value) {
			return
		}
		if e, err := ParseHeaderEdit(re, replacement, true); err == nil {
			if got := string(e.Append(nil, value, &Values{})); hasControlChars(got) || len(got) > max(maxEditedBytes, len(value)) {
				t.Fatalf("%q", got)
			}
		}
	})
}
