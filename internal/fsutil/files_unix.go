//go:build unix

package fsutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

const syncDirFlags = os.O_RDONLY

// DefaultDataDir returns the data directory of the system service.
func DefaultDataDir() string { return "/var/lib/" + ServiceName }

// OpenFile is like os.OpenFile. On all platforms, the file can be renamed or deleted while it is
// open, and a file created with mode 0600 is inaccessible to other users.
func OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// MkdirPrivate creates a directory and its parents, inaccessible to other users. It leaves existing
// directories unchanged.
func MkdirPrivate(dir string) error { return os.MkdirAll(dir, 0o700) }

// Replace atomically renames a file within its directory. Readers that have opened the old
// destination with Open are not disturbed.
func Replace(from, to string) error { return os.Rename(from, to) }

// TryLock takes an exclusive lock, which lasts until Unlock is called or the process exits. Other
// processes can still read the file.
func TryLock(f *os.File) error {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == unix.EWOULDBLOCK {
		return ErrLocked
	}
	return err
}

// Unlock releases the lock that TryLock took, and closes f. Closing alone may release it late: a child
// process that is being started holds a copy of each file descriptor until it runs its program.
func Unlock(f *os.File) error {
	return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.Close())
}

// Permissions returns the permission bits of a file.
func Permissions(name string) (fs.FileMode, error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Mode().Perm(), nil
}

// RestrictCommand returns the command with which an operator makes a file private.
func RestrictCommand(name string) string { return "chmod 600 " + name }

// InheritOwner assigns everything in dir to the owner of dir. It does nothing unless the process
// runs as root.
func InheritOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// OpenFileLimit returns the maximum number of files and sockets that this process can have open.
func OpenFileLimit() (uint64, error) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return uint64(limit.Cur), err
}
