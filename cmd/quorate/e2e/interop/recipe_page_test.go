//go:build check || soak

package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// The headings in docs/recipes.md of the recipes that run with real products.
const (
	singleSignOnRecipe = "Single sign-on for a site"
	keycloakRecipe     = "Keycloak"
	giteaRecipe        = "Gitea with SSH"
)

// recipeBlock returns a recipe's code block in the given language, with pairs of old and new text replaced.
func recipeBlock(t *testing.T, heading, language string, changes ...string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(e2ekit.Root, "docs/recipes.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, code, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("docs/recipes.md has no %s block under %q", language, heading)
	}
	code, _, _ = strings.Cut(code, "```")
	return strings.NewReplacer(changes...).Replace(code)
}
