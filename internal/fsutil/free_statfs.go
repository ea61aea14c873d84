//go:build unix && !solaris

package fsutil

import "syscall"

func freeBytes(dir string) (uint64, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	return uint64(max(0, s.Bavail)) * uint64(s.Bsize), err // negative on FreeBSD once root's reserve is in use
}
