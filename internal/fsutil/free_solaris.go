package fsutil

import "golang.org/x/sys/unix"

func freeBytes(dir string) (uint64, error) {
	var s unix.Statvfs_t
	err := unix.Statvfs(dir, &s)
	return s.Bavail * s.Frsize, err
}
