package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/golden"
)

// docs/internals/jepsen-lite.md contains the tables that `list` prints. Regenerate them with `go test
// ./jepsen-lite -rewrite`.
func TestDocsContainListTables(t *testing.T) {
	for _, part := range listTables() {
		for _, r := range part.rows {
			if r[0] == "" || r[1] == "" || strings.ContainsAny(r[0]+r[1], "|\n") {
				t.Errorf("%s: %q is no row of a table: both cells need text, without bars and ends of lines", part.title, r)
			}
		}
		golden.Section(t, "../docs/internals/jepsen-lite.md", "<!-- "+part.title+", from the code -->", part.markdown())
	}
}

func (t table) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s | %s |\n|---|---|\n", t.head[0], t.head[1])
	for _, r := range t.rows {
		fmt.Fprintf(&b, "| `%s` | %s |\n", r[0], r[1])
	}
	return b.String()
}
