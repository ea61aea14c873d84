package floatingip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/mdlayher/ndp"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// The ARP and NDP sockets are read without blocking just before each decision. With a reading
// goroutine, a replica that is short of CPU time could overlook a response that has arrived, and
// take an address from a healthy holder.

type socketKey struct {
	index int // of the link
	ipv4  bool
}

// maxPacketsPerRead limits the time that a flood of packets can take from the agent.
const maxPacketsPerRead = 4096

var protocolARP = networkOrder(unix.ETH_P_ARP)

func networkOrder(etherType uint16) uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, etherType))
}

func (n *linuxNetwork) open(l link, ip netip.Addr) error {
	key := socketKey{l.index, ip.Is4()}
	if _, ok := n.sockets[key]; ok {
		return nil
	}
	if err := checkCapabilities(); err != nil {
		return err
	}
	const flags = unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC
	domain := unix.AF_PACKET
	kind := unix.SOCK_DGRAM
	protocol := 0
	setUp := setUpARP
	if ip.Is6() {
		domain = unix.AF_INET6
		kind = unix.SOCK_RAW
		protocol = unix.IPPROTO_ICMPV6
		setUp = setUpNDP
	}
	fd, err := unix.Socket(domain, kind|flags, protocol)
	if err == nil {
		if err = setUp(fd, l); err != nil {
			unix.Close(fd)
		}
	}
	if err != nil {
		return fmt.Errorf("open a socket for ARP or NDP on %s: %w", l.name, explainPrivileges(err))
	}
	n.sockets[key] = fd
	return nil
}

func setUpARP(fd int, l link) error {
	return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocolARP, Ifindex: l.index})
}

func setUpNDP(fd int, l link) error {
	var blocked unix.ICMPv6Filter
	for i := range blocked.Data {
		blocked.Data[i] = ^uint32(0)
	}
	for _, kind := range []ipv6.ICMPType{ipv6.ICMPTypeNeighborSolicitation, ipv6.ICMPTypeNeighborAdvertisement} {
		blocked.Data[kind/32] &^= 1 << (kind % 32)
	}
	return errors.Join(
		unix.BindToDevice(fd, l.name),
		unix.SetsockoptICMPv6Filter(fd, unix.IPPROTO_ICMPV6, unix.ICMPV6_FILTER, &blocked),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT, 1),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, ndp.HopLimit),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_LOOP, 0))
}

func (n *linuxNetwork) send(l link, p packet) error {
	fd, ok := n.sockets[socketKey{l.index, p.ip.Is4()}]
	if !ok {
		return unix.ENODEV
	}
	p.sender = l.mac
	b, err := p.marshal()
	if err != nil {
		return err
	}
	if p.ip.Is4() {
		broadcast := [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
		return unix.Sendto(fd, b, 0, &unix.SockaddrLinklayer{Protocol: protocolARP, Ifindex: l.index, Halen: 6, Addr: broadcast})
	}
	group := netip.IPv6LinkLocalAllNodes()
	if p.probe {
		if group, err = ndp.SolicitedNodeMulticast(p.ip); err != nil {
			return err
		}
	}
	return unix.Sendto(fd, b, 0, &unix.SockaddrInet6{Addr: group.As16(), ZoneId: uint32(l.index)})
}

func (n *linuxNetwork) receive() (packets []packet) {
	var buf, control [256]byte
	for key, fd := range n.sockets {
		for range maxPacketsPerRead {
			size, controlSize, _, from, err := unix.Recvmsg(fd, buf[:], control[:], 0)
			if err != nil {
				break
			}
			var p packet
			var ok bool
			if frame, isARP := from.(*unix.SockaddrLinklayer); isARP && frame.Pkttype != unix.PACKET_OTHERHOST {
				p, ok = parseARP(buf[:size])
			} else if !key.ipv4 && isFromLink(control[:controlSize]) {
				p, ok = parseNDP(buf[:size])
			}
			if ok {
				packets = append(packets, p)
			}
		}
	}
	return packets
}

// isFromLink reports whether the hop limit in the control data shows that no router has forwarded
// a message (RFC 4861, section 7.1).
func isFromLink(control []byte) bool {
	var m ipv6.ControlMessage
	return m.Parse(control) == nil && m.HopLimit == ndp.HopLimit
}

func (n *linuxNetwork) close() {
	for _, fd := range n.sockets {
		unix.Close(fd)
	}
	clear(n.sockets)
	n.watchTraffic(nil)
}
