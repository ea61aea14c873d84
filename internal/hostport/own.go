package hostport

import (
	"net"
	"net/netip"
	"slices"
)

// IsOwn reports whether an address belongs to this host. If the interfaces cannot be listed, any address may.
func IsOwn(address netip.Addr) bool {
	if address.IsLoopback() {
		return true
	}
	all, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(all, func(own net.Addr) bool {
		network, isIP := own.(*net.IPNet)
		return isIP && network.IP.Equal(address.AsSlice())
	})
}
