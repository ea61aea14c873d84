package floatingip

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestBlockConnections(t *testing.T) {
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			l, err := config.Listen(t.Context(), "tcp", net.JoinHostPort(host, "0"))
			if err != nil && host == "::1" {
				t.Skip("this machine has no IPv6:", err)
			} else if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			n, ip := newNetwork([]net.Listener{l}), netip.MustParseAddr(host)
			dialWhileBlocking := func(timeout time.Duration, ips ...netip.Addr) (net.Conn, error) {
				if err := n.blockConnections(ips); err != nil {
					t.Skip("socket filters are not permitted:", err)
				}
				c, err := net.DialTimeout("tcp", l.Addr().String(), timeout)
				if err == nil {
					t.Cleanup(func() { c.Close() })
				}
				return c, err
			}
			existing, err := dialWhileBlocking(time.Minute, address4, address6)
			if err != nil {
				t.Fatalf("another address is blocked: %v", err)
			}
			if _, err := dialWhileBlocking(50*time.Millisecond, address4, address6, ip); err == nil || !err.(net.Error).Timeout() {
				t.Fatalf("the address is blocked: %v, want a timeout", err)
			}
			want := []netip.AddrPort{existing.LocalAddr().(*net.TCPAddr).AddrPort()}
			if got, err := n.connections(ip); err != nil || !slices.Equal(got, want) {
				t.Errorf("connections %v (%v), want %v", got, err, want)
			}
			if _, err := dialWhileBlocking(time.Minute); err != nil {
				t.Errorf("nothing is blocked: %v", err)
			}
		})
	}
}
