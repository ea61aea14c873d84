package mcmp

import (
	"context"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// maxLookupTime limits how long a reply waits for DNS, which a partition can also cut off.
const maxLookupTime = 300 * time.Millisecond

// A proxyAddress is the entry of a worker's proxy list through which a message has arrived.
type proxyAddress struct {
	listed   string         // the Host header; empty if there is none
	accepted netip.AddrPort // the local address of the connection
}

// A lookupFunc has the signature of net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// mayLeadElsewhere reports whether the worker lists an address that is not known to be that of the named
// replica, so that a new connection might reach another one.
func (p proxyAddress) mayLeadElsewhere(ctx context.Context, replica string, lookUp lookupFunc) bool {
	if p.listed == "" {
		return false
	}
	listed := url.URL{Host: p.listed}
	host, port := listed.Hostname(), listed.Port()
	if port != "" && port != strconv.Itoa(int(p.accepted.Port())) {
		return true
	}
	own := plainAddr(p.accepted.Addr())
	if ip, err := netip.ParseAddr(host); err == nil {
		return plainAddr(ip) != own
	}
	firstLabel, _, _ := strings.Cut(host, ".")
	if strings.EqualFold(host, replica) || strings.EqualFold(firstLabel, replica) {
		return false
	}
	network := "ip6"
	if own.Is4() {
		network = "ip4"
	}
	ctx, cancel := context.WithTimeout(ctx, maxLookupTime)
	defer cancel()
	addresses, err := lookUp(ctx, network, host)
	for _, ip := range addresses {
		if plainAddr(ip) != own {
			return true
		}
	}
	return err != nil
}

func plainAddr(ip netip.Addr) netip.Addr { return ip.Unmap().WithZone("") }
