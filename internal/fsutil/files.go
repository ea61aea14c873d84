// Package fsutil provides the file operations that differ between platforms: durable renames, locks,
// private files, free space and the open file limit. On Windows they behave as they do on Unix.
package fsutil

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/oserr"
)

// ServiceName is the name of the system service and of the account that it runs as.
const ServiceName = "quorate"

// ErrLocked is returned by TryLock if the lock is held through another open file.
var ErrLocked = errors.New("the file is locked")

// Open opens a file for reading, like OpenFile.
func Open(name string) (*os.File, error) { return OpenFile(name, os.O_RDONLY, 0) }

// WritePrivate is like os.WriteFile, but creates a file that other users cannot access.
func WritePrivate(name string, data []byte) error {
	f, err := OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// WriteAtomically creates or replaces a file that other users cannot access. A failure or a
// crash leaves either the old or the new content. SyncDir makes the change durable.
func WriteAtomically(name string, data []byte) error {
	f, temp, err := createBeside(name)
	if err != nil {
		return err
	}
	defer os.Remove(temp) // no-op after a successful rename
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return Replace(temp, name)
}

// CheckWritable returns the error that WriteAtomically can be expected to return for name, and leaves
// nothing behind. Call it before lengthy work whose result would otherwise be lost.
func CheckWritable(name string) error {
	if info, err := os.Lstat(name); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory", name)
	}
	f, temp, err := createBeside(name)
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", name, oserr.WithoutPath(err))
	}
	return errors.Join(f.Close(), os.Remove(temp))
}

// createBeside creates a private temporary file in the directory of name.
func createBeside(name string) (f *os.File, temp string, err error) {
	temp = filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+"."+rand.Text()+".tmp")
	f, err = OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return f, temp, err
}

// SyncDir makes the creation, renaming and deletion of files in dir durable.
func SyncDir(dir string) error {
	d, err := os.OpenFile(dir, syncDirFlags, 0)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// MoveAside durably renames a file or directory, deleting anything that already exists at the
// destination.
func MoveAside(from, to string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(SyncDir(filepath.Dir(to)), SyncDir(filepath.Dir(from)))
}

// Free returns the number of bytes available to unprivileged users on the file system of dir.
func Free(dir string) (uint64, error) {
	free, err := freeBytes(dir)
	if err != nil {
		return 0, fmt.Errorf("free space of %s: %w", dir, err)
	}
	return free, nil
}
