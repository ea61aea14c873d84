package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestMixedConditionsHaveParentheses(t *testing.T) {
	forEachGoFile(t, func(files *token.FileSet, file *ast.File) {
		for _, position := range findBareConjunctions(file) {
			t.Errorf("%s: put parentheses around this && operand of ||", files.Position(position))
		}
	})
}

func TestFindBareConjunctions(t *testing.T) {
	for condition, want := range map[string]int{
		"a && b && c":        0,
		"a || b || c":        0,
		"a && (b || c)":      0,
		"(a && b) || c":      0,
		"f(a && b) || c":     0,
		"a && b || c":        1,
		"a || b && c || d":   1,
		"a && (b || c && d)": 1,
		"a && b || c && d":   2,
	} {
		if got := len(findBareConjunctions(parseCondition(t, condition))); got != want {
			t.Errorf("%s: found %d, want %d", condition, got, want)
		}
	}
}

// findBareConjunctions returns the && expressions that are operands of || without parentheses.
func findBareConjunctions(root ast.Node) (found []token.Pos) {
	for node := range ast.Preorder(root) {
		outer, ok := node.(*ast.BinaryExpr)
		if !ok || outer.Op != token.LOR {
			continue
		}
		for _, operand := range []ast.Expr{outer.X, outer.Y} {
			if inner, ok := operand.(*ast.BinaryExpr); ok && inner.Op == token.LAND {
				found = append(found, inner.Pos())
			}
		}
	}
	return found
}

// maxMixedTerms is the size of the largest condition that can mix && and ||. A plain list has no limit.
const maxMixedTerms = 5

func TestLongConditionsHaveNamedParts(t *testing.T) {
	forEachGoFile(t, func(files *token.FileSet, file *ast.File) {
		ast.Inspect(file, func(node ast.Node) bool {
			condition, ok := node.(*ast.BinaryExpr)
			if !ok || !isLongAndMixed(condition) {
				return true
			}
			t.Errorf("%s: this condition mixes && and || in more than %d terms: name its parts", files.Position(node.Pos()), maxMixedTerms)
			return false
		})
	})
}

func TestIsLongAndMixed(t *testing.T) {
	for condition, want := range map[string]bool{
		"a || b || c || d || e || f":      false,
		"a && b && c && d && e && f":      false,
		"a && b && c && (d || e == f)":    false,
		"a && b && c && d && (e || f)":    true,
		"a || b || c || !(d && (e && f))": true,
	} {
		if got := isLongAndMixed(parseCondition(t, condition)); got != want {
			t.Errorf("%s: got %t", condition, got)
		}
	}
}

func isLongAndMixed(condition ast.Expr) bool {
	operators := logicalOperators(condition)
	return len(operators)+1 > maxMixedTerms && slices.Contains(operators, token.LAND) && slices.Contains(operators, token.LOR)
}

// logicalOperators returns the && and || operators between the terms of a condition.
func logicalOperators(condition ast.Expr) []token.Token {
	switch e := ast.Unparen(condition).(type) {
	case *ast.UnaryExpr:
		return logicalOperators(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return slices.Concat(logicalOperators(e.X), []token.Token{e.Op}, logicalOperators(e.Y))
		}
	}
	return nil
}

func parseCondition(t *testing.T, text string) ast.Expr {
	t.Helper()
	condition, err := parser.ParseExpr(text)
	if err != nil {
		t.Fatal(err)
	}
	return condition
}

// forEachGoFile parses the module's Go files, whatever their build tags.
func forEachGoFile(t *testing.T, visit func(*token.FileSet, *ast.File)) {
	t.Helper()
	root, files, count := moduleRoot(t), token.NewFileSet(), 0
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		isOutput := path == filepath.Join(root, "bin") || path == filepath.Join(root, "dist")
		if entry.IsDir() && (isOutput || strings.HasPrefix(entry.Name(), ".")) {
			return filepath.SkipDir
		}
		if entry.IsDir() || filepath.Ext(path) != ".go" {
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		count++
		visit(files, file)
		return nil
	})
	if err != nil || count == 0 {
		t.Fatalf("parsed %d files: %v", count, err)
	}
}
