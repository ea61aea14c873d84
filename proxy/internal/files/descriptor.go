package files

import (
	"os"
	"sync/atomic"
)

// A descriptor is a large file that is open for the cache and for any number of responses. These read at
// offsets of their own.
type descriptor struct {
	file  *os.File
	users atomic.Int32
}

// newDescriptor returns a descriptor with one user.
func newDescriptor(file *os.File) *descriptor {
	d := &descriptor{file: file}
	d.users.Store(1)
	return d
}

// retain adds a user. Another one must exist.
func (d *descriptor) retain() { d.users.Add(1) }

// release removes a user, and closes the file after the last one.
func (d *descriptor) release() {
	if d.users.Add(-1) == 0 {
		d.file.Close()
	}
}
