package transport

import (
	"context"
	"net"
	"time"

	"github.com/quorate/quorate/internal/base/dnscache"
)

// A Network listens on the cluster port and dials those of other replicas. Addresses are host:port.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// tcpNetwork is the operating system's network.
type tcpNetwork struct{}

// Listen enables aggressive TCP keep-alives on accepted connections. Raft reads an incoming
// snapshot in its main loop, without a deadline. If the leader's host fails during the transfer,
// this replica cannot vote until the connection times out, which takes 150 s with Go's defaults and
// 10 s with these values.
func (tcpNetwork) Listen(addr string) (net.Listener, error) {
	alive := net.ListenConfig{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 5}}
	return alive.Listen(context.Background(), "tcp", addr)
}

func (tcpNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return dnscache.System.Dial(ctx, "tcp", addr)
}
