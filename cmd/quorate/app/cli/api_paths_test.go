package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Clients take their paths from the declarations in package admin, so that they cannot disagree
// with the router.
func TestClientsContainNoLiteralAPIPaths(t *testing.T) {
	apiPath := regexp.MustCompile(`/api/v[0-9]|^.(GET )?/(health/|metrics)`)
	for _, dir := range []string{".", "../../../../jepsen-lite/local"} {
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: no Go files: %v", dir, err)
		}
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			positions := token.NewFileSet()
			file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if literal, ok := node.(*ast.BasicLit); ok && apiPath.MatchString(literal.Value) {
					t.Errorf("%s: %s", positions.Position(literal.Pos()), literal.Value)
				}
			}
		}
	}
}
