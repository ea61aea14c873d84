// Package migratetest runs conversions and inspects their results, for the tests of config/migrate
// and its packages.
package migratetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/golden"
	"github.com/quorate/quorate/test/testcert"
)

// ConvertText converts an httpd configuration and checks that quorate accepts the result.
func ConvertText(t *testing.T, text string) *migrate.Result {
	t.Helper()
	r, err := migrate.Convert(SingleFile(text), []string{"httpd.conf"}, migrate.Options{Secrets: "/etc/quorate"})
	if err != nil {
		t.Fatal(err)
	}
	checkDocumentLoads(t, r)
	return r
}

// ConvertTestdata converts the case in dir.
func ConvertTestdata(t *testing.T, dir string) *migrate.Result {
	t.Helper()
	mains, err := filepath.Glob(dir + "/httpd.conf")
	if err == nil && len(mains) == 0 {
		mains, err = filepath.Glob(dir + "/*.xml")
	}
	if err == nil && len(mains) == 0 {
		mains = []string{"."} // the case is a whole httpd directory
	}
	if err != nil || len(mains) != 1 {
		t.Fatalf("%s: %v, %v", dir, mains, err)
	}
	var o migrate.Options
	if defines, err := os.ReadFile(dir + "/defines"); err == nil {
		o.Defines = strings.Fields(string(defines))
	}
	o.Secrets = "/etc/quorate"
	r, err := migrate.Convert(DirFiles(filepath.FromSlash(dir)), []string{filepath.Base(mains[0])}, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestdataCases returns the directory of each case in the given testdata directories.
func TestdataCases(t *testing.T, roots ...string) (dirs []string) {
	t.Helper()
	for _, root := range roots {
		entries, err := os.ReadDir(root)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if e.IsDir() && e.Name() != "fuzz" {
				dirs = append(dirs, filepath.Join(root, e.Name()))
			}
		}
	}
	if len(dirs) == 0 {
		t.Fatalf("no cases in %q", roots)
	}
	return dirs
}

// CheckGoldenFiles checks that every case in testdata yields the expected configuration and report,
// and that quorate accepts the configuration.
func CheckGoldenFiles(t *testing.T) {
	for _, dir := range TestdataCases(t, "testdata") {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			r := ConvertTestdata(t, dir)
			golden.File(t, filepath.Join(dir, "quorate.yaml"), string(r.Document))
			golden.File(t, filepath.Join(dir, "report.txt"), r.Report(true))
			checkDocumentLoads(t, r)
		})
	}
}

var fileKey = regexp.MustCompile(`(?:cert|key|ca|chain|crl|password)_(file|dir): ([^\s,}]+)`)

// checkDocumentLoads loads the new configuration as quorate does, after creating the files that it
// refers to. All certificate and key files have the same content.
func checkDocumentLoads(t *testing.T, r *migrate.Result) {
	t.Helper()
	dir := t.TempDir()
	text := string(r.Document)
	for _, m := range fileKey.FindAllStringSubmatch(text, -1) {
		if m[1] == "dir" {
			m[2] += "/file.pem"
		}
		WriteFile(t, filepath.Join(dir, m[2]), certAndKeyPEM())
	}
	for _, s := range r.Secrets {
		WriteFile(t, filepath.Join(dir, "/etc/quorate", s.Name), s.Text)
	}
	text = strings.ReplaceAll(text, " /etc/", " "+dir+"/etc/")
	file := filepath.Join(dir, "quorate.yaml")
	WriteFile(t, file, []byte(text))
	if _, err := config.Load(config.Source{File: file, Set: []string{"replica.name=lb1"}}); err != nil {
		t.Errorf("the document is refused: %v\n%s", err, r.Document)
	}
}

// certAndKeyPEM returns a certificate followed by its key.
var certAndKeyPEM = sync.OnceValue(func() []byte {
	c := testcert.New("x")
	return slices.Concat(c.CertPEM(), c.KeyPEM(), c.CRL(time.Now().Add(time.Hour)))
})
