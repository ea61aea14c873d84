package config

import (
	"fmt"
	"path/filepath"
	"strings"
)

// checkLinkTarget returns an error if symbolic links lead from a file in a settings directory to anything but a
// YAML file of that directory. Errors quote the lines of a file, so a team could otherwise read any file of the
// pipeline that checks its change. The caller reports a file that cannot be read.
func checkLinkTarget(dir, file string) error {
	realDir, dirErr := resolveLinks(dir)
	target, fileErr := resolveLinks(file)
	if dirErr != nil || fileErr != nil {
		return nil
	}
	inside, err := filepath.Rel(realDir, target)
	if err == nil && filepath.IsLocal(inside) && isSettingsFile(inside) {
		return nil
	}
	return fmt.Errorf("configuration %s: a symbolic link must lead to a YAML file in %s that is not hidden; copy the file there instead", file, dir)
}

func resolveLinks(path string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// isSettingsFile reports whether a relative path is that of a YAML file that belongs to no other program.
// Kubernetes keeps the files of a volume in a directory whose name starts with two dots.
func isSettingsFile(path string) bool {
	for segment := range strings.SplitSeq(filepath.ToSlash(path), "/") {
		if isHidden(segment) && !strings.HasPrefix(segment, "..") {
			return false
		}
	}
	return hasYAMLExtension(path)
}
