// Package intercept handles another process's system calls in place of the kernel, for example to
// fail a write with ENOSPC, to block an fsync or to skew the clock. It requires Linux, but not
// root.
//
// The kernel reports the selected calls through seccomp_unotify(2), and the calling thread blocks
// until it gets a response.
package intercept

import (
	"fmt"
	"os"
	"syscall"
)

// Call is an intercepted system call that awaits a response. Its layout matches struct
// seccomp_notif.
type Call struct {
	id     uint64
	Thread uint32
	_      uint32
	Number int32
	_      uint32
	_      uint64
	Args   [6]uint64
}

// File returns the path of the file whose descriptor is the call's first argument. For a socket,
// the result is not a path.
func (c *Call) File() string {
	name, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", c.Thread, int32(c.Args[0])))
	if err != nil {
		return "" // the process has been killed
	}
	return name
}

// Answer is the response to a Call. The zero Answer lets the kernel execute the call.
type Answer struct {
	Errno syscall.Errno // if nonzero, the call fails with this error
	Done  bool          // the call succeeds without being executed
}

// Rule selects system calls by number. If the First field is set, the rule selects only calls whose
// first argument has that value.
type Rule struct {
	Number int32
	First  *uint32
}
