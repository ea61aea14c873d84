// Package apicompat checks that the exported Go API of every importable package is still compatible
// with the last release. The baseline is stored in testdata, so the check needs no Git history.
//
// To record the baseline of a new release, check that release out and run:
//
//	go test ./internal/testutil/apicompat -record /path/to/checkout
package apicompat

import (
	"bytes"
	"compress/gzip"
	"flag"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	modulePath   = "github.com/quorate/quorate"
	baselineFile = "testdata/baseline.gz"
)

var record = flag.String("record", "", "record the baseline from the checkout in this directory")

// TestAPIIsCompatibleWithLastRelease allows one incompatible change: the value of
// fsm.SchemaVersion, which increases with every new log schema.
func TestAPIIsCompatibleWithLastRelease(t *testing.T) {
	if *record != "" {
		writeBaseline(t, loadPackages(t, *record))
	}
	for _, change := range incompatibleChanges(readBaseline(t), loadPackages(t, ".")) {
		if !strings.Contains(change, "fsm.SchemaVersion: value changed") {
			t.Error(change)
		}
	}
}

// TestRemovedNameIsReported proves that the comparison can fail.
func TestRemovedNameIsReported(t *testing.T) {
	current := readBaseline(t)
	i := slices.IndexFunc(current, func(p *types.Package) bool { return p.Name() == "raftnode" })
	reduced := types.NewPackage(current[i].Path(), current[i].Name())
	for _, name := range current[i].Scope().Names() {
		if name != "Open" {
			reduced.Scope().Insert(current[i].Scope().Lookup(name))
		}
	}
	current[i] = reduced
	got := incompatibleChanges(readBaseline(t), current)
	if len(got) != 1 || !strings.HasSuffix(got[0], "Open: removed") {
		t.Errorf("without raftnode.Open, the incompatible changes are %q; want its removal only", got)
	}
}

func incompatibleChanges(released, current []*types.Package) (messages []string) {
	report := apidiff.ModuleChanges(
		&apidiff.Module{Path: modulePath, Packages: released},
		&apidiff.Module{Path: modulePath, Packages: current})
	for _, change := range report.Changes {
		if !change.Compatible && !isAliasedRename(change.Message, current) {
			messages = append(messages, change.Message)
		}
	}
	return messages
}

var (
	typeChange    = regexp.MustCompile(`: changed from (.+) to (.+)$`)
	qualifiedName = regexp.MustCompile(`(` + regexp.QuoteMeta(modulePath) + `/[\w/-]+)\.(\w+)`)
)

// isAliasedRename reports whether a "changed from X to Y" message describes identical types,
// because the old type names in X are now aliases. apidiff follows an alias only within the package
// that declares it, and compares the types of other packages by name.
func isAliasedRename(message string, current []*types.Package) bool {
	resolve := func(name string) string {
		parts := qualifiedName.FindStringSubmatch(name)
		for _, p := range current {
			if t, ok := p.Scope().Lookup(parts[2]).(*types.TypeName); ok && p.Path() == parts[1] {
				return types.Unalias(t.Type()).String()
			}
		}
		return name
	}
	m := typeChange.FindStringSubmatch(message)
	return m != nil && m[1] != m[2] && qualifiedName.ReplaceAllStringFunc(m[1], resolve) == m[2]
}

func TestOnlyAliasedRenamesAreAccepted(t *testing.T) {
	p := types.NewPackage(modulePath+"/p", "p")
	renamed := types.NewNamed(types.NewTypeName(token.NoPos, p, "New", nil), types.Typ[types.Int], nil)
	p.Scope().Insert(renamed.Obj())
	p.Scope().Insert(types.NewAlias(types.NewTypeName(token.NoPos, p, "Old", nil), renamed).Obj())
	for change, want := range map[string]bool{
		"func(p.Old) to func(p.New)":      true,
		"func(p.Old) to func(p.New, int)": false,
		"func(p.Old) to func(p.Other)":    false,
		"func(p.Gone) to func(p.New)":     false,
	} {
		message := "./q.F: changed from " + strings.ReplaceAll(change, "p.", p.Path()+".")
		if got := isAliasedRename(message, []*types.Package{p}); got != want {
			t.Errorf("isAliasedRename(%q) = %t, want %t", message, got, want)
		}
	}
}

// loadPackages returns the packages that other modules can import from the module that contains
// dir. It loads them for linux/amd64, because parts of the API depend on the platform.
func loadPackages(t *testing.T, dir string) (importable []*types.Package) {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedTypes,
		Dir:  dir,
		Env:  append(os.Environ(), "GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=0"),
	}, modulePath+"/...")
	if err != nil {
		t.Fatal(err)
	}
	if packages.PrintErrors(loaded) > 0 {
		t.Fatal("the packages do not compile")
	}
	for _, p := range loaded {
		if p.Name != "main" && len(p.GoFiles) > 0 && !strings.Contains(p.PkgPath+"/", "/internal/") {
			importable = append(importable, p.Types)
		}
	}
	return importable
}

func readBaseline(t *testing.T) []*types.Package {
	t.Helper()
	data, err := os.ReadFile(baselineFile)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	released, err := gcexportdata.ReadBundle(r, token.NewFileSet(), map[string]*types.Package{})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the baseline has %d packages", len(released))
	return released
}

func writeBaseline(t *testing.T, released []*types.Package) {
	t.Helper()
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	if err := gcexportdata.WriteBundle(w, nil, released); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(baselineFile, data.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
