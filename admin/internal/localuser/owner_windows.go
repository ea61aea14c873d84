package localuser

import (
	"encoding/binary"
	"errors"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// A socket is an entry of the host's TCP tables.
type socket struct {
	local, remote *net.TCPAddr
	pid           uint32           // the process that has bound the socket, or 0
	boundAt       windows.Filetime // zero under Wine
}

// clockTick is at least the resolution of the clock from which Windows takes the time of a bind.
const clockTick = 20 * time.Millisecond

// openToken returns the token of the process that has bound the socket.
func (s socket) openToken() (windows.Token, error) {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, s.pid)
	if err != nil {
		return 0, err
	}
	defer windows.CloseHandle(process)
	var createdAt, unused windows.Filetime
	if err := windows.GetProcessTimes(process, &createdAt, &unused, &unused, &unused); err != nil {
		return 0, err
	}
	// A process can pass its socket on and exit. The table keeps its ID, which a privileged process can then get.
	if s.boundAt != (windows.Filetime{}) && time.Duration(createdAt.Nanoseconds()-s.boundAt.Nanoseconds()) > clockTick {
		return 0, errors.New("the process is newer than the socket")
	}
	var token windows.Token
	err = windows.OpenProcessToken(process, windows.TOKEN_QUERY, &token)
	return token, err
}

// findSocket returns the socket with the given addresses. It searches both tables, because an IPv6 socket can
// connect to an IPv4 address.
func findSocket(local, remote *net.TCPAddr) (_ socket, found bool) {
	for s := range listSockets {
		if isSameAddress(s.local, local) && isSameAddress(s.remote, remote) {
			return s, true
		}
	}
	return socket{}, false
}

func isSameAddress(a, b *net.TCPAddr) bool { return a.Port == b.Port && a.IP.Equal(b.IP) }

// A row4 is MIB_TCPROW_OWNER_MODULE.
type row4 struct {
	State      uint32
	Local      [4]byte
	LocalPort  [4]byte
	Remote     [4]byte
	RemotePort [4]byte
	PID        uint32
	BoundAt    windows.Filetime
	_          [16]uint64
}

// A row6 is MIB_TCP6ROW_OWNER_MODULE.
type row6 struct {
	Local       [16]byte
	LocalScope  uint32
	LocalPort   [4]byte
	Remote      [16]byte
	RemoteScope uint32
	RemotePort  [4]byte
	State       uint32
	PID         uint32
	BoundAt     windows.Filetime
	_           [16]uint64
}

// listSockets yields the connected sockets of the host.
func listSockets(yield func(socket) bool) {
	address := func(ip []byte, port [4]byte) *net.TCPAddr {
		return &net.TCPAddr{IP: ip, Port: int(binary.BigEndian.Uint16(port[:]))}
	}
	for _, r := range readTable[row4](windows.AF_INET) {
		if !yield(socket{address(r.Local[:], r.LocalPort), address(r.Remote[:], r.RemotePort), r.PID, r.BoundAt}) {
			return
		}
	}
	for _, r := range readTable[row6](windows.AF_INET6) {
		if !yield(socket{address(r.Local[:], r.LocalPort), address(r.Remote[:], r.RemotePort), r.PID, r.BoundAt}) {
			return
		}
	}
}

var getExtendedTCPTable = windows.NewLazySystemDLL("iphlpapi.dll").NewProc("GetExtendedTcpTable")

// readTable returns the connections of an address family, or nil if it cannot read them.
func readTable[Row row4 | row6](family uintptr) []Row {
	const (
		ownerModuleConnections = 7 // TCP_TABLE_OWNER_MODULE_CONNECTIONS
		headerSize             = 8 // the number of rows, and padding
	)
	for size := uint32(64 << 10); ; size += size / 4 { // the table can grow between two calls
		table := make([]byte, size)
		code, _, _ := getExtendedTCPTable.Call(uintptr(unsafe.Pointer(&table[0])), uintptr(unsafe.Pointer(&size)), 0, family, ownerModuleConnections, 0)
		if windows.Errno(code) == windows.ERROR_INSUFFICIENT_BUFFER {
			continue
		}
		if code != 0 {
			return nil
		}
		rows := make([]Row, binary.NativeEndian.Uint32(table))
		if _, err := binary.Decode(table[headerSize:], binary.NativeEndian, rows); err != nil {
			return nil
		}
		return rows
	}
}
