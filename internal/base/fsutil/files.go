// Package fsutil provides the file operations that differ between platforms: durable renames, locks,
// private files, free space and the open file limit. On Windows they behave as they do on Unix.
package fsutil

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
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
	temp := filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+"."+rand.Text()+".tmp")
	f, err := OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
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
