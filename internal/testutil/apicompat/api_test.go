//go:build e2e

// Package apicompat checks that the exported Go API of every importable package is still compatible
// with the last release. The baseline is stored in testdata, so the check needs no Git history.
// A released name can never be removed, so each new one needs a reason in testdata/additions.txt.
// The check compiles every package, and is therefore part of `make test-e2e`.
//
// To record the baseline of a new release, check that release out, empty the list of additions, and run:
//
//	go test -tags e2e ./internal/testutil/apicompat -record /path/to/checkout
package apicompat

import (
	"bytes"
	"compress/gzip"
	"flag"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/testenv"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const (
	modulePath    = "github.com/quorate/quorate"
	baselineFile  = "testdata/baseline.gz"
	additionsFile = "testdata/additions.txt"
)

var record = flag.String("record", "", "record the baseline from the checkout in this directory")

// TestAPIIsCompatibleWithLastRelease allows one change: the value of fsm.SchemaVersion, which
// increases with every new log schema.
func TestAPIIsCompatibleWithLastRelease(t *testing.T) {
	testenv.DependOnSources("../../..")
	if *record != "" {
		writeBaseline(t, loadPackages(t, *record))
	}
	released, current := readBaseline(t), loadPackages(t, ".")
	list, err := os.ReadFile(additionsFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, complaint := range checkAdditions(released, current, string(list)) {
		t.Errorf("%s: %s", additionsFile, complaint)
	}
	for _, change := range incompatibleChanges(released, current) {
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
		if !change.Compatible {
			messages = append(messages, change.Message)
		}
	}
	return messages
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
