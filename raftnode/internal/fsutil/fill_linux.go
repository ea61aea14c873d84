package fsutil

import (
	"os"
	"syscall"
)

// Fill makes a file that takes size bytes of the disk.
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
