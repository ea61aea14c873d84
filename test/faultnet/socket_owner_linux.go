package faultnet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// peerReplica returns the name of the replica that owns the other end of c, or "" if none does.
func (g *gates) peerReplica(c net.Conn) string {
	inode, err := socketInode(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	if err != nil || inode == 0 {
		return "" // the socket is already closed
	}
	socket := fmt.Sprintf("socket:[%d]", inode)
	for _, x := range g.list() {
		if !x.replica.Running() {
			continue
		}
		files, _ := filepath.Glob("/proc/" + strconv.Itoa(x.replica.PID()) + "/fd/*")
		for _, file := range files {
			if target, _ := os.Readlink(file); target == socket {
				return x.replica.Name
			}
		}
	}
	return ""
}

// sockDiagRequest is a sock_diag(7) request for one socket: a netlink header followed by
// inet_diag_req_v2.
type sockDiagRequest struct {
	syscall.NlMsghdr
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	Port, PeerPort                  [2]byte // in network byte order, like the addresses
	Address, Peer                   [16]byte
	Interface                       uint32
	Cookie                          [2]uint32
}

// IsPeerConnected reports whether the other end of a local IPv4 connection has yet to receive a FIN or a reset.
func IsPeerConnected(c net.Conn) bool {
	const established = 1 // TCP_ESTABLISHED
	peer, err := querySocket(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	return err == nil && peer.state == established
}

func socketInode(local, remote *net.TCPAddr) (uint32, error) {
	s, err := querySocket(local, remote)
	return s.inode, err
}

// socketInfo is a part of inet_diag_msg.
type socketInfo struct {
	state uint8
	inode uint32
}

// querySocket queries the kernel for a TCP socket. /proc/net/tcp also lists it, but is slow to read
// with thousands of connections.
func querySocket(local, remote *net.TCPAddr) (socketInfo, error) {
	const (
		inetDiag     = 4  // NETLINK_INET_DIAG
		byFamily     = 20 // SOCK_DIAG_BY_FAMILY
		stateAt      = syscall.SizeofNlMsghdr + 1
		inodeAt      = syscall.SizeofNlMsghdr + 68
		answerLength = inodeAt + 4
	)
	q := sockDiagRequest{Family: syscall.AF_INET, Protocol: syscall.IPPROTO_TCP, States: ^uint32(0), Cookie: [2]uint32{^uint32(0), ^uint32(0)}}
	q.NlMsghdr = syscall.NlMsghdr{Len: uint32(binary.Size(q)), Type: byFamily, Flags: syscall.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(q.Port[:], uint16(local.Port))
	binary.BigEndian.PutUint16(q.PeerPort[:], uint16(remote.Port))
	copy(q.Address[:], local.IP.To4())
	copy(q.Peer[:], remote.IP.To4())
	text, err := binary.Append(nil, binary.NativeEndian, q)
	if err != nil {
		return socketInfo{}, err
	}
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, inetDiag)
	if err != nil {
		return socketInfo{}, err
	}
	defer syscall.Close(fd)
	if err := syscall.Sendto(fd, text, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return socketInfo{}, err
	}
	answer := make([]byte, 4096)
	size, _, err := syscall.Recvfrom(fd, answer, 0)
	if err != nil {
		return socketInfo{}, err
	}
	if size < answerLength || binary.NativeEndian.Uint16(answer[4:]) != byFamily {
		return socketInfo{}, errors.New("no such socket")
	}
	return socketInfo{state: answer[stateAt], inode: binary.NativeEndian.Uint32(answer[inodeAt:])}, nil
}
