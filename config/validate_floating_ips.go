package config

import (
	"net"
	"net/netip"
	"strconv"

	"github.com/quorate/quorate/fsm"
)

// checkFloatingIPs validates shared.floating_ips and converts the addresses to their canonical
// form. Each replica checks at run time whether an address fits its networks.
func (l *loader) checkFloatingIPs() {
	const key = "shared.floating_ips"
	if len(l.cfg.Shared.FloatingIPs) > fsm.MaxFloatingIPs {
		l.addError(key, "must list at most "+strconv.Itoa(fsm.MaxFloatingIPs)+" addresses", "")
	}
	seen := map[netip.Addr]string{}
	for i, text := range l.cfg.Shared.FloatingIPs {
		path := indexPath(key, i)
		ip, err := netip.ParseAddr(text)
		ip = ip.Unmap()
		switch {
		case err != nil || ip.Zone() != "":
			l.addError(path, "must be an IP address such as 192.0.2.10 or 2001:db8::10, without a prefix length, port or zone",
				"the interface is found from the subnet; replica.floating_ip_interface overrides it")
		case !ip.IsGlobalUnicast():
			l.addError(path, "must be a unicast address, not a loopback, link-local, multicast, broadcast or unspecified address", "")
		case seen[ip] != "":
			l.addError(path, "is the same address as "+seen[ip], "")
		default:
			seen[ip] = path
			l.cfg.Shared.FloatingIPs[i] = ip.String()
		}
	}
	c := l.cfg.Cluster
	rejectFloating := func(path, address string) {
		if host, _, err := net.SplitHostPort(address); err == nil {
			address = host
		}
		if ip, err := netip.ParseAddr(address); err == nil && seen[ip.Unmap()] != "" {
			l.addError(path, "must not be a floating IP address ("+seen[ip.Unmap()]+")", "replicas need addresses that do not move; use the host's own address")
		}
	}
	rejectFloating("cluster.address", c.Address)
	rejectFloating("cluster.gossip_address", c.GossipAddress)
	rejectFloating("cluster.advertise_address", c.AdvertiseAddress)
	for i, seed := range c.Join {
		rejectFloating(indexPath("cluster.join", i), seed)
	}
}
