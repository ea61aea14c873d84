package wire

import "github.com/quorate/quorate/internal/fsutil"

// reservedDescriptors is the number of file descriptors withheld from client traffic, for the admin
// API, log files and other replicas. At most a sixteenth of the limit is reserved.
const reservedDescriptors = 32

// Files caches the process's limit on open files. Because the limit can be changed externally, it
// is read again periodically and whenever a descriptor is higher than all previous ones. Files is
// not safe for concurrent use.
type Files struct {
	firstReserved uint64 // lowest reserved descriptor
	highest       uint64 // highest descriptor seen
	left          int    // connections remaining before the open-file limit is read again
}

// limitRefreshInterval is the number of connections after which the open-file limit is read again.
const limitRefreshInterval = 100

// Scarce reports whether c uses one of the reserved file descriptors. Because the kernel allocates
// the lowest free descriptor, that happens only when all unreserved descriptors are in use. The
// caller should then close c, because running out of descriptors would also lock out operators.
func (f *Files) Scarce(c *Conn) bool {
	var fd uint64
	if err := c.raw.Control(func(d uintptr) { fd = uint64(d) }); err != nil {
		return false
	}
	if fd > f.highest || f.left == 0 {
		limit, err := fsutil.OpenFileLimit()
		if err != nil {
			return false
		}
		f.firstReserved = limit - min(reservedDescriptors, limit/16)
		f.highest, f.left = max(f.highest, fd), limitRefreshInterval
	}
	f.left--
	return fd >= f.firstReserved
}
