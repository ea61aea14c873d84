//go:build unix

package oserr

import "syscall"

// posixEquivalents is empty, because the native errors are those of POSIX.
var posixEquivalents map[syscall.Errno]syscall.Errno
