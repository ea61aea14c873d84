package childproc

import (
	"path/filepath"
	"runtime"
)

// BinaryPath returns the path that a binary in dir must have to be executable. On Windows, its name
// ends in ".exe".
func BinaryPath(dir, name string) string {
	if runtime.GOOS == "windows" {
		name += ".exe"
	}
	return filepath.Join(dir, name)
}
