package gossip

import (
	"net"
	"testing"
)

func TestMayBeFloating(t *testing.T) {
	want := map[string]bool{"10.0.0.1/24": false, "10.0.0.10/32": true, "10.9.0.1/32": false, "2001:db8::1/64": false, "2001:db8::10/128": true}
	var all []net.Addr
	for text := range want {
		ip, network, _ := net.ParseCIDR(text)
		all = append(all, &net.IPNet{IP: ip, Mask: network.Mask})
	}
	for _, a := range all {
		if got := mayBeFloating(a.(*net.IPNet), all); got != want[a.String()] {
			t.Errorf("%s: %v", a, got)
		}
	}
}
