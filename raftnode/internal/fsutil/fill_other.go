//go:build !linux

package fsutil

import "os"

// Fill makes a file that takes size bytes of the disk.
func Fill(path string, size int64) error { return os.WriteFile(path, make([]byte, size), 0o600) }
