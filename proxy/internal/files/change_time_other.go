//go:build !(linux || solaris || openbsd || darwin || freebsd || netbsd)

package files

import (
	"io/fs"
	"time"
)

// changeTime returns the zero time, because the platform's description of a file lacks the time of its last change.
func changeTime(fs.FileInfo) time.Time { return time.Time{} }
