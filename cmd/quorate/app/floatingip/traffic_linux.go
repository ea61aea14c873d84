package floatingip

import (
	"errors"
	"slices"

	"golang.org/x/sys/unix"
)

func (n *linuxNetwork) watchTraffic(indexes []int) (active []int) {
	for key, fd := range n.watches {
		if !slices.Contains(indexes, key.index) {
			go unix.Close(fd) // closing a packet socket can block for longer than a tick
			delete(n.watches, key)
		}
	}
	for _, index := range indexes {
		ipv4, ipv6 := n.hasTraffic(socketKey{index, true}), n.hasTraffic(socketKey{index, false})
		if ipv4 || ipv6 {
			active = append(active, index)
		}
	}
	return active
}

// hasTraffic reports whether a packet has arrived since the last call. A link that cannot be watched
// counts as working, so that the failure does not prevent a takeover.
func (n *linuxNetwork) hasTraffic(key socketKey) (arrived bool) {
	fd, ok := n.watches[key]
	if !ok {
		var err error
		if fd, err = openWatch(key); err != nil {
			return true
		}
		n.watches[key] = fd
	}
	var buf [1]byte
	for range maxWatchedPackets {
		if _, err := unix.Read(fd, buf[:]); err != nil {
			break
		}
		arrived = true
	}
	return arrived
}

// maxWatchedPackets exceeds what the smallest receive buffer holds, so that no packet is left for the
// next call.
const maxWatchedPackets = 32

// openWatch opens a socket that receives one byte of each IP packet that is sent to the MAC address
// of a link. The kernel drops the packets that do not fit into the socket's minimal buffer.
func openWatch(key socketKey) (int, error) {
	const (
		ancillary        = 1<<32 - 0x1000 // SKF_AD_OFF
		packetType, link = ancillary + 4, ancillary + 8
		loadWord         = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		jumpIfEqual      = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	)
	program := []unix.SockFilter{
		{Code: loadWord, K: packetType}, {Code: jumpIfEqual, K: unix.PACKET_HOST, Jf: 3},
		{Code: loadWord, K: link}, {Code: jumpIfEqual, K: uint32(key.index), Jf: 1}, // not a VLAN on top of the link
		{Code: unix.BPF_RET | unix.BPF_K, K: 1},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	protocol := networkOrder(unix.ETH_P_IPV6)
	if key.ipv4 {
		protocol = networkOrder(unix.ETH_P_IP)
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 0),
		unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocol, Ifindex: key.index}))
	if err != nil {
		unix.Close(fd)
	}
	return fd, err
}
