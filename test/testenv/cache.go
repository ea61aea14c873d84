package testenv

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// DependOnSources makes go test discard its cached result when a Go file below dir changes. A test
// needs this if a subprocess reads the files, because go test tracks only the test's own accesses.
func DependOnSources(dir string) {
	_ = filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") {
			_, _ = os.Stat(name) // only the access matters
		}
		return nil
	})
}
