package repocheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryPageIsInTheNavigationOfTheSite(t *testing.T) {
	navigation, err := os.ReadFile("../../.ci/zensical.toml")
	if err != nil {
		t.Fatal(err)
	}
	guides, _ := filepath.Glob("../../docs/*.md")
	internals, _ := filepath.Glob("../../docs/internals/*.md")
	if len(guides) == 0 || len(internals) == 0 {
		t.Fatal("no pages found")
	}
	for _, file := range append(guides, internals...) {
		page := strings.TrimPrefix(filepath.ToSlash(file), "../../")
		if !strings.Contains(string(navigation), `"`+page+`"`) {
			t.Errorf("%s is missing from nav in .ci/zensical.toml", page)
		}
	}
}
