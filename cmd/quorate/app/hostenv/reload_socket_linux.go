package hostenv

import (
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// The reload socket is SIGHUP with a response. The systemd unit needs it, because it has no credentials for
// the admin port. A connection is the request, and the socket admits those who could also send the signal.

// reloadAddress is in the abstract namespace, so it depends on neither the configuration nor the disk.
func reloadAddress(pid int) *net.UnixAddr {
	return &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("@quorate-reload-%d", pid)}
}

// ListenForReloads opens this process's reload socket. It accepts only root and the process's own user.
func ListenForReloads() (net.Listener, error) {
	l, err := net.ListenUnix("unix", reloadAddress(os.Getpid()))
	if err != nil {
		return nil, err
	}
	return reloadListener{l, func(uid int) bool { return uid == 0 || uid == os.Geteuid() }}, nil
}

type reloadListener struct {
	*net.UnixListener
	admits func(uid int) bool
}

func (l reloadListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if peer, err := peerOf(conn); err == nil && l.admits(int(peer.Uid)) {
			return conn, nil
		}
		conn.Close()
	}
}

// RequestReload connects to the reload socket of a process, which responds with the result.
func RequestReload(pid int) (net.Conn, error) {
	conn, err := net.DialUnix("unix", nil, reloadAddress(pid))
	if err != nil {
		return nil, err
	}
	peer, err := peerOf(conn)
	if err == nil && int(peer.Pid) != pid { // any process can bind the address
		err = fmt.Errorf("process %d has its socket", peer.Pid)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func peerOf(conn *net.UnixConn) (peer *unix.Ucred, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	if failure := raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); failure != nil {
		return nil, failure
	}
	return peer, err
}
