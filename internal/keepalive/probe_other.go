//go:build !linux

package keepalive

import (
	"syscall"
	"time"
)

// Probe confirms nothing on this platform.
func Probe(syscall.Conn) (acknowledged time.Time) { return time.Time{} }
