package wire

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// dialPortably implements Dial with package net.
func dialPortably(ctx context.Context, to netip.AddrPort) (Socket, error) {
	dialer := net.Dialer{KeepAlive: -1}
	c, err := dialer.DialContext(ctx, "tcp", to.String())
	if err != nil {
		return nil, err
	}
	return c.(*net.TCPConn), nil
}

// WorkerKeepAlive detects a worker's host that has vanished, and keeps firewalls from forgetting an idle connection.
var WorkerKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}
