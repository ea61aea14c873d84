package history

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/fsutil"
)

// diskFullMarker is the name of an empty file that marks the results disk as full. The marker is
// not a line in the history, because writing a line could fail on a full disk.
const diskFullMarker = "disk-full"

// Free returns the number of bytes available on the file system of dir.
func Free(dir string) (uint64, error) { return fsutil.Free(dir) }

// SetFull marks the results disk of dir as full. The replicas' data and their responses are
// unreliable from then on.
func SetFull(dir string) error { return os.WriteFile(filepath.Join(dir, diskFullMarker), nil, 0o644) }

// IsFull reports whether SetFull was called for dir.
func IsFull(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, diskFullMarker))
	return !errors.Is(err, fs.ErrNotExist)
}
