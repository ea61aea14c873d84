package floatingip

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink"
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
		sockets, err := netlink.SocketDiagTCP(family)
		if err != nil && !(ip.Is4() && family == unix.AF_INET6 && errors.Is(err, unix.ENOENT)) { // IPv6 can be disabled
			return nil, err
		}
		for _, s := range sockets {
			switch s.State {
			case netlink.TCP_LISTEN, netlink.TCP_FIN_WAIT2, netlink.TCP_TIME_WAIT, netlink.TCP_CLOSE:
				continue
			}
			local, _ := netip.AddrFromSlice(s.ID.Source)
			if local.Unmap() == ip && slices.ContainsFunc(listeners, func(l netip.AddrPort) bool { return l.Port() == s.ID.SourcePort }) {
				remote, _ := netip.AddrFromSlice(s.ID.Destination)
				remotes = append(remotes, netip.AddrPortFrom(remote.Unmap(), s.ID.DestinationPort))
			}
		}
	}
	return remotes, nil
}
