package floatingip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

type linuxNetwork struct {
	listeners []net.Listener
	sockets   map[socketKey]int // file descriptors for ARP and NDP
	watches   map[socketKey]int // file descriptors for watchTraffic
}

func newNetwork(listeners []net.Listener) network {
	return &linuxNetwork{listeners: listeners, sockets: map[socketKey]int{}, watches: map[socketKey]int{}}
}

func (n *linuxNetwork) links() ([]link, error) {
	devices, linkErr := netlink.LinkList()
	addresses, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err = errors.Join(linkErr, err); errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, errLinksChanging
	} else if err != nil {
		return nil, fmt.Errorf("list the network interfaces: %w", explainPrivileges(err))
	}
	byIndex := map[int]*link{}
	links := make([]link, len(devices))
	for i, device := range devices {
		d := device.Attrs()
		links[i] = link{index: d.Index, name: d.Name, up: d.RawFlags&unix.IFF_LOWER_UP != 0}
		if len(d.HardwareAddr) == 6 && d.RawFlags&(unix.IFF_LOOPBACK|unix.IFF_NOARP) == 0 {
			links[i].mac = d.HardwareAddr
		}
		byIndex[d.Index] = &links[i]
	}
	for _, a := range addresses {
		l := byIndex[a.LinkIndex]
		if l == nil || a.IPNet == nil {
			continue
		}
		ip, _ := netip.AddrFromSlice(a.IP)
		bits, _ := a.Mask.Size()
		prefix := netip.PrefixFrom(ip.Unmap(), bits)
		if prefix.IsSingleIP() && a.Flags&unix.IFA_F_PERMANENT == 0 && uint32(a.ValidLft) <= uint32(lifetime.Seconds()) {
			l.floating = append(l.floating, prefix.Addr())
		} else {
			l.prefixes = append(l.prefixes, prefix)
		}
	}
	for key, fd := range n.sockets {
		if byIndex[key.index] == nil { // the interface was deleted
			unix.Close(fd)
			delete(n.sockets, key)
		}
	}
	return links, nil
}

// floatingAddr returns ip in a form that the kernel does not select as the source of outgoing
// connections: without a subnet and, for IPv6, deprecated. It skips duplicate address detection,
// which takes a second and fails while the previous holder still has the address.
func floatingAddr(l link, ip netip.Addr) *netlink.Addr {
	a := &netlink.Addr{
		IPNet:     &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())},
		LinkIndex: l.index,
		ValidLft:  int(lifetime.Seconds()),
	}
	if ip.Is4() {
		a.PreferedLft = a.ValidLft
	} else {
		a.Flags = unix.IFA_F_NODAD | unix.IFA_F_NOPREFIXROUTE
	}
	return a
}

func (n *linuxNetwork) add(l link, ip netip.Addr) error {
	if err := netlink.AddrReplace(nil, floatingAddr(l, ip)); err != nil {
		return fmt.Errorf("add the address to %s: %w", l.name, explainPrivileges(err))
	}
	if !slices.Contains(l.floating, ip) {
		// The kernel keeps its neighbor entry for the previous holder, if it has one. During the next
		// move, two hosts that forward packets would pass a client's SYN back and forth until it expires.
		_ = netlink.NeighDel(&netlink.Neigh{LinkIndex: l.index, IP: ip.AsSlice()})
	}
	return nil
}

func (n *linuxNetwork) remove(l link, ip netip.Addr) error {
	err := netlink.AddrDel(nil, floatingAddr(l, ip))
	if errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}

// checkCapabilities fails if the process could not add an address. A replica must know that before
// it offers to take one.
func checkCapabilities() error {
	const needed = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err == nil && sets[0].Effective&needed != needed {
		return explainPrivileges(unix.EPERM)
	}
	return nil
}

func explainPrivileges(err error) error {
	if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EAFNOSUPPORT) {
		return fmt.Errorf("%w: grant CAP_NET_ADMIN and CAP_NET_RAW, and allow AF_NETLINK and AF_PACKET sockets; "+
			"with systemd, copy /usr/share/quorate/floating-ips.conf to /etc/systemd/system/quorate.service.d/", err)
	}
	return err
}
