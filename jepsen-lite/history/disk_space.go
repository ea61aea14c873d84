package history

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// full is a file without content that says that the disk of a record was full. A line of the history could
// be lost.
const full = "disk-full"

// Free is how many bytes may still be written to the disk of dir.
func Free(dir string) (uint64, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	return uint64(s.Bavail) * uint64(s.Bsize), err
}

// SetFull notes that the disk of the record in dir is full. What the replicas keep there, and what they said
// since then, tells nothing about them.
func SetFull(dir string) error { return os.WriteFile(filepath.Join(dir, full), nil, 0o644) }

// IsFull says whether SetFull was called.
func IsFull(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, full))
	return !errors.Is(err, fs.ErrNotExist)
}
