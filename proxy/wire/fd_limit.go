package wire

import "syscall"

// reserved is how many of the process's file descriptors clients do not get. They are kept for
// operators, logs and other replicas. Of a small limit it is a sixteenth.
const reserved = 32

// Files knows the process's limit of open files. It asks the kernel when a descriptor is higher
// than all before, and after some connections, because the limit can be changed from outside. Only
// one goroutine may use it.
type Files struct {
	first   uint64 // the first descriptor that clients do not get
	highest uint64 // the highest one so far
	left    int    // for how many more connections the answer is used
}

// judged is for how many connections one answer of the kernel is used.
const judged = 100

// Scarce says whether the connection got one of the last descriptors of the process. The kernel
// gives the lowest free one, so all below are in use. A connection of a client, or to a worker for
// one, is closed then. If accepting failed for want of descriptors, it would fail for operators,
// too.
func (f *Files) Scarce(c *Conn) bool {
	var fd uint64
	if err := c.raw.Control(func(d uintptr) { fd = uint64(d) }); err != nil {
		return false
	}
	if fd > f.highest || f.left == 0 {
		var limit syscall.Rlimit
		if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
			return false
		}
		f.first = limit.Cur - min(reserved, limit.Cur/16)
		f.highest, f.left = max(f.highest, fd), judged
	}
	f.left--
	return fd >= f.first
}
