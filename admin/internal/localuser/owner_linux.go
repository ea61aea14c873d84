package localuser

import (
	"encoding/binary"
	"net"

	"github.com/prometheus/procfs"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

func seesOtherUsers() bool { return true }

// socketOwner returns the user of the connected socket with the given addresses. It does not find a socket that
// its process has closed, because the kernel reports root as the owner of that.
func socketOwner(local, remote *net.TCPAddr) (uid int, found bool) {
	uid, found = ownerByNetlink(local, remote)
	if found {
		return uid, true
	}
	return ownerByProc(local, remote) // sock_diag is an optional part of the kernel
}

// A socketID is struct inet_diag_sockid of sock_diag(7).
type socketID struct {
	LocalPort, RemotePort [2]byte
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                [2]uint32
}

// ownerByNetlink looks up one socket. netlink.SocketGet is no substitute, because it compares only the ports.
func ownerByNetlink(local, remote *net.TCPAddr) (uid int, found bool) {
	query := struct { // inet_diag_req_v2
		Family, Protocol, Extensions, _ uint8
		States                          uint32
		ID                              socketID
	}{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP}
	if local.IP.To4() != nil {
		query.Family = unix.AF_INET
	}
	query.ID.Cookie = [2]uint32{nl.TCPDIAG_NOCOOKIE, nl.TCPDIAG_NOCOOKIE}
	copy(query.ID.Local[:], local.AddrPort().Addr().Unmap().AsSlice())
	copy(query.ID.Remote[:], remote.AddrPort().Addr().Unmap().AsSlice())
	binary.BigEndian.PutUint16(query.ID.LocalPort[:], uint16(local.Port))
	binary.BigEndian.PutUint16(query.ID.RemotePort[:], uint16(remote.Port))
	encoded, _ := binary.Append(nil, binary.NativeEndian, query) // cannot fail, because its size is fixed

	request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, 0)
	request.AddRawData(encoded)
	messages, err := request.Execute(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	if err != nil || len(messages) != 1 {
		return 0, false
	}
	var socket struct { // inet_diag_msg
		Family, State, Timer, Retransmits           uint8
		ID                                          socketID
		Expires, ReadQueue, WriteQueue, User, Inode uint32
	}
	if _, err := binary.Decode(messages[0], binary.NativeEndian, &socket); err != nil {
		return 0, false
	}
	// If the connection has ended, the kernel returns any socket that listens on its port.
	return int(socket.User), socket.Inode != 0 && socket.State != netlink.TCP_LISTEN
}

// ownerByProc reads the list of all sockets, which is slow on a busy host.
func ownerByProc(local, remote *net.TCPAddr) (uid int, found bool) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, false
	}
	//lint:ignore SA1019 Its replacement is netlink, which has failed.
	for _, read := range []func() (procfs.NetTCP, error){proc.NetTCP, proc.NetTCP6} {
		sockets, _ := read() // a host can lack IPv6
		for _, s := range sockets {
			hasPorts := s.LocalPort == uint64(local.Port) && s.RemPort == uint64(remote.Port)
			if hasPorts && s.LocalAddr.Equal(local.IP) && s.RemAddr.Equal(remote.IP) && s.Inode != 0 {
				return int(s.UID), true
			}
		}
	}
	return 0, false
}
