package localuser

import (
	"encoding/binary"
	"net"
)

// Only FreeBSD uses this file. It has no build constraint, so that its tests run on every platform.

// A pcbEntry is the start of FreeBSD's struct xtcpcb, whose layout is the same in versions 12 to 15.
type pcbEntry struct {
	_                     [2]uint64 // xt_len and xi_len
	SocketSize            uint64    // xso_len
	_                     [112]byte
	User                  uint32 // so_uid
	_                     [120]byte
	RemotePort, LocalPort [2]byte  // ie_fport and ie_lport
	Remote, Local         [16]byte // an IPv4 address is in the last four bytes
	_                     [104]byte
	Versions              uint8 // inp_vflag
}

func (e *pcbEntry) hasAddresses(local, remote *net.TCPAddr) bool {
	const ipv4 = 1 // INP_IPV4
	matches := func(want *net.TCPAddr, ip net.IP, port [2]byte) bool {
		if e.Versions&ipv4 != 0 {
			ip = ip[12:]
		}
		return want.IP.Equal(ip) && want.Port == int(binary.BigEndian.Uint16(port[:]))
	}
	return matches(local, e.Local[:], e.LocalPort) && matches(remote, e.Remote[:], e.RemotePort)
}

// ownerInPCBList returns the user of a socket in the value of the sysctl net.inet.tcp.pcblist. That consists of
// a header, the entries and a trailer. Each starts with its size, and only an entry is long enough to be decoded.
func ownerInPCBList(list []byte, local, remote *net.TCPAddr) (uid int, found bool) {
	for len(list) >= 8 {
		size := binary.NativeEndian.Uint64(list)
		if size == 0 || size > uint64(len(list)) {
			break
		}
		var entry pcbEntry
		_, err := binary.Decode(list[:size], binary.NativeEndian, &entry)
		// A connection can outlive its socket. The socket's fields are then zero, which would mean root.
		if err == nil && entry.SocketSize != 0 && entry.hasAddresses(local, remote) {
			return int(entry.User), true
		}
		list = list[size:]
	}
	return 0, false
}
