package wire

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A socketAddress is an IP address and a port in the kernel's format.
type socketAddress struct {
	raw  unix.RawSockaddrAny
	size uint32
}

// encode sets a to an address without a zone, and returns its family.
func (a *socketAddress) encode(at netip.AddrPort) (family uintptr) {
	if ip := at.Addr().Unmap(); ip.Is4() {
		in := (*unix.RawSockaddrInet4)(unsafe.Pointer(&a.raw))
		*in = unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: ip.As4()}
		binary.BigEndian.PutUint16(portBytes(&in.Port), at.Port())
		a.size = unix.SizeofSockaddrInet4
		return unix.AF_INET
	}
	in := (*unix.RawSockaddrInet6)(unsafe.Pointer(&a.raw))
	*in = unix.RawSockaddrInet6{Family: unix.AF_INET6, Addr: at.Addr().As16()}
	binary.BigEndian.PutUint16(portBytes(&in.Port), at.Port())
	a.size = unix.SizeofSockaddrInet6
	return unix.AF_INET6
}

// decode converts the address that the kernel has written to a.
func (a *socketAddress) decode() netip.AddrPort {
	if a.raw.Addr.Family == unix.AF_INET {
		in := (*unix.RawSockaddrInet4)(unsafe.Pointer(&a.raw))
		return netip.AddrPortFrom(netip.AddrFrom4(in.Addr), binary.BigEndian.Uint16(portBytes(&in.Port)))
	}
	in := (*unix.RawSockaddrInet6)(unsafe.Pointer(&a.raw))
	ip := netip.AddrFrom16(in.Addr)
	if in.Scope_id != 0 {
		ip = ip.WithZone(strconv.Itoa(int(in.Scope_id)))
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(portBytes(&in.Port)))
}

// ofSocket overwrites a with the local address of a socket, and returns that.
func (a *socketAddress) ofSocket(fd uintptr) netip.AddrPort {
	a.size = unix.SizeofSockaddrAny
	unix.RawSyscall(unix.SYS_GETSOCKNAME, fd, uintptr(unsafe.Pointer(&a.raw)), uintptr(unsafe.Pointer(&a.size)))
	return a.decode()
}

func portBytes(port *uint16) []byte { return (*[2]byte)(unsafe.Pointer(port))[:] }
