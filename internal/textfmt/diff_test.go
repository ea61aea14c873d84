package textfmt

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// For two long lists, only the differing items are shown.
func TestDifferingShowsOnlyDifferences(t *testing.T) {
	var items []string
	for i := range 100 {
		items = append(items, fmt.Sprintf("{path_prefix: /%d}", i))
	}
	list := func(items []string) string { return "[" + strings.Join(items, ", ") + "]" }
	with := func(item string) string {
		other := slices.Clone(items)
		other[50] = item
		return list(other)
	}
	page := func(end string) string { return `{error_pages: {503: "` + strings.Repeat("long ", 1000) + end + `"}}` }
	const headers = `{request_headers: {set: {A: "}, {\", "}, remove: [B, C]}, to: /}`
	for _, x := range []struct{ a, b, from, to string }{
		{"5", "3", "5", "3"},
		{list(items), with("{action: reject}"), "[... {path_prefix: /50}, ...]", "[... {action: reject}, ...]"},
		{list(items), with(headers), "[... {path_prefix: /50}, ...]", "[... " + headers + ", ...]"},
		{list(items), list(items[:99]), "[... {path_prefix: /98}, {path_prefix: /99}]", "[... {path_prefix: /98}]"},
		{list(items[1:]), list(items), "[{path_prefix: /1}, ...]", "[{path_prefix: /0}, {path_prefix: /1}, ...]"},
		{"[]", list(items), "[]", "[{path_prefix: /0}, {path_prefix: /1}, {path_prefix: /2}, and 97 more]"},
		{with(page("a")), with(page("b")), "..." + strings.Repeat("long ", 8) + `a"}}, ...]`, "..." + strings.Repeat("long ", 8) + `b"}}, ...]`},
	} {
		if from, to := Differing(x.a, x.b); from != x.from || to != x.to {
			t.Errorf("%s -> %s\nwant %s -> %s", from, to, x.from, x.to)
		}
	}
}
