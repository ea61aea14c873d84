package console

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// docs/api.md must list the URL of every page.
func TestPagesAreDocumented(t *testing.T) {
	text, err := os.ReadFile("../../docs/api.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "\n### Web console routes\n")
	table, _, _ = strings.Cut(table, "\n### ")
	told := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]+`) \\|").FindAllStringSubmatch(table, -1) {
		for _, e := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			told[e[1]] = true
		}
	}
	served := New(Config{}).Pages()
	for pattern := range served {
		if !told[strings.TrimSuffix(pattern, "{$}")] {
			t.Errorf("%s is not in docs/api.md", pattern)
		}
	}
	if len(told) != len(served) {
		t.Errorf("docs/api.md lists %d addresses, there are %d", len(told), len(served))
	}
}
