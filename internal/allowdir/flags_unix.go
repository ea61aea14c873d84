//go:build unix

package allowdir

import "syscall"

// openFlags keep the open of a FIFO from blocking, and a terminal from becoming the controlling one.
const openFlags = syscall.O_RDONLY | syscall.O_NONBLOCK | syscall.O_NOCTTY
