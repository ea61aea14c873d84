package gossip

import (
	"context"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// When the host's address changes, the peers learn the new address and gossip continues.
func TestAddressChangeIsPropagated(t *testing.T) {
	var moved atomic.Bool
	var told atomic.Value
	b := openMember(t, "b", nil)
	start(t, b)
	a := openMember(t, "a", func(c *Config) {
		c.Bind, c.Advertise, c.Join = "0.0.0.0:0", "127.0.0.1", []string{b.Addr()}
		c.addressCheckInterval = 20 * time.Millisecond
		c.checkAddress = func(_ context.Context, now netip.Addr) (string, netip.Addr, bool) {
			next := netip.MustParseAddr("127.0.0.2") // on Linux, every address in 127.0.0.0/8 is local
			return "lb-a", next, moved.Load() && now != next
		}
		c.Moved = func(host string) { told.Store(host) }
	})
	start(t, a)
	at := func(address string) func() bool {
		return func() bool {
			for _, m := range b.Members() {
				if m.ID == "a" {
					return strings.HasPrefix(m.Addr, address)
				}
			}
			return false
		}
	}
	testenv.Eventually(t, "b sees a", at("127.0.0.1:"))
	moved.Store(true)
	testenv.Eventually(t, "b sees a at its new address", at("127.0.0.2:"))
	testenv.Eventually(t, "a sees b again", func() bool { return len(a.Members()) == 2 })
	if host := told.Load(); host != "lb-a" {
		t.Errorf("Moved got %v", host)
	}
	for _, m := range b.Members() {
		if m.ID == "a" && m.ClusterAddress != "lb-a:1" {
			t.Errorf("the cluster port is at %s now, want lb-a:1", m.ClusterAddress)
		}
	}
}

// A replica is killed and restarts with another address before its peers detect the failure. The
// old address still responds, because the host has both.
func TestMoveWithoutLeaving(t *testing.T) {
	testenv.SkipIfShort(t)
	b := openMember(t, "b", nil)
	start(t, b)
	a := func(bind, address string) (addr string, stop func()) {
		g := openMember(t, "a", func(c *Config) {
			c.Bind, c.Advertise, c.Join = bind, address, []string{b.Addr()}
		})
		return g.Addr(), start(t, g)
	}
	old, kill := a("0.0.0.0:0", "127.0.0.1")
	testenv.Eventually(t, "b sees a", func() bool { return findMember(b, "a").Addr == old })
	kill()
	_, port, _ := strings.Cut(old, ":")
	now, _ := a("0.0.0.0:"+port, "127.0.0.2")
	testenv.Eventually(t, "b sees a at its new address", func() bool { return findMember(b, "a").Addr == now })
}
