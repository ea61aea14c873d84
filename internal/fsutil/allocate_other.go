//go:build !linux

package fsutil

import "os"

// Fill creates a file that occupies size bytes of disk space.
func Fill(path string, size int64) error { return os.WriteFile(path, make([]byte, size), 0o600) }
