package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
)

// resolveTimeout limits one DNS lookup.
const resolveTimeout = 5 * time.Second

// AdvertiseHost returns the host that is advertised to other replicas for the gossip port and the
// cluster port. It uses the first of the following that is available:
//
//   - advertise, which is the setting cluster.advertise_address
//   - the host of bind, unless it is a wildcard
//   - the source address of packets to the first remote seed
//   - the first private address of this host
//
// A loopback address is an error if any seed is remote, because the peers could not reach it.
func AdvertiseHost(bind, advertise string, seeds []string) (string, error) {
	host, _, err := chooseHost(context.Background(), bind, advertise, seeds)
	return host, err
}

// chooseHost implements AdvertiseHost. The guessed result is true if it fell back to this host's
// first private address. A later call may then return a better address, once DNS or the network is
// up, or merely a different one.
func chooseHost(ctx context.Context, bind, advertise string, seeds []string) (_ string, guessed bool, _ error) {
	host := advertise
	if host == "" {
		var err error
		if host, _, err = net.SplitHostPort(bind); err != nil {
			return "", false, fmt.Errorf("gossip address %s: %w", bind, err)
		}
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() && !ip.IsLoopback() {
		return host, false, nil // avoids resolving the seeds, which can be slow
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout) // one timeout for all seeds, because startup is waiting
	defer cancel()
	var remote string // the first seed on another host
	var local netip.Addr
	for _, seed := range seeds {
		if ip, ok := sourceAddrFor(ctx, seed); ok && !ip.IsLoopback() {
			remote, local = seed, ip
			break
		}
	}
	if ip, err := netip.ParseAddr(host); host == "" || (err == nil && ip.IsUnspecified()) {
		if !local.IsValid() {
			local, guessed = bestLocalAddr(), true
		}
		host = local.String()
	}
	if ip, err := resolveOne(ctx, host); err == nil && ip.IsLoopback() && remote != "" {
		return "", false, fmt.Errorf("advertise address %s: is a loopback address, but the seed %s is not", host, remote)
	}
	return host, guessed, nil
}

// sourceAddrFor returns the local address from which packets to addr would be sent, without sending
// any. It prefers IPv4, because some peers may lack IPv6.
func sourceAddrFor(ctx context.Context, addr string) (netip.Addr, bool) {
	conn, err := new(net.Dialer).DialContext(ctx, "udp4", addr)
	if err != nil {
		conn, err = new(net.Dialer).DialContext(ctx, "udp6", addr)
	}
	if err != nil {
		return netip.Addr{}, false
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap().WithZone(""), true
}

// bestLocalAddr returns the first private address of this host, or else the first global address,
// or else the loopback address.
func bestLocalAddr() netip.Addr {
	best := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return best
	}
	for _, a := range addrs {
		network, ok := a.(*net.IPNet)
		if !ok {
			continue
		}
		ip, ok := netip.AddrFromSlice(network.IP)
		ip = ip.Unmap()
		if !ok || !ip.IsGlobalUnicast() || mayBeFloating(network, addrs) {
			continue
		}
		if ip.IsPrivate() {
			return ip
		}
		if best.IsLoopback() {
			best = ip
		}
	}
	return best
}

// mayBeFloating reports whether an address has the form of a floating IP address: a host prefix
// inside the subnet of another local address.
func mayBeFloating(address *net.IPNet, all []net.Addr) bool {
	isHost := func(n *net.IPNet) bool { ones, bits := n.Mask.Size(); return ones == bits }
	return isHost(address) && slices.ContainsFunc(all, func(a net.Addr) bool {
		subnet, ok := a.(*net.IPNet)
		return ok && !isHost(subnet) && subnet.Contains(address.IP)
	})
}

// shouldAdoptGuess reports whether a guessed address should replace the currently advertised
// address (the told argument). The advertised address is kept as long as this host has it, because
// a new container network can change the guess. A loopback address is never adopted, because it is
// the only address left while the network restarts.
func shouldAdoptGuess(told, guess netip.Addr) bool {
	return !guess.IsLoopback() && (told.IsLoopback() || !isLocalAddr(told))
}

// isLocalAddr reports whether ip is assigned to this host. It returns true if the interfaces cannot
// be listed.
func isLocalAddr(ip netip.Addr) bool {
	addrs, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}

// resolveAll returns every address of host.
func resolveAll(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	return dnscache.System.Resolve(ctx, host)
}

// resolveOne returns the first address of host, preferring IPv4.
func resolveOne(ctx context.Context, host string) (netip.Addr, error) {
	ips, err := resolveAll(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	for _, ip := range ips {
		if ip.Is4() {
			return ip, nil
		}
	}
	return ips[0], nil
}

// recheckAddress determines the address to advertise again, and reports whether it differs from the
// currently advertised address (the told argument). It may block on DNS.
func (c *Config) recheckAddress(ctx context.Context, told netip.Addr) (host string, ip netip.Addr, moved bool) {
	host, guessed, err := chooseHost(ctx, c.Bind, c.Advertise, c.Join)
	if err != nil {
		return host, told, false
	}
	if ip, err = netip.ParseAddr(host); err == nil {
		return host, ip, ip != told && (!guessed || shouldAdoptGuess(told, ip))
	}
	ips, err := resolveAll(ctx, host)
	if err != nil || slices.Contains(ips, told) {
		return host, told, false
	}
	ip, err = resolveOne(ctx, host)
	return host, ip, err == nil
}
