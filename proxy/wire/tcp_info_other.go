//go:build !linux

package wire

import "time"

// Only Linux reports what the peer has acknowledged. Elsewhere, Acked can never prove that a request
// was not delivered, and a lost peer is detected by the timeouts.

func bytesAcked(uintptr) uint64 { return 0 }

type peerLiveness struct{}

// Lost always returns false on this platform.
func (c *Conn) Lost(time.Duration) bool { return false }

// Unacknowledged always returns false on this platform.
func (c *Conn) Unacknowledged() bool { return false }
