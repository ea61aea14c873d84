package fsutil

import (
	"os"
	"syscall"
)

// Fill creates a file that occupies size bytes of disk space.
func Fill(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	err = syscall.Fallocate(int(f.Fd()), 0, 0, size)
	if err == syscall.EOPNOTSUPP {
		_, err = f.WriteAt(make([]byte, size), 0)
	}
	return err
}
