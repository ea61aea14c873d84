package floatingip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// lifetime is how long the kernel keeps an address that is not refreshed, so that the address
// disappears after a crash or a hang.
const lifetime = 3 * time.Second

// A network is the operating system's side of an Agent. Only connections is called concurrently
// with other methods.
type network interface {
	// links lists the network interfaces.
	links() ([]link, error)
	// open prepares l for sending and receiving packets about ip, and checks the privileges.
	open(l link, ip netip.Addr) error
	// add configures ip on l, or renews its lifetime.
	add(l link, ip netip.Addr) error
	remove(l link, ip netip.Addr) error
	send(l link, p packet) error
	// receive returns the packets that have arrived. It does not block.
	receive() []packet
	// watchTraffic watches the links with exactly these indexes, and returns those on which a unicast
	// IP packet has arrived since the last call. It does not block.
	watchTraffic(indexes []int) []int
	// blockConnections makes the listeners ignore new connections to exactly these addresses.
	blockConnections(ips []netip.Addr) error
	// connections returns the remote addresses of the listeners' unfinished connections on ip.
	connections(ip netip.Addr) ([]netip.AddrPort, error)
	close()
}

// A link is a network interface.
type link struct {
	index    int
	name     string
	mac      net.HardwareAddr // nil unless the link uses Ethernet addresses and ARP
	up       bool             // enabled, with a carrier
	prefixes []netip.Prefix   // the host's own addresses
	floating []netip.Addr     // the addresses that have the form in which an Agent adds them
}

// errConfiguredOnHost means that the host has the address in its own network configuration.
var errConfiguredOnHost = errors.New("the address is already configured")

// findLink returns the link for ip: the named one or, if name is empty, the one with the most
// specific subnet that contains ip. The error explains why the host cannot hold ip.
func findLink(links []link, ip netip.Addr, name string) (link, error) {
	var found link
	var subnet netip.Prefix
	for _, l := range links {
		if l.name == name {
			found = l
		}
		for _, p := range l.prefixes {
			if p.Addr() == ip {
				return link{}, fmt.Errorf("%w on %s: remove it there, or choose an unused address", errConfiguredOnHost, l.name)
			}
			winsTie := p.Bits() == subnet.Bits() && l.up && !found.up
			better := p.Bits() > subnet.Bits() || winsTie
			isAllowed := name == "" || l.name == name
			if p.Contains(ip) && better && isAllowed {
				found, subnet = l, p.Masked()
			}
		}
	}
	switch {
	case found.name == "" && name != "":
		return found, fmt.Errorf("the interface %s (replica.floating_ip_interface) does not exist", name)
	case found.name == "":
		return found, errors.New("no interface has a subnet that contains the address: check the address, or set replica.floating_ip_interface")
	case found.mac == nil:
		return found, fmt.Errorf("%s is not an Ethernet interface: set replica.floating_ip_interface", found.name)
	case isReservedIn(subnet, ip):
		return found, fmt.Errorf("the address is the network or broadcast address of %s", subnet)
	case !found.up:
		return found, fmt.Errorf("the link of %s is down", found.name)
	}
	return found, nil
}

// acceptsOn reports whether one of the listen addresses receives connections to ip.
func acceptsOn(listeners []netip.AddrPort, ip netip.Addr) bool {
	return slices.ContainsFunc(listeners, func(l netip.AddrPort) bool {
		bound := l.Addr().Unmap()
		coversFamily := bound.Is6() || ip.Is4()
		return bound == ip || (bound.IsUnspecified() && coversFamily)
	})
}

// isReservedIn reports whether ip is the network or broadcast address of subnet. A subnet of one or
// two addresses has neither.
func isReservedIn(subnet netip.Prefix, ip netip.Addr) bool {
	if !subnet.IsValid() || subnet.Bits() >= ip.BitLen()-1 {
		return false
	}
	isBroadcast := ip.Is4() && !subnet.Contains(ip.Next())
	return ip == subnet.Addr() || isBroadcast
}

func listenAddresses(listeners []net.Listener) (list []netip.AddrPort) {
	for _, l := range listeners {
		if a, ok := l.Addr().(*net.TCPAddr); ok {
			list = append(list, a.AddrPort())
		}
	}
	return list
}

// errLinksChanging means that the interfaces changed while they were listed.
var errLinksChanging = errors.New("the network interfaces are changing")
