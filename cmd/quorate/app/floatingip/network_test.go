package floatingip

import (
	"net"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

var testMAC = net.HardwareAddr{2, 0, 0, 0, 0, 1}

func TestFindLink(t *testing.T) {
	prefixes := func(texts ...string) (list []netip.Prefix) {
		for _, text := range texts {
			list = append(list, netip.MustParsePrefix(text))
		}
		return list
	}
	links := []link{
		{name: "eth0", mac: testMAC, up: true, prefixes: prefixes("10.0.0.1/16", "2001:db8::1/64")},
		{name: "eth1", mac: testMAC, up: true, prefixes: prefixes("10.0.5.1/24", "192.0.2.0/31")},
		{name: "eth2", mac: testMAC, prefixes: prefixes("10.2.0.1/24")},
		{name: "wg0", up: true, prefixes: prefixes("10.3.0.1/24")},
	}
	for _, x := range []struct{ ip, override, want string }{
		{"10.0.0.9", "", "eth0"},
		{"2001:db8::10", "", "eth0"},
		{"10.0.5.9", "", "eth1"},
		{"192.0.2.1", "", "eth1"},
		{"10.0.5.9", "eth0", "eth0"},
		{"203.0.113.9", "eth1", "eth1"},
		{"203.0.113.9", "", "no interface has a subnet"},
		{"10.0.0.9", "eth9", "the interface eth9 (replica.floating_ip_interface) does not exist"},
		{"10.0.5.1", "", "the address is already configured on eth1"},
		{"10.0.5.1", "eth0", "the address is already configured on eth1"},
		{"10.0.5.0", "", "the address is the network or broadcast address of 10.0.5.0/24"},
		{"10.0.5.255", "", "the address is the network or broadcast address"},
		{"10.2.0.9", "", "the link of eth2 is down"},
		{"10.3.0.9", "", "wg0 is not an Ethernet interface"},
	} {
		l, err := findLink(links, netip.MustParseAddr(x.ip), x.override)
		got := l.name
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, x.want) {
			t.Errorf("%s on %q: %s, want %s", x.ip, x.override, got, x.want)
		}
	}
}

func TestAcceptsOn(t *testing.T) {
	for listener, want := range map[string][2]bool{
		"[::]:80": {true, true}, "0.0.0.0:80": {true, false}, "192.0.2.10:80": {true, false},
		"[2001:db8::10]:80": {false, true}, "127.0.0.1:80": {false, false},
	} {
		l := []netip.AddrPort{netip.MustParseAddrPort(listener)}
		if got := [2]bool{acceptsOn(l, address4), acceptsOn(l, address6)}; got != want {
			t.Errorf("%s accepts IPv4 and IPv6: %v, want %v", listener, got, want)
		}
	}
}

func samplePackets() (list []packet) {
	for _, ip := range []netip.Addr{address4, address6} {
		list = append(list, packet{ip: ip, sender: testMAC, probe: true}, packet{ip: ip, sender: testMAC},
			packet{ip: ip, sender: testMAC, claim: &Claim{}}, packet{ip: ip, sender: testMAC, claim: &Claim{true, 0xabcd, 0x123456}})
	}
	return list
}

func TestPacketRoundTrip(t *testing.T) {
	for _, p := range samplePackets() {
		b, err := p.marshal()
		parse := parseARP
		if p.ip.Is6() {
			parse = parseNDP
		}
		if got, ok := parse(b); err != nil || !ok || !reflect.DeepEqual(got, p) {
			t.Errorf("%+v is read as %+v (%v, %v)", p, got, ok, err)
		}
	}
}

// Some hosts repeat their own MAC address in a gratuitous ARP request.
func TestMACAddressIsNoClaim(t *testing.T) {
	claim := &Claim{Epoch: 7}
	b, _ := packet{ip: address4, sender: encodeClaim(claim), claim: claim}.marshal()
	if p, ok := parseARP(b); !ok || p.claim != nil {
		t.Errorf("%+v, %v", p, ok)
	}
}

func FuzzParsePacket(f *testing.F) {
	for _, p := range samplePackets() {
		b, _ := p.marshal()
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, ok := parseARP(b); ok && !p.ip.Is4() {
			t.Errorf("ARP: %+v", p)
		}
		if p, ok := parseNDP(b); ok && !p.ip.Is6() {
			t.Errorf("NDP: %+v", p)
		}
	})
}
