//go:build !linux

package wire

import (
	"context"
	"net/netip"
)

// Dial connects to an address, until the deadline of ctx. The connection sends no keepalive probes.
func Dial(ctx context.Context, to netip.AddrPort, _ bool) (Socket, error) {
	return dialPortably(ctx, to)
}
