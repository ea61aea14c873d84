package sim

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/quorate/quorate/internal/fsutil"
)

// tempDirPrefix starts the name of every directory that MemoryDir creates.
const tempDirPrefix = "quorate-sim-data-"

// MemoryDir creates a temporary directory for replica data, and returns a function that removes it.
// The directory is in memory if possible, because fsync on a real disk would dominate the
// simulation's run time. MemoryDir also removes the directories that killed processes left behind.
func MemoryDir() (dir string, remove func(), err error) {
	if runtime.GOOS == "windows" { // directories cannot be locked, so leftovers cannot be recognized
		dir, err = os.MkdirTemp("", tempDirPrefix)
		return dir, func() { os.RemoveAll(dir) }, err
	}
	if dir, remove, err = tempDirIn("/dev/shm"); err != nil {
		dir, remove, err = tempDirIn(os.TempDir())
	}
	return dir, remove, err
}

func tempDirIn(parent string) (dir string, remove func(), err error) {
	old, _ := filepath.Glob(filepath.Join(parent, tempDirPrefix+"*"))
	for _, dir := range old {
		if unlock, err := lockDir(dir); err == nil {
			os.RemoveAll(dir)
			unlock()
		}
	}
	for {
		if dir, err = os.MkdirTemp(parent, tempDirPrefix); err != nil {
			return "", nil, err
		}
		unlock, err := lockDir(dir)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, fsutil.ErrLocked) {
			continue // another process is removing the new directory, mistaking it for a leftover
		}
		if err != nil {
			return "", nil, errors.Join(err, os.Remove(dir))
		}
		return dir, func() { os.RemoveAll(dir); unlock() }, nil
	}
}

// lockDir locks a directory until unlock is called or the process exits.
func lockDir(dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = fsutil.TryLock(f); err == nil {
		_, err = os.Stat(dir)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return func() { fsutil.Unlock(f) }, nil
}
