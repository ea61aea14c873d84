package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// resolveTimeout is how long one look-up of a name may take.
const resolveTimeout = 5 * time.Second

// AdvertiseHost chooses the host that the other replicas are told, for the gossip port and the
// cluster port. The first of these that there is:
//
//  1. advertise, the key cluster.advertise_address
//  2. the host of bind, unless it is a wildcard
//  3. the local address from which packets go to the first seed on another machine
//  4. the first private address of this machine
//
// A loopback address is an error if a seed is on another machine, because the others could not
// reach it.
func AdvertiseHost(bind, advertise string, seeds []string) (string, error) {
	host, _, err := chooseHost(context.Background(), bind, advertise, seeds)
	return host, err
}

// chooseHost is AdvertiseHost. guessed says that it had to take the last of the four: with DNS or the
// network it may find a better one later, or another one for no good reason.
func chooseHost(ctx context.Context, bind, advertise string, seeds []string) (_ string, guessed bool, _ error) {
	host := advertise
	if host == "" {
		var err error
		if host, _, err = net.SplitHostPort(bind); err != nil {
			return "", false, fmt.Errorf("gossip address %s: %w", bind, err)
		}
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() && !ip.IsLoopback() {
		return host, false, nil // the seeds, whose names may take long to resolve, do not matter
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout) // for all: users wait
	defer cancel()
	var remote string // a seed on another machine
	var local netip.Addr
	for _, seed := range seeds {
		if ip, ok := routeTo(ctx, seed); ok && !ip.IsLoopback() {
			remote, local = seed, ip
			break
		}
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		if !local.IsValid() {
			local, guessed = ownAddress(), true
		}
		host = local.String()
	}
	if ip, err := resolveOne(ctx, host); err == nil && ip.IsLoopback() && remote != "" {
		return "", false, fmt.Errorf("advertise address %s: is a loopback address, but the seed %s is not", host, remote)
	}
	return host, guessed, nil
}

// routeTo returns the local address from which packets to addr are sent, of IPv4 if addr has both: some of
// the others may have no IPv6. It sends nothing.
func routeTo(ctx context.Context, addr string) (netip.Addr, bool) {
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

// ownAddress returns the first private address of this machine, else the first global one, else
// loopback.
func ownAddress() netip.Addr {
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
		if !ok || !ip.IsGlobalUnicast() {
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

// guessHelps says whether a guess is better than the address that the others were told. That one stays
// while this machine has it: a new network of containers may change the guess. And while the network is
// being restarted there is only loopback.
func guessHelps(told, guess netip.Addr) bool {
	return !guess.IsLoopback() && (told.IsLoopback() || !isOwn(told))
}

// isOwn says whether this machine has an address.
func isOwn(ip netip.Addr) bool {
	addrs, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}

// resolve returns every address of host.
func resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	for i := range ips {
		ips[i] = ips[i].Unmap()
	}
	return ips, nil
}

// resolveOne returns the first address of host, IPv4 before IPv6.
func resolveOne(ctx context.Context, host string) (netip.Addr, error) {
	ips, err := resolve(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	for _, ip := range ips {
		if ip.Is4() {
			return ip, nil
		}
	}
	if len(ips) == 0 {
		return netip.Addr{}, errNoAddress
	}
	return ips[0], nil
}

// lookAgain returns the address that the others should be told now, if that is another one than told. It
// may wait for DNS.
func (c *Config) lookAgain(ctx context.Context, told netip.Addr) (host string, ip netip.Addr, moved bool) {
	host, guessed, err := chooseHost(ctx, c.Bind, c.Advertise, c.Join)
	if err != nil {
		return host, told, false
	}
	if ip, err = netip.ParseAddr(host); err == nil {
		return host, ip, ip != told && (!guessed || guessHelps(told, ip))
	}
	ips, err := resolve(ctx, host)
	if err != nil || slices.Contains(ips, told) {
		return host, told, false
	}
	ip, err = resolveOne(ctx, host)
	return host, ip, err == nil
}
