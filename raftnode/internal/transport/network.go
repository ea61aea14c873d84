package transport

import (
	"context"
	"net"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
)

// A Network listens on the cluster port and dials those of other replicas. Addresses are host:port.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// TCP is the operating system's network.
type TCP struct {
	Bind func(addr string) (net.Listener, error) // optional; replaces net.Listen
}

// Listen implements Network.
func (n TCP) Listen(addr string) (l net.Listener, err error) {
	if n.Bind != nil {
		l, err = n.Bind(addr)
	} else {
		l, err = net.Listen("tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	return keepAliveListener{l}, nil
}

// A keepAliveListener enables aggressive TCP keep-alives on accepted connections. Raft reads an incoming
// snapshot in its main loop, without a deadline. If the leader's host fails during the transfer,
// this replica cannot vote until the connection times out, which takes 150 s with Go's defaults and
// 10 s with these values.
type keepAliveListener struct{ net.Listener }

func (l keepAliveListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 5}) // fails only if the peer has gone
	}
	return conn, err
}

// Dial implements Network.
func (TCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return dnscache.System.Dial(ctx, "tcp", addr)
}
