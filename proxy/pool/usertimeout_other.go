//go:build !linux

package pool

import (
	"syscall"
	"time"
)

// userTimeout returns nil, because TCP_USER_TIMEOUT is specific to Linux.
func userTimeout(time.Duration) func(network, address string, c syscall.RawConn) error { return nil }
