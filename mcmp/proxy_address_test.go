package mcmp

import (
	"context"
	"net/netip"
	"testing"
)

var (
	ownAddress    = proxyAddress{listed: "192.0.2.1:6666", accepted: netip.MustParseAddrPort("192.0.2.1:6666")}
	sharedAddress = proxyAddress{listed: "192.0.2.9:6666", accepted: ownAddress.accepted}
)

func TestProxyAddressMayLeadElsewhereUnlessItIsTheReplicasOwn(t *testing.T) {
	own, other := ownAddress.accepted.Addr(), netip.MustParseAddr("192.0.2.9")
	zone := map[string][]netip.Addr{"alias": {own}, "service": {other}, "all": {own, other}}
	lookUp := func(_ context.Context, network, host string) ([]netip.Addr, error) {
		if network != "ip4" || zone[host] == nil {
			return nil, context.DeadlineExceeded
		}
		return zone[host], nil
	}
	for listed, want := range map[string]bool{
		"":                        false,
		"192.0.2.1":               false,
		"192.0.2.1:6666":          false,
		"[::ffff:192.0.2.1]:6666": false,
		"LB1.example:6666":        false,
		"alias:6666":              false,
		"192.0.2.1:7777":          true,
		"192.0.2.9:6666":          true,
		"service:6666":            true,
		"all:6666":                true,
		"unresolved:6666":         true,
	} {
		p := proxyAddress{listed: listed, accepted: ownAddress.accepted}
		if got := p.mayLeadElsewhere(t.Context(), "lb1", lookUp); got != want {
			t.Errorf("%q: got %t", listed, got)
		}
	}
}
