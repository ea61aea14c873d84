// Package buildcache keeps what the tests build from fixed inputs, such as an earlier release or an
// application server, so that each is built once on a host. The entries are in quorate/builds in the
// user's cache directory, which can be deleted at any time when no test runs.
package buildcache

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// Dir returns the directory that build has filled for a kind of product and its inputs. It calls
// build with an empty directory unless an earlier call has succeeded, in any process. The inputs
// must describe everything that determines the result, and callers must not change the directory.
//
// Builds of the same kind run one at a time, because they share downloads and compiled packages.
func Dir(kind, inputs string, build func(dir string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	parent := filepath.Join(cache, "quorate", "builds", kind)
	entry := filepath.Join(parent, fmt.Sprintf("%.12x", sha256.Sum256([]byte(inputs))))
	if exists(entry) {
		return entry, nil
	}

	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	unlock, err := lockedfile.MutexAt(filepath.Join(parent, "lock")).Lock()
	if err != nil {
		return "", err
	}
	defer unlock()
	if exists(entry) { // another process has built it in the meantime
		return entry, nil
	}

	// The entry appears only when it is complete. A killed process can leave this directory behind.
	unfinished := filepath.Join(parent, "unfinished")
	if err := errors.Join(os.RemoveAll(unfinished), os.Mkdir(unfinished, 0o755)); err != nil {
		return "", err
	}
	if err := build(unfinished); err != nil {
		return "", errors.Join(err, os.RemoveAll(unfinished))
	}
	return entry, os.Rename(unfinished, entry)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// Fingerprint returns a description of the names and contents of the files in a directory tree, for
// use as the inputs of Dir.
func Fingerprint(tree fs.FS) (string, error) {
	var description []byte
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(tree, name)
		description = fmt.Appendf(description, "%q %x\n", name, sha256.Sum256(content))
		return err
	})
	return string(description), err
}
