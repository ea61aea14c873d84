package httpd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/migratetest"
)

func TestConversionMatchesGoldenFiles(t *testing.T) {
	migratetest.CheckGoldenFiles(t)
}

func TestStockConfigurationsNeedNoManualSteps(t *testing.T) {
	for _, dir := range []string{"testdata/debian", "testdata/redhat"} {
		if r := migratetest.ConvertTestdata(t, dir); r.Count(migrate.Manual) > 0 || !strings.Contains(string(r.Document), "10.1.0.5:6666") {
			t.Errorf("%s:\n%s%s", dir, r.Report(false), r.Document)
		}
	}
}

// Every input line appears in the report, except for comments and closing tags.
func TestEveryLineIsReported(t *testing.T) {
	for _, dir := range migratetest.TestdataCases(t, "testdata") {
		r := migratetest.ConvertTestdata(t, dir)
		reported := map[string]bool{}
		files := map[string]bool{}
		for _, i := range r.Items {
			reported[result.Location(i)] = true
			files[i.File] = true
		}
		n := 0
		for file := range files {
			text, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil {
				t.Fatal(err)
			}
			for _, l := range source.Lines(text) {
				n++
				if at := result.Location(migrate.Item{File: file, Line: l.Number}); !reported[at] && !strings.HasPrefix(l.Text, "</") {
					t.Errorf("%s: %s: %s is not in the report", dir, at, l.Text)
				}
			}
		}
		t.Logf("%s: %d lines", dir, n)
	}
}
