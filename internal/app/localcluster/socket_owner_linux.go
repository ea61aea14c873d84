package localcluster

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

// owner is the replica that has the other end of a connection, "" if none has it.
func (g *gates) owner(c net.Conn) string {
	inode, err := otherEnd(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	if err != nil {
		return "" // it is closed already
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

// question is how sock_diag(7) is asked for one socket: a head of netlink, and inet_diag_req_v2.
type question struct {
	syscall.NlMsghdr
	Family, Protocol, Extensions, _ uint8
	States                          uint32
	Port, PeerPort                  [2]byte // in the order of the network, like the addresses
	Address, Peer                   [16]byte
	Interface                       uint32
	Cookie                          [2]uint32
}

// otherEnd asks the kernel for the inode of a TCP socket. /proc/net/tcp has it, too, but is read slowly
// when there are thousands of connections.
func otherEnd(local, remote *net.TCPAddr) (inode uint32, err error) {
	const (
		inetDiag     = 4  // NETLINK_INET_DIAG
		byFamily     = 20 // SOCK_DIAG_BY_FAMILY
		inodeAt      = syscall.SizeofNlMsghdr + 68
		answerLength = inodeAt + 4
	)
	q := question{Family: syscall.AF_INET, Protocol: syscall.IPPROTO_TCP, States: ^uint32(0), Cookie: [2]uint32{^uint32(0), ^uint32(0)}}
	q.NlMsghdr = syscall.NlMsghdr{Len: uint32(binary.Size(q)), Type: byFamily, Flags: syscall.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(q.Port[:], uint16(local.Port))
	binary.BigEndian.PutUint16(q.PeerPort[:], uint16(remote.Port))
	copy(q.Address[:], local.IP.To4())
	copy(q.Peer[:], remote.IP.To4())
	text, err := binary.Append(nil, binary.NativeEndian, q)
	if err != nil {
		return 0, err
	}
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, inetDiag)
	if err != nil {
		return 0, err
	}
	defer syscall.Close(fd)
	if err := syscall.Sendto(fd, text, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return 0, err
	}
	answer := make([]byte, 4096)
	size, _, err := syscall.Recvfrom(fd, answer, 0)
	if err != nil {
		return 0, err
	}
	if size < answerLength || binary.NativeEndian.Uint16(answer[4:]) != byFamily {
		return 0, errors.New("no such socket")
	}
	return binary.NativeEndian.Uint32(answer[inodeAt:]), nil
}
