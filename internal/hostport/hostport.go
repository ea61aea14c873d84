// Package hostport inspects and completes addresses of the form host:port.
package hostport

import (
	"net"
	"net/netip"
	"strings"
)

// Advertised returns the host:port to advertise. If the configured value is empty or has no
// port, the missing parts come from the listen address.
func Advertised(listening, advertise string) string {
	if advertise == "" {
		return listening
	}
	if _, _, err := net.SplitHostPort(advertise); err == nil {
		return advertise
	}
	_, port, _ := net.SplitHostPort(listening)
	return net.JoinHostPort(advertise, port)
}

// WithDefaultPort adds port to an address that has none. An IPv6 address can have brackets.
func WithDefaultPort(address, port string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), port)
}

// Host returns the host of an address, or "" if the address is invalid.
func Host(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// IsWildcard reports whether a listener on host accepts connections on all local addresses.
func IsWildcard(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "" || (err == nil && ip.Unmap().IsUnspecified())
}
