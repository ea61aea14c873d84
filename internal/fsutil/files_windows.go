package fsutil

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/windows"

	"github.com/quorate/quorate/internal/oserr"
)

// syncDirFlags opens a directory for writing, without which FlushFileBuffers is denied.
const syncDirFlags = os.O_WRONLY | windows.O_FILE_FLAG_BACKUP_SEMANTICS

// ServiceDir returns the directory for the configuration, logs and data of the service.
func ServiceDir() string {
	return filepath.Join(cmp.Or(os.Getenv("ProgramData"), `C:\ProgramData`), ServiceName)
}

// DefaultDataDir returns the data directory of the service.
func DefaultDataDir() string { return filepath.Join(ServiceDir(), "data") }

// OpenFile is like os.OpenFile, except that the file can be renamed or deleted while it is open, and
// that a file created with mode 0600 gets a private ACL. It does not support O_APPEND with O_TRUNC.
func OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	h, err := createFile(name, flag, perm)
	if err != nil {
		if info, statErr := os.Stat(name); statErr == nil && info.IsDir() {
			err = syscall.EISDIR
			if flag&os.O_EXCL != 0 {
				err = syscall.EEXIST
			}
		}
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

func createFile(name string, flag int, perm fs.FileMode) (windows.Handle, error) {
	path, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return 0, err
	}
	var access uint32
	if flag&os.O_WRONLY == 0 {
		access = windows.FILE_GENERIC_READ
	}
	if flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		access |= windows.FILE_GENERIC_WRITE
	}
	if flag&os.O_APPEND != 0 {
		access &^= windows.FILE_WRITE_DATA // leaves FILE_APPEND_DATA
	}
	disposition := uint32(windows.OPEN_EXISTING)
	switch {
	case flag&os.O_CREATE == 0:
	case flag&os.O_EXCL != 0:
		disposition = windows.CREATE_NEW
	case flag&os.O_TRUNC != 0:
		disposition = windows.CREATE_ALWAYS
	default:
		disposition = windows.OPEN_ALWAYS
	}
	var security *windows.SecurityAttributes // nil inherits the ACL of the directory
	if flag&os.O_CREATE != 0 && perm&0o077 == 0 {
		if security, err = privateAttributes(); err != nil {
			return 0, err
		}
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	return windows.CreateFile(path, access|windows.FILE_READ_ATTRIBUTES, share, security, disposition, windows.FILE_ATTRIBUTE_NORMAL, 0)
}

// Replace atomically renames a file within its directory. Unlike os.Rename, os.Root uses POSIX
// semantics, which allow the destination to be open. Virus scanners and indexers briefly open new
// files in a way that prevents any rename, so Replace retries for up to a second.
func Replace(from, to string) error {
	dir, err := os.OpenRoot(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer dir.Close()
	for delay := time.Millisecond; ; delay *= 2 {
		err := dir.Rename(filepath.Base(from), filepath.Base(to))
		if delay >= time.Second || !oserr.Is(err, syscall.EACCES, windows.ERROR_SHARING_VIOLATION) {
			return err
		}
		time.Sleep(delay)
	}
}

// TryLock takes an exclusive lock, which lasts until f is closed or the process exits. Windows locks
// are mandatory, so it locks a byte far beyond the end of the file, which leaves the content readable.
func TryLock(f *os.File) error {
	const flags = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, &windows.Overlapped{OffsetHigh: 1 << 30})
	if err == windows.ERROR_LOCK_VIOLATION {
		return ErrLocked
	}
	return err
}

// Unlock releases the lock that TryLock took, and closes f.
func Unlock(f *os.File) error { return f.Close() }

// InheritOwner does nothing, because new files inherit the ACL of their directory.
func InheritOwner(string) error { return nil }

// OpenFileLimit returns the maximum number of handles per process, which is not configurable.
func OpenFileLimit() (uint64, error) { return 1 << 24, nil }

func freeBytes(dir string) (free uint64, err error) {
	path, err := windows.UTF16PtrFromString(dir)
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(path, &free, nil, nil)
	}
	return free, err
}
