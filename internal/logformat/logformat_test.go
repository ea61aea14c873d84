package logformat

import (
	"strings"
	"testing"
)

func TestParseNamesTheFault(t *testing.T) {
	for format, want := range map[string]string{
		"":                "must be auto, text, json",
		"combind":         "must be auto, text, json",
		"%h %f":           "the directive %f is not supported",
		"%{HOME}e":        "the directive %{HOME}e is not supported",
		"%{Foo}^ti":       "the directive %{Foo}^ti is not supported",
		"%{tid}P":         "the directive %{tid}P is not supported",
		"%i":              "it needs a name in braces, such as %{Name}i",
		"%{a b}o":         "it needs a name in braces",
		"%h 100% %u":      "% is not a valid directive; write %%",
		"%{Referer i":     "%{Referer is not a valid directive",
		"%{%Y %Q}t":       "unknown time conversion %Q",
		"%{%Y%}t":         "unknown time conversion %",
		"%404{%Y-%m}t":    "cannot depend on the status",
		`%h\n%u`:          "must be a single line",
		"%h\n%u":          "must be a single line",
		"%{%Y\n%m}t":      "must be a single line",
		"%h %{ms}T %{m}T": "the directive %{m}T is not supported",
	} {
		if _, err := Parse(format); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q): %v, want an error with %q", format, err, want)
		}
	}
}
