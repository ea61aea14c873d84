package sim

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// scratchName is how the names of directories begin that MemoryDir makes.
const scratchName = "quorate-sim-data-"

// MemoryDir makes a directory for replicas' data, which remove removes: in memory where that is possible, because
// an fsync on a real disk takes most of the time of a simulation. It also removes the directories of processes
// that were killed.
func MemoryDir() (dir string, remove func(), err error) {
	if dir, remove, err = scratchIn("/dev/shm"); err != nil {
		dir, remove, err = scratchIn(os.TempDir())
	}
	return dir, remove, err
}

func scratchIn(parent string) (dir string, remove func(), err error) {
	old, _ := filepath.Glob(filepath.Join(parent, scratchName+"*"))
	for _, dir := range old {
		if unlock, err := lock(dir, syscall.LOCK_NB); err == nil {
			os.RemoveAll(dir)
			unlock()
		}
	}
	for {
		if dir, err = os.MkdirTemp(parent, scratchName); err != nil {
			return "", nil, err
		}
		unlock, err := lock(dir, 0)
		if errors.Is(err, os.ErrNotExist) {
			continue // another process took it for an old one just now
		}
		if err != nil {
			return "", nil, errors.Join(err, os.Remove(dir))
		}
		return dir, func() { os.RemoveAll(dir); unlock() }, nil
	}
}

// lock locks a directory until unlock, or the end of this process.
func lock(dir string, how int) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|how); err == nil {
		_, err = os.Stat(dir)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return func() { f.Close() }, nil
}
