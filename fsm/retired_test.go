package fsm

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const legacyUsesFile = "testdata/legacy_uses.txt"

// The files legacy_*.go remain only for the data of earlier schema versions, so new code must not build
// on them. The test compares names without resolving types. If it mistakes another method or field for
// a retired one, rename either.
func TestRetiredCodeGainsNoUses(t *testing.T) {
	t.Parallel()
	found, listed := findLegacyUses(t, readLegacyNames(t)), readListedUses(t)
	for _, use := range found {
		if !slices.Contains(listed, use) {
			t.Errorf("new use of retired code: %s", use)
		}
	}
	for _, use := range listed {
		if !slices.Contains(found, use) {
			t.Errorf("delete this line from fsm/%s, because the use has ended: %s", legacyUsesFile, use)
		}
	}
}

func readListedUses(t *testing.T) (uses []string) {
	text, err := os.ReadFile(legacyUsesFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			uses = append(uses, strings.Join(words, " "))
		}
	}
	return uses
}

func isProductFile(path string) bool {
	return strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
}

func mustParse(t *testing.T, path string, source any) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// legacyNames holds the names that the files legacy_*.go declare.
type legacyNames struct {
	globals []string
	methods []string // without those of retired types, whose names are among the globals
}

func readLegacyNames(t *testing.T) (names legacyNames) {
	paths, err := filepath.Glob("legacy_*.go")
	if err != nil {
		t.Fatal(err)
	}
	var methods []*ast.FuncDecl
	for _, path := range paths {
		if !isProductFile(path) {
			continue
		}
		for _, declaration := range mustParse(t, path, nil).Decls {
			if f, isFunc := declaration.(*ast.FuncDecl); isFunc && f.Recv != nil {
				methods = append(methods, f)
			} else {
				names.globals = append(names.globals, declaredNames(declaration)...)
			}
		}
	}
	for _, m := range methods {
		receiver := m.Recv.List[0].Type
		if pointer, isPointer := receiver.(*ast.StarExpr); isPointer {
			receiver = pointer.X
		}
		if !slices.Contains(names.globals, fmt.Sprint(receiver)) {
			names.methods = append(names.methods, m.Name.Name)
		}
	}
	return names
}

func declaredNames(declaration ast.Decl) (names []string) {
	if f, isFunc := declaration.(*ast.FuncDecl); isFunc {
		return []string{f.Name.Name}
	}
	for _, spec := range declaration.(*ast.GenDecl).Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

// findLegacyUses returns "FILE DECLARATION NAME" for each retired name that a declaration of the module
// uses, apart from those in tests and in the files legacy_*.go.
func findLegacyUses(t *testing.T, names legacyNames) (uses []string) {
	exported := slices.DeleteFunc(slices.Concat(names.globals, names.methods), func(name string) bool { return !token.IsExported(name) })
	module := os.DirFS("..")
	err := fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case !isProductFile(path) || strings.HasPrefix(path, "fsm/legacy_"):
			return nil
		}
		source, err := fs.ReadFile(module, path)
		isInPackage := strings.HasPrefix(path, "fsm/")
		isMentioned := func(name string) bool { return bytes.Contains(source, []byte(name)) }
		if err != nil || (!isInPackage && !slices.ContainsFunc(exported, isMentioned)) {
			return err
		}
		for _, declaration := range mustParse(t, path, source).Decls {
			for _, name := range names.usedIn(declaration, isInPackage) {
				uses = append(uses, path+" "+declaredNames(declaration)[0]+" "+name)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Compact(slices.Sorted(slices.Values(uses)))
}

// usedIn returns the retired names that occur in a declaration of package fsm, or of another package.
func (names legacyNames) usedIn(declaration ast.Decl, isInPackage bool) (used []string) {
	notGlobal := map[*ast.Ident]bool{}
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			notGlobal[node.Name] = true
		case *ast.SelectorExpr:
			notGlobal[node.Sel] = true
			candidates := names.methods
			if qualifier, isName := node.X.(*ast.Ident); isName && qualifier.Name == "fsm" {
				candidates = names.globals
			}
			if (isInPackage || node.Sel.IsExported()) && slices.Contains(candidates, node.Sel.Name) {
				used = append(used, node.Sel.Name)
			}
		case *ast.Ident:
			if isInPackage && !notGlobal[node] && slices.Contains(names.globals, node.Name) {
				used = append(used, node.Name)
			}
		}
		return true
	})
	return used
}
