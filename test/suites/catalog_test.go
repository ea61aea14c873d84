package main

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func readRealCatalog(t *testing.T) *catalog {
	t.Helper()
	c, err := readCatalog(filepath.Join(root, catalogFile))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// sourceFiles lists the files of the checkout, without build output. It does not ask Git, so that go
// test's cache notices a new directory.
func sourceFiles(t *testing.T) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			files = append(files, file)
		case file == ".git" || file == "bin" || file == "dist":
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestCatalogKnowsEveryPackage(t *testing.T) {
	c := readRealCatalog(t)
	unknown := map[string]bool{}
	for _, file := range sourceFiles(t) {
		if path.Ext(file) != ".go" || matchPath("**/testdata", file) {
			continue
		}
		// The entries for all Go code, and for the files of one platform, say nothing about a package.
		knowsPackage := func(r rule) bool { return r.matches(path.Dir(file)+"/any.go") && !r.matches("any/any.go") }
		if !slices.ContainsFunc(c.Changes, knowsPackage) {
			unknown[path.Dir(file)] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(unknown)) {
		t.Errorf("add the package %s to the changes in %s", dir, catalogFile)
	}
}

func TestEveryPathOfTheCatalogMatchesAFile(t *testing.T) {
	files := sourceFiles(t)
	for _, r := range readRealCatalog(t).Changes {
		for _, pattern := range r.Paths {
			if !slices.ContainsFunc(files, func(file string) bool { return matchPath(pattern, file) }) {
				t.Errorf("%s: %s matches no file", r.Subject, pattern)
			}
		}
	}
}

func TestChangesSelectTheirSuites(t *testing.T) {
	c := readRealCatalog(t)
	for file, want := range map[string]string{
		"docs/routing.md":               "test-docs",
		"docs/data-centers.md":          "check-zones test-docs",
		"deploy/monitoring/alerts.yaml": "check-alerts check-packaging every-fault test",
		"deploy/helm/values.yaml":       "check-kubernetes check-packaging test",
		"mcmp/handler.go": "check-interop check-older-servers check-scale check-sites check-tomcat fuzz lint smoke " +
			"test test-e2e test-race",
		"proxy/relay.go": "check-bystanders cost lint test test-e2e test-race",
		"proxy/wire/conn.go": "check-386 check-bystanders check-cluster check-latency check-mixed-platforms check-windows compile " +
			"cost fuzz lint test test-e2e test-race",
		"newcomer/notes.txt": "test",
	} {
		selected := slices.Sorted(maps.Keys(c.reasonsFor([]string{file})))
		if got := strings.Join(selected, " "); got != want {
			t.Errorf("%s selects\n%s, want\n%s", file, got, want)
		}
	}
}

// The scorecard needs an idle host for a long time, so it belongs to the gate.
func TestOnlyItsOwnCodeSelectsTheScorecard(t *testing.T) {
	for _, r := range readRealCatalog(t).Changes {
		if slices.Contains(r.Suites, "scorecard") && r.Subject != "Its tests" {
			t.Errorf("the change %q selects the scorecard", r.Subject)
		}
	}
}

func TestMatchPath(t *testing.T) {
	for _, c := range []struct {
		pattern, file string
		want          bool
	}{
		{"proxy", "proxy/wire/conn.go", true},
		{"proxy", "proxy2/conn.go", false},
		{"proxy", "cmd/proxy/main.go", false},
		{"proxy/*.go", "proxy/serve.go", true},
		{"proxy/*.go", "proxy/wire/conn.go", false},
		{"**/*.go", "main.go", true},
		{"**/testdata/fuzz", "mcmp/testdata/fuzz/seed", true},
		{"**/testdata/fuzz", "mcmp/testdata", false},
	} {
		if got := matchPath(c.pattern, c.file); got != c.want {
			t.Errorf("matchPath(%q, %q) = %t", c.pattern, c.file, got)
		}
	}
}

func TestMistakesInTheCatalogAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"suites: [{name: a}]":                     "a needs a positive number of cores",
		"suites: [{name: a, cores: 1}]":           "a needs a description, and commands",
		"suites: [{name: a, core: 1}]":            "field core not found",
		"changes: [{subject: MCMP, suites: [b]}]": `"MCMP" names b`,
	} {
		file := filepath.Join(t.TempDir(), "suites.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readCatalog(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", text, err, want)
		}
	}
}
