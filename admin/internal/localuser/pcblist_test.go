package localuser

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"testing"
)

func tcpAddress(text string) *net.TCPAddr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(text))
}

// pcbRecord returns a record that contains only its size.
func pcbRecord(size int) []byte {
	record := make([]byte, size)
	binary.NativeEndian.PutUint64(record, uint64(size))
	return record
}

// xtcpcb returns an entry with the offsets of FreeBSD's headers. If uid is negative, it has no socket.
func xtcpcb(local, remote string, uid int) []byte {
	entry := pcbRecord(744)
	if uid >= 0 {
		binary.NativeEndian.PutUint64(entry[16:], 240)
		binary.NativeEndian.PutUint32(entry[136:], uint32(uid))
	}
	l, r := netip.MustParseAddrPort(local), netip.MustParseAddrPort(remote)
	binary.BigEndian.PutUint16(entry[260:], r.Port())
	binary.BigEndian.PutUint16(entry[262:], l.Port())
	copy(entry[280-r.Addr().BitLen()/8:], r.Addr().AsSlice())
	copy(entry[296-l.Addr().BitLen()/8:], l.Addr().AsSlice())
	entry[400] = 2
	if l.Addr().Is4() {
		entry[400] = 1
	}
	return entry
}

func TestOwnerInPCBList(t *testing.T) {
	list := slices.Concat(
		pcbRecord(64),
		xtcpcb("127.0.0.1:7302", "127.0.0.1:50000", 900),
		xtcpcb("127.0.0.2:50000", "127.0.0.1:7302", 0),
		xtcpcb("127.0.0.1:50000", "127.0.0.2:7302", 0),
		xtcpcb("127.0.0.1:50000", "127.0.0.1:80", 0),
		xtcpcb("127.0.0.1:50000", "127.0.0.1:7302", 1001),
		xtcpcb("127.0.0.1:50001", "127.0.0.1:7302", -1),
		xtcpcb("[::1]:50000", "[::1]:7302", 1002),
		pcbRecord(64),
	)
	for _, c := range []struct {
		name, local, remote string
		list                []byte
		uid                 int
		found               bool
	}{
		{"IPv4", "127.0.0.1:50000", "127.0.0.1:7302", list, 1001, true},
		{"IPv6", "[::1]:50000", "[::1]:7302", list, 1002, true},
		{"root", "127.0.0.2:50000", "127.0.0.1:7302", list, 0, true},
		{"no socket", "127.0.0.1:50001", "127.0.0.1:7302", list, 0, false},
		{"not listed", "127.0.0.1:50002", "127.0.0.1:7302", list, 0, false},
		{"truncated entry", "[::1]:50000", "[::1]:7302", list[:len(list)-65], 0, false},
		{"no size", "[::1]:50000", "[::1]:7302", make([]byte, 64), 0, false},
	} {
		if uid, found := ownerInPCBList(c.list, tcpAddress(c.local), tcpAddress(c.remote)); uid != c.uid || found != c.found {
			t.Errorf("%s: user %d, found %t, want %d, %t", c.name, uid, found, c.uid, c.found)
		}
	}
}
