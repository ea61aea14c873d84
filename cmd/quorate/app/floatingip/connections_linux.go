package floatingip

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

func (n *linuxNetwork) blockConnections(ips []netip.Addr) error {
	program := synFilter(ips)
	var errs []error
	for _, l := range n.listeners {
		socket, ok := l.(syscall.Conn)
		if !ok {
			continue
		}
		raw, err := socket.SyscallConn()
		if err != nil {
			continue // the listener is closed
		}
		_ = raw.Control(func(fd uintptr) {
			if len(ips) == 0 {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) // fails if there is no filter
				return
			}
			errs = append(errs, unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
				&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}))
		})
	}
	return errors.Join(errs...)
}

// synFilter returns a socket filter that drops SYN segments to the given addresses. The client
// retransmits the SYN, which then reaches the next holder. Closing the listener would instead
// refuse the connection.
func synFilter(ips []netip.Addr) []unix.SockFilter {
	const (
		ipHeader      = 1<<32 - 0x100000 // SKF_NET_OFF; other offsets are relative to the TCP header
		tcpFlags, syn = 13, 0x02
		loadByte      = unix.BPF_LD | unix.BPF_B | unix.BPF_ABS
		loadWord      = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		jumpIfEqual   = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	)
	accept := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: math.MaxUint32}
	drop := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	program := []unix.SockFilter{{Code: loadByte, K: tcpFlags}, {Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: syn, Jt: 1}, accept}
	for _, ip := range ips {
		version, destination := uint32(4), uint32(16)
		if ip.Is6() {
			version, destination = 6, 24
		}
		block := []unix.SockFilter{{Code: loadByte, K: ipHeader}, {Code: unix.BPF_ALU | unix.BPF_RSH | unix.BPF_K, K: 4}, {Code: jumpIfEqual, K: version}}
		for word := range slices.Chunk(ip.AsSlice(), 4) {
			block = append(block, unix.SockFilter{Code: loadWord, K: ipHeader + destination}, unix.SockFilter{Code: jumpIfEqual, K: binary.BigEndian.Uint32(word)})
			destination += 4
		}
		block = append(block, drop)
		for i := range block {
			if block[i].Code == jumpIfEqual {
				block[i].Jf = uint8(len(block) - i - 1) // continue with the next address
			}
		}
		program = append(program, block...)
	}
	return append(program, accept)
}

// connections queries the kernel, which also lists the connections that have not been accepted yet and
// the closed ones with unacknowledged data.
func (n *linuxNetwork) connections(ip netip.Addr) (remotes []netip.AddrPort, err error) {
	families := []uint8{unix.AF_INET6} // dual-stack listeners also have IPv4 connections
	if ip.Is4() {
		families = append(families, unix.AF_INET)
	}
	listeners := listenAddresses(n.listeners)
	for _, family := range families {
		sockets, err := activeSockets(family)
		isIPv6Disabled := ip.Is4() && family == unix.AF_INET6 && errors.Is(err, unix.ENOENT)
		if err != nil && !isIPv6Disabled {
			return nil, err
		}
		for _, s := range sockets {
			if s.local.Addr() == ip && slices.ContainsFunc(listeners, func(l netip.AddrPort) bool { return l.Port() == s.local.Port() }) {
				remotes = append(remotes, s.remote)
			}
		}
	}
	return remotes, nil
}

type tcpSocket struct{ local, remote netip.AddrPort }

// activeSockets lists the TCP sockets that can still have data to send; see sock_diag(7). Unlike
// netlink.SocketDiagTCP, it lets the kernel skip the others, of which a busy host has tens of thousands.
func activeSockets(family uint8) (sockets []tcpSocket, err error) {
	const inactive = 1<<netlink.TCP_LISTEN | 1<<netlink.TCP_FIN_WAIT2 | 1<<netlink.TCP_TIME_WAIT | 1<<netlink.TCP_CLOSE
	query := [56]byte{family, unix.IPPROTO_TCP} // struct inet_diag_req_v2
	binary.NativeEndian.PutUint32(query[4:], ^uint32(inactive))
	request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
	request.AddRawData(query[:])
	messages, err := request.Execute(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	endpoint := func(address, port []byte) netip.AddrPort {
		ip := netip.AddrFrom16([16]byte(address)).Unmap()
		if family == unix.AF_INET {
			ip = netip.AddrFrom4([4]byte(address))
		}
		return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(port))
	}
	for _, m := range messages { // struct inet_diag_msg
		if len(m) >= 40 {
			sockets = append(sockets, tcpSocket{endpoint(m[8:], m[4:]), endpoint(m[24:], m[6:])})
		}
	}
	return sockets, err
}
