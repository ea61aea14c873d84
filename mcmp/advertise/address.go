package advertise

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/quorate/quorate/internal/hostport"
)

// chooseAddress returns the address to advertise for a wildcard listener on the named interface. If
// the name is empty, it uses the interface through which the system routes the multicast group.
func (s *Sender) chooseAddress(name string) (netip.Addr, error) {
	var source netip.Addr
	if name == "" {
		// Connecting a UDP socket selects a route and a source address, but sends nothing.
		c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.cfg.Group))
		if err == nil {
			source = c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone("")
			c.Close()
		}
		name = interfaceWithAddress(source)
		if name == "" {
			return source, errors.New("no interface has a route to the multicast group: set mcmp.advertise.interfaces or mcmp.advertise.address")
		}
	}
	in, err := net.InterfaceByName(name)
	if err != nil {
		return source, fmt.Errorf("interface %s: %w", name, err)
	}
	// The route's source address is preferred. Workers cannot use a link-local address, because its
	// zone is not advertised.
	for _, ip := range slices.Insert(addressesOf(in), 0, source) {
		isUsable := ip.IsGlobalUnicast() || ip.IsLoopback()
		hasGroupFamily := ip.Is4() == s.cfg.Group.Addr().Is4()
		if !isUsable || !hasGroupFamily {
			continue
		}
		isFloating := s.cfg.Floating != nil && s.cfg.Floating(ip)
		if !isFloating {
			return ip, nil
		}
	}
	return source, fmt.Errorf("interface %s has no permanent address in the multicast group's address family: set mcmp.advertise.address", name)
}

// addressesOf returns the addresses of an interface, or nil if they cannot be read.
func addressesOf(in *net.Interface) (list []netip.Addr) {
	addrs, _ := in.Addrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p.Addr())
		}
	}
	return list
}

// interfaceWithAddress returns the name of the interface that has ip, or "" if there is none.
func interfaceWithAddress(ip netip.Addr) string {
	all, _ := net.Interfaces()
	for i := range all {
		if slices.Contains(addressesOf(&all[i]), ip.WithZone("")) {
			return all[i].Name
		}
	}
	return ""
}

// Describes reports whether an advertised HOST:PORT denotes the listener with the given address on
// this host. A wildcard listener has the addresses of all interfaces.
func Describes(advertised, listener string) bool {
	if advertised == listener {
		return true
	}
	host, port, _ := net.SplitHostPort(listener)
	at, err := netip.ParseAddrPort(advertised)
	if err != nil || !hostport.IsWildcard(host) {
		return false
	}
	return fmt.Sprint(at.Port()) == port && interfaceWithAddress(at.Addr()) != ""
}
