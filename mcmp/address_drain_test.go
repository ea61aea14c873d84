package mcmp

import (
	"net/netip"
	"testing"

	"github.com/quorate/quorate/test/testenv"
)

func TestCloseIdle(t *testing.T) {
	r := newTestServer(t, func(*testServer, *Config) {})
	c := r.dial(t)
	defer c.Close()
	for range 2 {
		if a := c.roundTrip("INFO", "/", ""); a.status != 200 {
			t.Fatal(a)
		}
		r.server.CloseIdle(netip.MustParseAddr("192.0.2.10"))
	}
	testenv.Eventually(t, "the connection to close", func() bool {
		r.server.CloseIdle(netip.MustParseAddrPort(r.addr).Addr())
		r.server.mu.Lock()
		defer r.server.mu.Unlock()
		return len(r.server.conns) == 0
	})
}
