//go:build check

package scale

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/test/e2ekit"
)

const (
	mainPackage  = "github.com/quorate/quorate/cmd/quorate"
	stepsPackage = mainPackage + "/e2e/scale/testdata/steps"
)

// buildDir holds the instrumented sources and the binary.
var buildDir = filepath.Join(e2ekit.Root, "bin", "scale")

// lowerLimits changes the sizes up to which quorate scans all workers for one of them. Both
// clusters then exceed these, as any cluster does whose size matters.
var lowerLimits = strings.NewReplacer(
	"const maxUnfilteredWorkers = 1000", "const maxUnfilteredWorkers = 10",
	"const maxHostsForPeers = 1000", "const maxHostsForPeers = 10",
)

// buildInstrumented builds e2ekit.Binary with a counter at each site, and returns the positions of
// the sites. A site is the body of a loop or function literal in this module, or a slice or map
// that is passed to package slices or maps. An overlay replaces the sources, so that the product
// needs no hooks.
var buildInstrumented = sync.OnceValues(func() (sites []string, err error) {
	const format = `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`
	files, err := exec.Command("go", "list", "-buildvcs=false", "-deps", "-f", format, mainPackage).Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	if err := os.MkdirAll(buildDir, 0o755); err != nil {
		return nil, err
	}
	replacements := make(map[string]string)
	for line := range strings.Lines(string(files)) {
		file := strings.TrimSpace(line)
		var source []byte
		if source, sites, err = instrument(file, sites); err != nil {
			return nil, err
		}
		replacements[file] = filepath.Join(buildDir, fmt.Sprint("source", len(replacements)))
		if err := os.WriteFile(replacements[file], source, 0o644); err != nil {
			return nil, err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return nil, err
	}
	overlayFile := filepath.Join(buildDir, "overlay.json")
	if err := os.WriteFile(overlayFile, overlay, 0o644); err != nil {
		return nil, err
	}
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlayFile, "-o", e2ekit.Binary, mainPackage)
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go build: %w\n%s", err, out)
	}
	return sites, nil
})

// instrument returns the source of a file with counters, and appends their positions to sites. The
// line numbers stay the same.
func instrument(file string, sites []string) ([]byte, []string, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	source = []byte(lowerLimits.Replace(string(source)))
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, strings.TrimPrefix(file, e2ekit.Root+"/"), source, parser.SkipObjectResolution)
	if err != nil {
		return nil, nil, err
	}
	insertions := make(map[token.Pos]string)
	addSite := func(at token.Pos, format string) {
		insertions[at] += fmt.Sprintf(format, len(sites))
		sites = append(sites, positions.Position(at).String())
	}
	for node := range ast.Preorder(tree) {
		if body := bodyOf(node); body != nil {
			addSite(body.Lbrace+1, "_steps.Add(%d, 1);")
		}
		for _, argument := range visitedArguments(node) {
			addSite(argument.Pos(), "_steps.AddLen(%d, ")
			insertions[argument.End()] += ")"
		}
	}
	if len(insertions) > 0 {
		insertions[tree.Name.End()] = fmt.Sprintf("; import _steps %q", stepsPackage)
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(insertions))) {
		source = slices.Insert(source, positions.Position(at).Offset, []byte(insertions[at])...)
	}
	return source, sites, nil
}

// bodyOf returns the body of a loop or function literal, and nil for any other node.
func bodyOf(node ast.Node) *ast.BlockStmt {
	switch node := node.(type) {
	case *ast.FuncLit:
		return node.Body
	case *ast.ForStmt:
		return node.Body
	case *ast.RangeStmt:
		return node.Body
	}
	return nil
}

// visitedArguments returns the arguments whose elements a call of package slices or maps can visit.
// Counting those at the call avoids a second build of the standard library, and names the caller.
func visitedArguments(node ast.Node) []ast.Expr {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return nil
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	qualifier, ok := function.X.(*ast.Ident)
	if !ok || (qualifier.Name != "slices" && qualifier.Name != "maps") {
		return nil
	}
	switch function.Sel.Name {
	case "BinarySearch", "BinarySearchFunc", "Clip", "Grow", "AppendSeq", "Equal": // these rarely visit all
		return nil
	case "ContainsFunc", "IndexFunc":
		if bodyOf(call.Args[1]) != nil { // the literal counts the elements up to the first match
			return nil
		}
	case "Concat":
		if len(call.Args) == 1 { // can be a call with several results, which cannot be wrapped
			return nil
		}
		return call.Args
	case "Copy":
		return call.Args[1:]
	}
	return call.Args[:1]
}
