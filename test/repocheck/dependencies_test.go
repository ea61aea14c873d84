package repocheck

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDirectDependenciesAreDocumented compares go.mod with the table in decision 0018, which names a
// module by the last two elements of its path, with or without the major version.
func TestDirectDependenciesAreDocumented(t *testing.T) {
	goMod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../docs/decisions/0018-dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	direct := regexp.MustCompile(`(?m)^\t\S*?([^/\s]+/[^/\s]+?)(?:/v\d+)? v\S+$`).FindAllStringSubmatch(string(goMod), -1)
	if len(direct) == 0 {
		t.Fatal("found no direct dependency in go.mod")
	}
	for _, match := range direct {
		if !strings.Contains(string(page), match[1]) {
			t.Errorf("decision 0018 does not list %s", strings.TrimSpace(match[0]))
		}
	}
}
